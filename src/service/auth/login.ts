/** Logins with a token by SASL (RFC 4422): the mechanisms that Kafka's clients have in common. */

import { type TokenRecord, tokenId } from '../../cluster/users.js';
import { BellwetherError } from '../../errors/bellwether-error.js';
import { decodeUtf8, encodeUtf8 } from '../../records/utf8.js';
import { challenge, type Challenge } from '../../security/scram.js';
import { hashOf } from '../../security/tokens.js';
import type { Call, Caller } from '../call/operation.js';
import type { AuthBroker } from './auth-broker.js';

export const MECHANISMS = ['SCRAM-SHA-256', 'PLAIN'] as const;
export type Mechanism = (typeof MECHANISMS)[number];

/** What a message of the client comes to. */
export interface LoginStep {
  readonly reply: Uint8Array;
  /** As whom the client calls from now on; undefined while there is more to say. */
  readonly caller: Caller | undefined;
}

/** Takes the client's messages in turn. @throws BellwetherError UNAUTHENTICATED: the login has failed */
export type Login = (message: Uint8Array) => LoginStep;

/** What a message proves. */
interface Proof {
  readonly user: string;
  /** Undefined for none: the login has failed. */
  readonly token: TokenRecord | 'awaited' | undefined;
  readonly reply: string;
}

type TokensOf = (user: string) => readonly TokenRecord[];

export function beginLogin(
  broker: AuthBroker,
  { mechanism }: { readonly mechanism: Mechanism },
  { caller: { address }, clientState }: Call,
): Login {
  const tokensOf: TokensOf = (user) => broker.cluster.state.users.get(user)?.tokens ?? [];
  const prove = mechanism === 'PLAIN' ? plain(tokensOf) : scram(tokensOf);
  return (message) => {
    const { user, token, reply } = prove(decodeUtf8(message));
    if (token === 'awaited') return { reply: encodeUtf8(reply), caller: undefined };
    if (token !== undefined) {
      return { reply: encodeUtf8(reply), caller: { address, user, loginToken: tokenId(token) } };
    }
    const error = new BellwetherError('UNAUTHENTICATED', 'there is no such user with such a token');
    clientState.callers.refusals.note(error, address);
    throw error;
  };
}

/** One message: whom to act for, who it is, and the token. */
function plain(tokensOf: TokensOf): (message: string) => Proof {
  return (message) => {
    const [actsFor = '', user = '', secret = ''] = message.split('\0');
    const sha256 = hashOf(secret);
    const token = tokensOf(user).find((each) => each.sha256 === sha256);
    return { user, token: ['', user].includes(actsFor) ? token : undefined, reply: '' };
  };
}

function scram(tokensOf: TokensOf): (message: string) => Proof {
  let begun: Challenge | undefined;
  return (message) => {
    if (begun === undefined) {
      begun = challenge(message);
      return { user: '', token: begun && 'awaited', reply: begun?.text ?? '' };
    }
    const { user } = begun;
    const proven = begun.verify(message, tokensOf(user));
    return { user, token: proven?.by, reply: proven?.text ?? '' };
  };
}

/** Has `ended` called once the token of a login was revoked. Returns what ends the watch. */
export function followLogin(
  _broker: AuthBroker,
  { ended }: { readonly ended: () => void },
  { whenRefused }: Call,
): () => void {
  return whenRefused(ended);
}

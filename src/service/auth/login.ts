/**
 * SASL authentication (RFC 4422) for Kafka clients, with the PLAIN and SCRAM-SHA-256 mechanisms. The password is a
 * token.
 */

import { type TokenRecord, tokenId } from '../../cluster/users.js';
import { BellwetherError } from '../../errors/bellwether-error.js';
import { decodeUtf8, encodeUtf8 } from '../../records/utf8.js';
import { challenge, type Challenge } from '../../security/scram.js';
import { hashToken } from '../../security/tokens.js';
import type { Call, Caller } from '../call/operation.js';
import type { AuthBroker } from './auth-broker.js';

export const MECHANISMS = ['SCRAM-SHA-256', 'PLAIN'] as const;
export type Mechanism = (typeof MECHANISMS)[number];

/** Maximum size of a SASL message. A larger message fails authentication without being parsed. */
const MESSAGE_BYTES_MAX = 65_536;

/** The result of processing one SASL message from the client. */
export interface LoginStep {
  readonly reply: Uint8Array;
  /** The authenticated caller, or undefined if the exchange needs more messages. */
  readonly caller: Caller | undefined;
}

/**
 * Processes the next SASL message from the client.
 *
 * @throws BellwetherError UNAUTHENTICATED if authentication fails, or NO_LEADER if the token is unknown and the
 * broker has not caught up with the metadata.
 */
export type Login = (message: Uint8Array) => Promise<LoginStep>;

/** The result of checking one SASL message against the user's tokens. */
interface Proof {
  readonly user: string;
  /** The matching token, 'awaited' if the exchange needs another message, or undefined if authentication failed. */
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
  return async (message) => {
    const text = message.length > MESSAGE_BYTES_MAX ? '' : decodeUtf8(message);
    let proof = prove(text);
    if (proof.token === undefined && !broker.metadataBarrier.isCaughtUp) {
      await broker.metadataBarrier.wait('metadata');
      broker.metadataBarrier.checkCaughtUp();
      proof = prove(text);
    }
    const { user, token, reply } = proof;
    if (token === 'awaited') return { reply: encodeUtf8(reply), caller: undefined };
    if (token !== undefined) {
      return { reply: encodeUtf8(reply), caller: { address, user, loginToken: tokenId(token) } };
    }
    const error = new BellwetherError('UNAUTHENTICATED', 'authentication failed: invalid user name or token');
    clientState.callers.denials.record(error, address);
    throw error;
  };
}

/** Implements SASL/PLAIN, whose single message contains the authorization identity, the user name and the token. */
function plain(tokensOf: TokensOf): (message: string) => Proof {
  return (message) => {
    const [authorizationId = '', user = '', secret = ''] = message.split('\0');
    const sha256 = hashToken(secret);
    const token = tokensOf(user).find((each) => each.sha256 === sha256);
    return { user, token: ['', user].includes(authorizationId) ? token : undefined, reply: '' };
  };
}

function scram(tokensOf: TokensOf): (message: string) => Proof {
  let pending: Challenge | undefined;
  return (message) => {
    if (pending === undefined) {
      pending = challenge(message);
      return { user: '', token: pending && 'awaited', reply: pending?.text ?? '' };
    }
    const { user } = pending;
    const proven = pending.verify(message, tokensOf(user));
    return { user, token: proven?.by, reply: proven?.text ?? '' };
  };
}

/**
 * Calls `ended` if the connection's authentication token is revoked. Returns a function that stops watching for
 * revocation.
 */
export function followLogin(
  _broker: AuthBroker,
  { ended }: { readonly ended: () => void },
  { onAccessRevoked }: Call,
): () => void {
  return onAccessRevoked(ended);
}

/**
 * SASL authentication (RFC 4422) for Kafka clients, with the PLAIN and SCRAM mechanisms. The client's secret is a
 * token or a password.
 */

import { passwordId, SCRAM_MECHANISMS, type ScramMechanism, tokenId } from '../../cluster/users.js';
import { BellwetherError } from '../../errors/bellwether-error.js';
import { decodeUtf8, encodeUtf8 } from '../../records/utf8.js';
import { challenge, type Challenge } from '../../security/scram.js';
import { hashToken } from '../../security/tokens.js';
import type { Call, Caller } from '../call/operation.js';
import type { AuthBroker } from './auth-broker.js';
import { findPassword, scramParameters, scramVerifiers } from './credentials.js';

export const MECHANISMS = [...SCRAM_MECHANISMS, 'PLAIN'] as const;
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
 * @throws BellwetherError UNAUTHENTICATED if authentication fails, NO_LEADER if the secret is unknown and the
 * broker has not caught up with the metadata, or any error of `findPassword`.
 */
export type Login = (message: Uint8Array) => Promise<LoginStep>;

/** The result of checking one SASL message against the user's credentials. */
interface Proof {
  readonly user: string;
  /** ID of the matching token or password. Undefined if authentication failed or needs another message. */
  readonly credential?: string | undefined;
  readonly isIncomplete?: boolean;
  readonly reply: string;
}

type Prover = (message: string) => Proof | Promise<Proof>;

export function beginLogin(
  broker: AuthBroker,
  { mechanism }: { readonly mechanism: Mechanism },
  { caller: { address }, clientState }: Call,
): Login {
  const prove = mechanism === 'PLAIN' ? plain(broker) : scram(broker, mechanism);
  return async (message) => {
    const text = message.length > MESSAGE_BYTES_MAX ? '' : decodeUtf8(message);
    let proof = await prove(text);
    if (proof.credential === undefined && proof.isIncomplete !== true && !broker.metadataBarrier.isCaughtUp) {
      await broker.metadataBarrier.wait('metadata');
      broker.metadataBarrier.checkCaughtUp();
      proof = await prove(text);
    }
    const { user, credential, isIncomplete, reply } = proof;
    if (isIncomplete === true) return { reply: encodeUtf8(reply), caller: undefined };
    if (credential !== undefined) {
      return { reply: encodeUtf8(reply), caller: { address, user, loginToken: credential } };
    }
    const error = new BellwetherError(
      'UNAUTHENTICATED',
      'authentication failed: invalid user name, token or password',
    );
    clientState.callers.denials.record(error, address);
    throw error;
  };
}

/** Implements SASL/PLAIN, whose single message contains the authorization identity, the user name and the secret. */
function plain({ cluster }: AuthBroker): Prover {
  return async (message) => {
    const [authorizationId = '', user = '', secret = ''] = message.split('\0');
    if (!['', user].includes(authorizationId)) return { user, reply: '' };
    const sha256 = hashToken(secret);
    const token = cluster.state.users.get(user)?.tokens.find((each) => each.sha256 === sha256);
    if (token !== undefined) return { user, credential: tokenId(token), reply: '' };
    const password = await findPassword(cluster.state.users, user, secret);
    return { user, credential: password && passwordId(password), reply: '' };
  };
}

function scram({ cluster, metadataBarrier }: AuthBroker, mechanism: ScramMechanism): Prover {
  const wasCaughtUp = metadataBarrier.isCaughtUp;
  let pending: Challenge | undefined;
  return (message) => {
    const { users } = cluster.state;
    if (pending === undefined) {
      pending = challenge(message, (user) => scramParameters(users, user, mechanism));
      return { user: '', isIncomplete: pending !== undefined, reply: pending?.text ?? '' };
    }
    const { user, parameters } = pending;
    const proven = pending.verify(message, scramVerifiers(users.get(user), mechanism));
    if (
      proven === undefined &&
      !wasCaughtUp &&
      scramParameters(users, user, mechanism).salt !== parameters.salt
    )
      throw new BellwetherError(
        'NO_LEADER',
        'the SCRAM challenge was based on outdated metadata: authenticate again',
      );
    return { user, credential: proven?.by.id, reply: proven?.text ?? '' };
  };
}

/**
 * Calls `ended` if the connection's token or password is revoked. Returns a function that stops watching for
 * revocation.
 */
export function followLogin(
  _broker: AuthBroker,
  { ended }: { readonly ended: () => void },
  { onAccessRevoked }: Call,
): () => void {
  return onAccessRevoked(ended);
}

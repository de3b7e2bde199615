/** Schemas of the Kafka SASL authentication APIs. `versions` is the range that the broker advertises. */

import { api, array, bytes, int16, int64, nullableString, string } from './schema.js';

/**
 * After a version 1 handshake, SASL tokens are wrapped in SaslAuthenticate requests. After a version 0 handshake,
 * they are sent as raw frames.
 */
export const SASL_HANDSHAKE = api({
  key: 17,
  versions: [0, 1],
  flexible: Infinity,
  request: { mechanism: string() },
  response: { errorCode: int16(), mechanisms: array(string()) },
});

export const SASL_AUTHENTICATE = api({
  key: 36,
  versions: [0, 2],
  flexible: 2,
  request: { authBytes: bytes() },
  response: {
    errorCode: int16(),
    errorMessage: nullableString(),
    authBytes: bytes(),
    /** Time until the client must re-authenticate. 0 means that the session does not expire. */
    sessionLifetimeMs: int64({ since: 1 }),
  },
});

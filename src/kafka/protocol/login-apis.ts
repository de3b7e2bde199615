/** The messages of Kafka's protocol by which clients log in. `versions` as in apis.ts. */

import { api, array, bytes, int16, int64, nullableString, string } from './schema.js';

/** From version 1 on the messages of the mechanism come in SaslAuthenticate; before, they come bare. */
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
    /** 0 for ever. */
    sessionLifetimeMs: int64({ since: 1 }),
  },
});

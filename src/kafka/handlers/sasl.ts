import { BellwetherError } from '../../errors/bellwether-error.js';
import { MECHANISMS } from '../../service/auth/login.js';
import { KAFKA_ERROR } from '../protocol/error-codes.js';
import { type ClientConnection, serve } from './handler.js';
import { SASL_AUTHENTICATE, SASL_HANDSHAKE } from '../protocol/sasl-apis.js';

const CALL = { timeoutMs: Infinity };
/** Delay before responding to a failed authentication, to slow down brute-force attacks. */
const FAILED_AUTHENTICATION_DELAY_MS = 300;
const NO_BYTES = new Uint8Array();

export const saslHandshake = serve(SASL_HANDSHAKE, async ({ mechanism }, context) => {
  const { connection, service, caller, version } = context;
  // PLAIN sends the token in cleartext, so it is offered only on TLS and loopback connections.
  const mechanisms = MECHANISMS.filter((each) => each !== 'PLAIN' || connection.isPrivate);
  const chosen = mechanisms.find((each) => each === mechanism);
  if (chosen === undefined) {
    connection.end();
    return { errorCode: KAFKA_ERROR.UNSUPPORTED_SASL_MECHANISM, mechanisms };
  }
  connection.login = await service.beginLogin(caller, { mechanism: chosen }, CALL);
  connection.sendsRawSaslTokens = version === 0;
  return { errorCode: KAFKA_ERROR.NONE, mechanisms };
});

export const saslAuthenticate = serve(SASL_AUTHENTICATE, async ({ authBytes }, { connection }) => {
  const { login } = connection;
  if (login === undefined) {
    connection.end();
    const errorMessage = 'SaslHandshake must be sent before SaslAuthenticate';
    return {
      errorCode: KAFKA_ERROR.ILLEGAL_SASL_STATE,
      errorMessage,
      authBytes: NO_BYTES,
      sessionLifetimeMs: 0,
    };
  }
  try {
    const { reply, caller } = await login(authBytes);
    if (caller !== undefined) await completeAuthentication(connection, caller);
    return { errorCode: KAFKA_ERROR.NONE, authBytes: reply, sessionLifetimeMs: 0 };
  } catch (error) {
    // SaslAuthenticate has no retriable error code. Close the connection instead, so that the client reconnects.
    if (!(error instanceof BellwetherError) || error.retryable) throw error;
    await new Promise((resolve) => setTimeout(resolve, FAILED_AUTHENTICATION_DELAY_MS));
    connection.end();
    const errorCode = KAFKA_ERROR.SASL_AUTHENTICATION_FAILED;
    return { errorCode, errorMessage: error.message, authBytes: NO_BYTES, sessionLifetimeMs: 0 };
  }
});

async function completeAuthentication(
  connection: ClientConnection,
  caller: ClientConnection['caller'],
): Promise<void> {
  connection.caller = caller;
  connection.login = undefined;
  connection.sendsRawSaslTokens = false;
  connection.writes.reset();
  const ended = (): void => connection.end();
  connection.onClosed(await connection.service.followLogin(caller, { ended }, CALL));
}

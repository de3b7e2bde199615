/** Defines a gRPC service whose messages are raw bytes, so that the measurements exclude protobuf encoding. */

const asBytes = (/** @type {Buffer} */ bytes) => bytes;

/** @param {string} name @param {boolean} requestStream @param {boolean} responseStream */
function method(name, requestStream, responseStream) {
  return {
    path: `/bench.Bytes/${name}`,
    requestStream,
    responseStream,
    requestSerialize: asBytes,
    requestDeserialize: asBytes,
    responseSerialize: asBytes,
    responseDeserialize: asBytes,
  };
}

export const BYTES_SERVICE = {
  /** Returns the request as the response. */
  echo: method('Echo', false, false),
  /**
   * Reads messages until the client closes the stream, and returns the total number of bytes as a decimal string.
   */
  push: method('Push', true, false),
  /** Streams messages until the call is cancelled. The request contains the message size as a decimal string. */
  pull: method('Pull', false, true),
};

/** Stream events that wake a blocked writer: the buffer has drained, or the stream has closed. */
const NEWS = ['drain', 'cancelled', 'error', 'close'];

/**
 * Writes `message` repeatedly while `goesOn` returns true, and waits whenever the stream applies backpressure.
 *
 * @param {import('node:events').EventEmitter & { write(message: Buffer): boolean }} stream
 * @param {Buffer} message
 * @param {() => boolean} goesOn
 */
export async function writeWhile(stream, message, goesOn) {
  while (goesOn()) if (!stream.write(message)) await newsOf(stream);
}

/**
 * @param {import('node:events').EventEmitter} stream
 * @returns {Promise<void>}
 */
function newsOf(stream) {
  return new Promise((resolve) => {
    const heard = () => {
      for (const event of NEWS) stream.off(event, heard);
      resolve();
    };
    for (const event of NEWS) stream.on(event, heard);
  });
}

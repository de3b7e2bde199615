/** Abstracts the standard streams and the environment so that tests can replace them. */

/** An output stream that accepts text or raw bytes. */
export interface CliOutput {
  /** Whether the stream is a terminal. */
  readonly isTty: boolean;
  /** Terminal width in characters. Undefined if the stream is not a terminal or the width is unknown. */
  readonly columns?: number | undefined;
  /**
   * Writes to the stream and resolves when the data has been flushed.
   *
   * @throws OutputClosedError if the reader has closed the pipe.
   */
  write(text: string | Uint8Array): Promise<void>;
}

/** The standard streams and environment variables available to a command. */
export interface CliIo {
  readonly stdin: AsyncIterable<Uint8Array>;
  /** Whether stdin is a terminal. */
  readonly isStdinTty?: boolean;
  /** Closes stdin. An open stdin would prevent the process from exiting. */
  readonly closeStdin: () => void;
  /** Stream for the command's results. Diagnostics go to `stderr`. */
  readonly stdout: CliOutput;
  /** Stream for logs and errors. */
  readonly stderr: CliOutput;
  /** Environment variables. */
  readonly env: Readonly<Record<string, string | undefined>>;
}

/** Thrown when the reader closes the output pipe (EPIPE), as `head` does. The command then exits with code 0. */
export class OutputClosedError extends Error {
  constructor() {
    super('the output pipe was closed');
    this.name = 'OutputClosedError';
  }
}

/** Returns the standard streams and environment of this process. */
export function processIo(): CliIo {
  return {
    stdin: process.stdin,
    isStdinTty: process.stdin.isTTY,
    closeStdin: () => process.stdin.destroy(),
    stdout: outputOf(process.stdout),
    stderr: outputOf(process.stderr),
    env: process.env,
  };
}

function outputOf(stream: NodeJS.WriteStream): CliOutput {
  stream.on('error', () => undefined); // Write errors are reported through the callback of each `write` call.
  return {
    isTty: stream.isTTY,
    get columns() {
      return stream.columns;
    },
    write: (text) =>
      new Promise((resolve, reject) => {
        stream.write(text, (error) => {
          if (error === undefined || error === null) resolve();
          else reject('code' in error && error.code === 'EPIPE' ? new OutputClosedError() : error);
        });
      }),
  };
}

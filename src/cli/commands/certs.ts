/** `bellwether certs`: creates and checks TLS certificates for brokers and users. */
import { type Command, InvalidArgumentError } from 'commander';
import { addressProblem, isBrokerName, isUserName } from '../../base/config.js';
import {
  addBroker,
  addUser,
  VALIDITY_DAYS_DEFAULT,
  initAuthority,
} from '../../security/certificate-directory.js';
import { AlreadyReportedError } from '../base/command-errors.js';
import { addresses, integer } from '../base/arguments.js';
import type { CliIo } from '../base/io.js';
import { print } from '../base/output.js';

/** Name of the user that receives a client certificate from `certs init`. */
const FIRST_USER = 'admin';
const DAYS_MAX = 36_500;

interface Days {
  readonly days: number;
}

export function addCertsCommand(program: Command, io: CliIo): void {
  const printLine = (text: string): Promise<void> => io.stdout.write(`${text}\n`);
  const certs = program.command('certs').description('Create and check TLS certificates.');
  certs
    .command('check <dir> [address...]')
    .description(
      "Validate the certificate in a broker's --tls-dir. Also test that the brokers at the given --peer-listen addresses accept the certificate.",
    )
    .action(async (dir: string, given: readonly string[]) => {
      const { checkCertificate } = await import('../../server/certificate-check.js');
      const checks = await checkCertificate(dir, given.flatMap(addresses));
      const rows = checks.map(({ subject, ok, message }) => [subject, ok, message]);
      const sections = [{ name: 'check', head: ['subject', 'ok', 'message'], rows }];
      await print(io.stdout, 'table', { document: { checks }, sections });
      if (checks.some(({ ok }) => !ok)) throw new AlreadyReportedError();
    });
  certs
    .command('init <dir>')
    .description(`Create a CA in a directory and issue a certificate for the user ${FIRST_USER}.`)
    .action(async (dir: string) => {
      await initAuthority(dir);
      await addUser(dir, FIRST_USER);
      await printLine(
        `Created a CA in ${dir}. The private key ca.key signs all certificates. Do not store it on a broker host.`,
      );
    });
  withDays(certs.command('broker <dir> <id>'))
    .description('Issue or renew a broker certificate.')
    .requiredOption(
      '--names <host,...>',
      'host names and IP addresses of the broker (subject alternative names)',
      hosts,
    )
    .action(
      async (dir: string, id: string, { names, days }: Days & { readonly names: readonly string[] }) => {
        if (!isBrokerName(id)) certs.error(`error: "${id}" is not a valid broker ID`);
        await printLine(`Start broker ${id} with --tls-dir ${await addBroker(dir, id, names, days)}`);
      },
    );
  withDays(certs.command('user <dir> <name>'))
    .description('Issue or renew a client certificate for a user.')
    .action(async (dir: string, name: string, { days }: Days) => {
      if (!isUserName(name)) certs.error(`error: "${name}" is not a valid user name`);
      const { ca, cert, key } = await addUser(dir, name, days);
      await printLine(
        `To use the certificate, run commands with --tls-ca ${ca} --tls-cert ${cert} --tls-key ${key}`,
      );
    });
}

function withDays(command: Command): Command {
  const help = `validity period in days: 1 to ${DAYS_MAX}`;
  return command.option('--days <n>', help, integer(1, DAYS_MAX), VALIDITY_DAYS_DEFAULT);
}

function hosts(text: string): readonly string[] {
  const names = text.split(',').map((name) => name.trim());
  const withPort = names.find((name) => /^[^:]+:\d+$/.test(name));
  if (withPort !== undefined) throw new InvalidArgumentError(`"${withPort}" must not include a port.`);
  const wrong = names.find(
    (name) => addressProblem(`${name.includes(':') ? `[${name}]` : name}:1`) !== undefined,
  );
  if (wrong === undefined) return names;
  throw new InvalidArgumentError(`"${wrong}" is neither a host name nor an IP address.`);
}

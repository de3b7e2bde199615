/** `bellwether certs`: makes the certificates of brokers and users, and says what is wrong with one. */
import { type Command, InvalidArgumentError } from 'commander';
import { addressProblem, isBrokerName, isUserName } from '../../base/config.js';
import { addBroker, addUser, DAYS_DEFAULT, initAuthority } from '../../security/certificate-folder.js';
import { ToldError } from '../base/answer-errors.js';
import { addresses, integer } from '../base/arguments.js';
import type { CliIo } from '../base/io.js';
import { print } from '../base/output.js';

/** Whom `certs init` makes a certificate for. */
const FIRST_USER = 'admin';
const DAYS_MAX = 36_500;

interface Days {
  readonly days: number;
}

export function addCertsCommand(program: Command, io: CliIo): void {
  const say = (text: string): Promise<void> => io.stdout.write(`${text}\n`);
  const certs = program.command('certs').description('Make and check certificates for TLS.');
  certs
    .command('check <dir> [address...]')
    .description(
      'Look at the certificate in a folder as --tls-dir takes it, and ask brokers, by their --peer-listen, whether they take it.',
    )
    .action(async (dir: string, given: readonly string[]) => {
      const { checkCertificate } = await import('../../server/certificate-check.js');
      const checks = await checkCertificate(dir, given.flatMap(addresses));
      const rows = checks.map(({ subject, ok, message }) => [subject, ok, message]);
      const sections = [{ name: 'check', head: ['subject', 'ok', 'message'], rows }];
      await print(io.stdout, 'table', { document: { checks }, sections });
      if (checks.some(({ ok }) => !ok)) throw new ToldError();
    });
  certs
    .command('init <dir>')
    .description(`Make a CA in a folder, and a certificate for the user ${FIRST_USER}.`)
    .action(async (dir: string) => {
      await initAuthority(dir);
      await addUser(dir, FIRST_USER);
      await say(`${dir} has a CA. Its ca.key signs all others: keep it where no broker runs.`);
    });
  withDays(certs.command('broker <dir> <id>'))
    .description('Make the certificate of a broker, or renew it.')
    .requiredOption('--names <host,...>', 'host names and IP addresses at which others reach it', hosts)
    .action(
      async (dir: string, id: string, { names, days }: Days & { readonly names: readonly string[] }) => {
        if (!isBrokerName(id)) certs.error(`error: "${id}" cannot be the name of a broker`);
        await say(`Give it to broker ${id}: --tls-dir ${await addBroker(dir, id, names, days)}`);
      },
    );
  withDays(certs.command('user <dir> <name>'))
    .description('Make the certificate of a user, or renew it.')
    .action(async (dir: string, name: string, { days }: Days) => {
      if (!isUserName(name)) certs.error(`error: "${name}" cannot be the name of a user`);
      const { ca, cert, key } = await addUser(dir, name, days);
      await say(`Commands take it by --tls-ca ${ca} --tls-cert ${cert} --tls-key ${key}`);
    });
}

function withDays(command: Command): Command {
  const help = `how long it is valid: 1 to ${DAYS_MAX}`;
  return command.option('--days <n>', help, integer(1, DAYS_MAX), DAYS_DEFAULT);
}

function hosts(text: string): readonly string[] {
  const names = text.split(',').map((name) => name.trim());
  const withPort = names.find((name) => /^[^:]+:\d+$/.test(name));
  if (withPort !== undefined) throw new InvalidArgumentError(`"${withPort}" must be without the port.`);
  const wrong = names.find(
    (name) => addressProblem(`${name.includes(':') ? `[${name}]` : name}:1`) !== undefined,
  );
  if (wrong === undefined) return names;
  throw new InvalidArgumentError(`"${wrong}" is neither a host name nor an IP address.`);
}

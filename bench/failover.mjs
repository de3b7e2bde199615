/**
 * Entry point of `npm run bench:failover`. Measures each kind of failover from the client's side, and the overhead
 * of idle partitions.
 */
import { cutLink, graceful, hungFsync, kill9, requested, sigstop } from './cases/faults.mjs';
import { idle } from './cases/idle.mjs';
import { many } from './cases/many.mjs';
import { resets } from './cases/resets.mjs';
import { quietLoad } from './cases/quiet-load.mjs';
import { slowDisk, slowNetwork } from './cases/slow.mjs';
import { runCases, runCommand } from './lib/command.mjs';
import { asText } from './lib/report.mjs';

/** Benchmark cases, in execution order. */
const CASES = {
  kill9,
  sigstop,
  graceful,
  requested,
  'hung-fsync': hungFsync,
  'cut-link': cutLink,
  'slow-network': slowNetwork,
  'slow-disk': slowDisk,
  resets,
  many,
  idle,
  'quiet-load': quietLoad,
};

await runCommand({
  script: 'bench:failover',
  names: Object.keys(CASES),
  numbers: {
    rounds: {
      default: 20,
      max: 1000,
      whole: true,
      help: 'number of faults to inject in each case, except many, idle and quiet-load; at most 5 in the slow cases',
    },
    partitions: {
      default: 3000,
      max: 10_000,
      whole: true,
      help: 'number of partitions in the many and idle cases',
    },
    seconds: {
      default: 60,
      max: 3600,
      help: 'duration of the quiet-load case in seconds; the idle case uses half of it, and the slow cases default to 20',
    },
  },
  tls: true,
  baseline: true,
  run: async (flags, folder) => {
    const report = await runCases(CASES, flags, folder);
    return flags.json ? `${JSON.stringify(report, null, 2)}\n` : asText(report);
  },
});

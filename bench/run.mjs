/** Entry point of `npm run bench`. Measures throughput, latency, overload, catch-up and two kinds of failover. */
import { catchUp } from './cases/catch-up.mjs';
import { ceilings } from './cases/ceilings.mjs';
import { kill9, requested } from './cases/faults.mjs';
import { latency } from './cases/latency.mjs';
import { memory } from './cases/memory.mjs';
import { overload } from './cases/overload.mjs';
import { produce } from './cases/produce.mjs';
import { sdk } from './cases/sdk.mjs';
import { PAGE_CACHE_FLAG, progress, runCases, runCommand } from './lib/command.mjs';
import { profileProduce } from './lib/profile.mjs';
import { asText } from './lib/report.mjs';

/**
 * Benchmark cases, in execution order. The steady-state cases run before the failover cases.
 *
 * @type {Record<string, import('./lib/context.mjs').Case>}
 */
const CASES = {
  produce: { run: produce },
  sdk: { run: sdk },
  latency: { run: latency },
  ceilings: { run: ceilings },
  overload,
  'catch-up': catchUp,
  requested,
  kill9,
  memory,
};

await runCommand({
  script: 'bench',
  names: Object.keys(CASES),
  onRequest: Object.keys(CASES).filter((name) => CASES[name]?.onRequest),
  numbers: {
    seconds: {
      default: 1.5,
      max: 3600,
      help: 'duration of each run in seconds for produce, sdk, latency and ceilings; overload defaults to 20, catch-up to 15 and memory to 600',
    },
    rounds: {
      default: 20,
      max: 1000,
      whole: true,
      help: 'number of failovers in the requested and kill9 cases',
    },
    'page-cache-gib': PAGE_CACHE_FLAG,
  },
  baseline: true,
  profile: 'print a CPU profile of the leader under produce load instead of running the cases',
  run: async (flags, folder) => {
    if (flags.profile) {
      return profileProduce({ folder, seconds: flags.numbers['seconds'] ?? 0, progress });
    }
    const report = await runCases(CASES, flags, folder);
    return flags.json ? `${JSON.stringify(report, null, 2)}\n` : asText(report);
  },
});

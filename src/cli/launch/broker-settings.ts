/** The settings of `serve`: its flags, else the environment, else the file that --config names. */

import { createReadStream } from 'node:fs';
import { text } from 'node:stream/consumers';
import { closest, distance } from 'fastest-levenshtein';
import { LIMITS } from '../../broker/base/limits.js';
import {
  BROKER_SETTINGS,
  type BrokerConfig,
  brokerConfigOf,
  checkBrokerSettings,
  flagOf,
} from '../../server/broker-config.js';
import { BellwetherError } from '../../errors/bellwether-error.js';
import { textInput } from '../base/text-input.js';

type Values = Readonly<Record<string, unknown>>;
type Environment = Readonly<Record<string, string | undefined>>;

/** One setting as it is in force. */
export interface Setting {
  /** Its flag without the dashes, which is its key in the file too. */
  readonly name: string;
  readonly value: string | number | boolean;
  readonly from: 'flag' | 'environment' | 'file' | 'default';
}

export interface GatheredSettings {
  readonly config: BrokerConfig;
  readonly inForce: readonly Setting[];
  /** The same for the log, by where they come from. */
  readonly bySource: Readonly<Record<string, Values>>;
  /** Variables that look like misspelt settings. */
  readonly warnings: readonly string[];
}

const PREFIX = 'BELLWETHER_';

/** Letters by which a variable that nobody knows may differ from a setting's to be taken for it. */
const MISSPELT_LETTERS_MAX = 2;

const keyOf = (setting: string): string => flagOf(setting).slice('--'.length);
const variableOf = (setting: string): string => PREFIX + keyOf(setting).replaceAll('-', '_').toUpperCase();

const SETTING_OF = {
  key: new Map(BROKER_SETTINGS.map((setting) => [keyOf(setting), setting])),
  variable: new Map(BROKER_SETTINGS.map((setting) => [variableOf(setting), setting])),
} as const;

/** What a broker does where nothing is said of these, which have no default of their own. */
const BROKER_DEFAULTS: Values = {
  retentionCheckMs: LIMITS.retentionCheckMs,
  diskReserveBytes: LIMITS.diskReserveBytes,
  featureLevelDelayMs: LIMITS.featureLevelDelayMs,
};

/** Settings that the file may also give as a list. */
const LISTS = ['peers', 'admins', 'consoleHosts'];

/** @throws BellwetherError INVALID_REQUEST that names what is wrong by the place where it stands */
export async function gatherSettings(flags: Values, environment: Environment): Promise<GatheredSettings> {
  const path = flags['config'] ?? environment[`${PREFIX}CONFIG`];
  const inFile = typeof path === 'string' ? await readSettings(path) : {};
  const sources = [
    { from: 'flag', values: flags, placeOf: flagOf },
    { from: 'environment', values: fromEnvironment(environment), placeOf: variableOf },
    {
      from: 'file',
      values: inFile,
      placeOf: (setting: string) => `${keyOf(setting)} in the file of --config`,
    },
  ] as const;
  const sourceOf = (setting: string) => sources.find(({ values }) => values[setting] !== undefined);
  const given = Object.fromEntries(BROKER_SETTINGS.map((name) => [name, sourceOf(name)?.values[name]]));
  const checked = checkBrokerSettings(given, (name) => (sourceOf(name)?.placeOf ?? flagOf)(name));
  const filled: Values = checked;
  const inForce = BROKER_SETTINGS.flatMap((setting) => {
    const value = given[setting] ?? filled[setting] ?? BROKER_DEFAULTS[setting];
    if (!isPlain(value)) return [];
    return { name: keyOf(setting), value, from: sourceOf(setting)?.from ?? 'default' } as const;
  });
  const bySource: Record<string, Record<string, unknown>> = {};
  for (const { name, value, from } of inForce) (bySource[from] ??= {})[name] = value;
  return { config: brokerConfigOf(checked), inForce, bySource, warnings: misspelt(environment) };
}

function fromEnvironment(environment: Environment): Values {
  return Object.fromEntries([...SETTING_OF.variable].map(([name, setting]) => [setting, environment[name]]));
}

function misspelt(environment: Environment): string[] {
  const known = [...SETTING_OF.variable.keys()];
  return Object.keys(environment).flatMap((name) => {
    if (!name.startsWith(PREFIX) || SETTING_OF.variable.has(name)) return [];
    const nearest = closest(name, known);
    return distance(name, nearest) > MISSPELT_LETTERS_MAX ? [] : `${name} sets nothing; ${nearest} would`;
  });
}

async function readSettings(path: string): Promise<Values> {
  const refuse = (problem: string): never => {
    throw new BellwetherError('INVALID_REQUEST', `--config ${path}: ${problem}`);
  };
  const content = await text(textInput(createReadStream(path), () => undefined)).catch((error: unknown) =>
    refuse(`cannot be read: ${messageOf(error)}`),
  );
  let document: unknown;
  try {
    document = JSON.parse(content);
  } catch (error) {
    refuse(`is not JSON: ${messageOf(error)}`);
  }
  if (typeof document !== 'object' || document === null || Array.isArray(document)) {
    return refuse('must be an object, such as {"id": "n1"}');
  }
  const problems: string[] = [];
  const values: Record<string, unknown> = {};
  for (const [key, value] of Object.entries(document)) {
    const setting = SETTING_OF.key.get(key);
    if (setting === undefined) {
      problems.push(`"${key}" is no setting; the nearest is "${closest(key, [...SETTING_OF.key.keys()])}"`);
      continue;
    }
    values[setting] = asFlag(setting, value);
    if (values[setting] === undefined) problems.push(`"${key}" has a value of the wrong kind`);
  }
  return problems.length === 0 ? values : refuse(problems.join('; '));
}

/** A value of the file as a flag would give it; undefined for what no flag can say. */
function asFlag(setting: string, value: unknown): unknown {
  if (typeof value === 'number') return String(value);
  if (!Array.isArray(value)) return isPlain(value) ? value : undefined;
  const isList = LISTS.includes(setting) && value.every((each) => typeof each === 'string');
  return isList ? value.join(',') : undefined;
}

function isPlain(value: unknown): value is Setting['value'] {
  return ['string', 'number', 'boolean'].includes(typeof value);
}

function messageOf(error: unknown): string {
  return error instanceof Error ? error.message : String(error);
}

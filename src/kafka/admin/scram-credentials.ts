/** Handles DescribeUserScramCredentials and AlterUserScramCredentials (KIP-554). */

import { SCRAM_MECHANISMS } from '../../cluster/users.js';
import type { SaltedPassword } from '../../service/auth/passwords.js';
import { type RequestContext, serve } from '../handlers/handler.js';
import { mapInSlices } from '../handlers/slices.js';
import { KAFKA_ERROR } from '../protocol/error-codes.js';
import { ALTER_USER_SCRAM_CREDENTIALS, DESCRIBE_USER_SCRAM_CREDENTIALS } from '../protocol/security-apis.js';
import { CALL, failure, IN_ORDER, listUsers, type Outcome, SUCCESS } from './outcome.js';

/** Kafka numbers the mechanisms from 1, in the order of `SCRAM_MECHANISMS`. */
const FIRST_MECHANISM = 1;

interface Alteration {
  readonly name: string;
  readonly mechanism: number;
  /** Absent for a deletion. */
  readonly password?: Omit<SaltedPassword, 'mechanism'>;
}

async function groupByName<T extends { readonly name: string }>(
  context: RequestContext,
  elements: readonly T[],
): Promise<[string, T[]][]> {
  const groups = new Map<string, T[]>();
  await mapInSlices(context, elements, (element) => {
    const group = groups.get(element.name) ?? [];
    groups.set(element.name, group);
    group.push(element);
  });
  return [...groups];
}

export const describeUserScramCredentials = serve(
  DESCRIBE_USER_SCRAM_CREDENTIALS,
  async ({ users: named = [] }, context) => {
    const list = await listUsers(context);
    if ('errorCode' in list) return { ...list, results: [] };
    const all = [...list.users.values()].flatMap(({ user, passwords }) =>
      passwords ? [{ name: user }] : [],
    );
    const requested = await groupByName(context, named.length > 0 ? named : all);
    const results = await mapInSlices(context, requested, ([user, mentions]) => {
      const fail = (errorCode: number, errorMessage: string) => ({
        user,
        errorCode,
        errorMessage,
        credentialInfos: [],
      });
      const passwords = list.users.get(user)?.passwords;
      if (mentions.length > 1)
        return fail(KAFKA_ERROR.DUPLICATE_RESOURCE, 'the request names the user twice');
      if (passwords === undefined) return fail(KAFKA_ERROR.RESOURCE_NOT_FOUND, 'the user has no password');
      const credentialInfos = passwords.map(({ mechanism, iterations }) => ({
        mechanism: SCRAM_MECHANISMS.indexOf(mechanism) + FIRST_MECHANISM,
        iterations,
      }));
      return { user, ...SUCCESS, credentialInfos };
    });
    return { ...SUCCESS, results };
  },
);

export const alterUserScramCredentials = serve(
  ALTER_USER_SCRAM_CREDENTIALS,
  async ({ deletions, upsertions }, context) => {
    const list = await listUsers(context);
    const updates = await mapInSlices(context, upsertions, ({ name, mechanism, ...password }) => ({
      name,
      mechanism,
      password,
    }));
    const byUser = await groupByName<Alteration>(context, [...deletions, ...updates]);
    const alter = async ([user, alterations]: [string, Alteration[]]) => ({
      user,
      ...('errorCode' in list ? list : await alterUser(context, user, alterations)),
    });
    return { results: await mapInSlices(context, byUser, alter, IN_ORDER) };
  },
);

async function alterUser(
  { service, caller }: RequestContext,
  user: string,
  alterations: readonly Alteration[],
): Promise<Outcome> {
  const set: SaltedPassword[] = [];
  const remove: SaltedPassword['mechanism'][] = [];
  for (const { mechanism: number, password } of alterations) {
    const mechanism = SCRAM_MECHANISMS[number - FIRST_MECHANISM];
    if (mechanism === undefined)
      return {
        errorCode: KAFKA_ERROR.UNSUPPORTED_SASL_MECHANISM,
        errorMessage: `unknown SCRAM mechanism ${String(number)}`,
      };
    if (remove.includes(mechanism) || set.some((each) => each.mechanism === mechanism))
      return {
        errorCode: KAFKA_ERROR.DUPLICATE_RESOURCE,
        errorMessage: `the request alters the ${mechanism} credential twice`,
      };
    if (password === undefined) remove.push(mechanism);
    else set.push({ mechanism, ...password });
  }
  const outcome = await service
    .alterScramCredentials(caller, { user, set, remove }, CALL)
    .then(() => SUCCESS, failure);
  return outcome.errorCode === KAFKA_ERROR.INVALID_REQUEST
    ? { ...outcome, errorCode: KAFKA_ERROR.UNACCEPTABLE_CREDENTIAL }
    : outcome;
}

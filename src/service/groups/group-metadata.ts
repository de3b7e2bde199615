/** The members of a consumer group as text, beside the generation that their coordinator has stored. */

import type { GroupMetadata, MemberMetadata } from '../../groups/membership.js';

/** Characters of the text; the members of a larger group join anew after a failover of their coordinator. */
const TEXT_MAX = 262_144;
const VERSION = 1;

/** What JSON cannot hold stands in hexadecimal. */
interface MemberText extends Omit<MemberMetadata, 'request' | 'assignment'> {
  readonly request: Omit<MemberMetadata['request'], 'protocols'>;
  readonly protocols: readonly { readonly name: string; readonly metadata: string }[];
  readonly assignment: string;
}

interface GroupText extends Omit<GroupMetadata, 'members'> {
  readonly version: number;
  readonly members: readonly MemberText[];
}

/** Undefined for a group that is too large. */
export function encodeGroupMetadata({ members, ...group }: GroupMetadata): string | undefined {
  const written = members.map(({ id, request: { protocols, ...request }, assignment }): MemberText => ({
    id,
    request,
    protocols: protocols.map(({ name, metadata }) => ({ name, metadata: toHex(metadata) })),
    assignment: toHex(assignment),
  }));
  const text = JSON.stringify({ version: VERSION, ...group, members: written } satisfies GroupText);
  return text.length > TEXT_MAX ? undefined : text;
}

/** Undefined for what a later release has written. */
export function decodeGroupMetadata(text: string): GroupMetadata | undefined {
  const { version, members, ...group } = JSON.parse(text) as GroupText;
  if (version !== VERSION) return undefined;
  return {
    ...group,
    members: members.map(({ id, request, protocols, assignment }) => ({
      id,
      request: {
        ...request,
        protocols: protocols.map(({ name, metadata }) => ({ name, metadata: fromHex(metadata) })),
      },
      assignment: fromHex(assignment),
    })),
  };
}

function toHex(bytes: Uint8Array): string {
  let text = '';
  for (const byte of bytes) text += byte.toString(16).padStart(2, '0');
  return text;
}

function fromHex(text: string): Uint8Array {
  return Uint8Array.from({ length: text.length / 2 }, (_, i) =>
    Number.parseInt(text.slice(2 * i, 2 * i + 2), 16),
  );
}

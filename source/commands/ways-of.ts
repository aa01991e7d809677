import type { Access } from '../engine/types.ts';
import type { Seen } from '../systems/kit/types.ts';

/** If one of several clusters is selected, keeps only the connections to its monitored members. */
export const waysOf = (cluster: string | null, ways: readonly Access[], seen: Seen | null): readonly Access[] =>
  cluster === null
    ? ways
    : ways.filter(({ member }) => seen?.snapshot[member.system]?.some(({ name }) => name === member.name));

import type { ChangeEvent, Fact } from '../../base/events.ts';
import type { SystemName } from '../../base/topology.ts';
import type { MemberRowBase } from '../../model/report.ts';

export type ChangeEventLevel = ChangeEvent['level'];

/** Creates the event for a change between two reports. The code's prefix is the event's source. */
export const createChangeEvent = (
  code: `${SystemName}.${string}`,
  level: ChangeEventLevel,
  text: string,
  subject: string | null = null,
): ChangeEvent => ({ source: code.split('.', 1)[0] as SystemName, subject, level, code, text });

/** Builds an event's `fact`, used to detect duplicates from several sources, and `implies`, the facts that follow from it. */
export const eventFactFields = (topic: string, value: string | null, ...implies: readonly Fact[]) => ({
  fact: { topic, value },
  ...(implies.length === 0 ? {} : { implies }),
});

/** Pairs the old and new version of each row that appears in both lists. */
export function pairRowsByName<R extends MemberRowBase>(
  old: readonly R[],
  now: readonly R[],
): { previous: R; current: R }[] {
  const before = new Map(old.map((row) => [row.name, row]));
  const pairs: { previous: R; current: R }[] = [];
  for (const current of now) {
    const previous = before.get(current.name);
    if (previous !== undefined) pairs.push({ previous, current });
  }
  return pairs;
}

/** Formats a change as `3→4`, or only the new value if the old one is the same or unknown. */
export const formatTransition = (from: number | null, to: number | null): string =>
  from === null || from === to ? `${to ?? '?'}` : `${from}→${to ?? '?'}`;

import type { EventInput } from '../../base/events.ts';
import { sanitizeLine } from '../../base/format.ts';
import type { PatroniHistoryEntry } from '../../base/usage.ts';
import type { Snapshot } from '../../stack/snapshot.ts';

/** The uninformative reason that Patroni records for nearly every timeline change. */
const defaultReason = 'no recovery target specified';

/** Converts Patroni's timeline history into past events, using the member with the most recent history. */
export function patroniPastEvents({ patroni }: Snapshot): EventInput[] {
  const histories = (patroni ?? []).flatMap(({ reading }) => {
    const status = reading.status === 'ok' || reading.status === 'stale' ? reading.value : null;
    return status?.history ? [{ lines: status.history, timeline: status.timeline }] : [];
  });
  const [newest] = histories.sort((a, b) => (b.lines.at(-1)?.timeline ?? 0) - (a.lines.at(-1)?.timeline ?? 0));
  if (newest === undefined) return [];
  return newest.lines.flatMap(({ timeline, at, reason, newLeader }: PatroniHistoryEntry, index): EventInput[] => {
    if (at === null) return [];
    const next = newest.lines[index + 1]?.timeline ?? timeline + 1;
    const leader = newLeader === null ? null : sanitizeLine(newLeader);
    const reasonNote = reason === defaultReason || reason === '' ? '' : ` (${sanitizeLine(reason)})`;
    const code = leader === null ? 'patroni.timeline-changed' : 'patroni.leader-changed';
    const text = `${leader === null ? '' : `${leader} became leader · `}timeline ${timeline}→${next}${reasonNote}`;
    const fact = leader === null ? null : { topic: 'patroni.leader', value: leader };
    return [{ at, source: 'patroni', subject: leader, level: 'info', code, text, fact }];
  });
}

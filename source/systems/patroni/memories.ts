import type { Told } from '../../base/events.ts';
import { plain } from '../../base/format.ts';
import type { PatroniSwitch } from '../../base/usage.ts';
import type { Snapshot } from '../../stack/snapshot.ts';

/** The uninformative reason that Patroni records for nearly every timeline change. */
const usualReason = 'no recovery target specified';

/** Converts Patroni's timeline history into past events, using the member with the most recent history. */
export function patroniMemories({ patroni }: Snapshot): Told[] {
  const histories = (patroni ?? []).flatMap(({ reading }) => {
    const claim = reading.status === 'ok' || reading.status === 'stale' ? reading.value : null;
    return claim?.history ? [{ lines: claim.history, timeline: claim.timeline }] : [];
  });
  const [known] = histories.sort((a, b) => (b.lines.at(-1)?.timeline ?? 0) - (a.lines.at(-1)?.timeline ?? 0));
  if (known === undefined) return [];
  return known.lines.flatMap(({ timeline, at, reason, newLeader }: PatroniSwitch, index): Told[] => {
    if (at === null) return [];
    const next = known.lines[index + 1]?.timeline ?? timeline + 1;
    const leader = newLeader === null ? null : plain(newLeader);
    const why = reason === usualReason || reason === '' ? '' : ` (${plain(reason)})`;
    return [
      {
        at,
        source: 'patroni',
        subject: leader,
        level: 'info',
        text: `${leader === null ? 'TL' : `${leader} leads · TL`} ${timeline}→${next}${why}`,
        fact: leader === null ? null : { topic: 'patroni.leader', value: leader },
      },
    ];
  });
}

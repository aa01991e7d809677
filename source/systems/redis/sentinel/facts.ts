import type { Fact } from '../../../base/events.ts';
import { list } from '../../../base/format.ts';
import { mostFrequent } from '../../../base/members.ts';

/** Describes which Sentinels name a different master than the rest. Returns null if they agree or there are no views. */
export function disagreementOf(views: readonly (readonly [sentinel: string, master: string])[]): string | null {
  const groupsByMaster = Map.groupBy(views, ([, master]) => master);
  if (groupsByMaster.size < 2) return null;
  const majority = mostFrequent(views.map(([, master]) => master));
  const [best, ...others] = [...groupsByMaster].toSorted(
    ([a], [b]) => Number(b === majority?.value) - Number(a === majority?.value),
  );
  const dissents = others.map(([master, group]) => {
    const names = group.map(([sentinel]) => sentinel);
    return `${list(names)} ${names.length > 1 ? 'say' : 'says'} ${master}`;
  });
  const [agreed, group = []] = best ?? [];
  const rest = group.length > 1 ? 'the others' : (group[0]?.[0] ?? '');
  return `${dissents.join(', ')}, ${rest} ${agreed}`;
}

/** The facts implied by a promotion: the new master is no longer flagged as s_down or o_down. */
export const newMasterFacts = (master: string): readonly Fact[] =>
  ['sdown', 'odown'].map((flag) => ({ topic: `sentinel.${flag}.${master}`, value: 'no' }));

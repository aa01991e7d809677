import type { Fact } from '../../../base/events.ts';
import { list } from '../../../base/format.ts';
import { mostNamed } from '../../../base/members.ts';

/** Describes which Sentinels name a different master than the rest. Returns null if they agree or there are no views. */
export function disagreementOf(views: readonly (readonly [sentinel: string, master: string])[]): string | null {
  const camps = Map.groupBy(views, ([, master]) => master);
  if (camps.size < 2) return null;
  const most = mostNamed(views.map(([, master]) => master));
  const [best, ...others] = [...camps].toSorted(([a], [b]) => Number(b === most?.value) - Number(a === most?.value));
  const said = others.map(([master, camp]) => {
    const names = camp.map(([sentinel]) => sentinel);
    return `${list(names)} ${names.length > 1 ? 'say' : 'says'} ${master}`;
  });
  const [agreed, camp = []] = best ?? [];
  const rest = camp.length > 1 ? 'the others' : (camp[0]?.[0] ?? '');
  return `${said.join(', ')}, ${rest} ${agreed}`;
}

/** The facts implied by a promotion: the new master is no longer flagged as s_down or o_down. */
export const newMaster = (master: string): readonly Fact[] =>
  ['sdown', 'odown'].map((flag) => ({ topic: `sentinel.${flag}.${master}`, value: 'no' }));

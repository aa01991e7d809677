import type { PatroniSettings } from '../../../base/usage.ts';
import type { Seen } from '../../kit/drills/types.ts';
import { parseSettings } from '../ask/settings.ts';

/** Used when no member reports its settings. */
const defaults = parseSettings({}) as PatroniSettings;

/** Returns the settings reported by the leader, or else by any member. The synchronous mode is the observed one. */
export function patroniSettings({ snapshot, report }: Seen): PatroniSettings & { readonly assumed: boolean } {
  const members = snapshot.patroni ?? [];
  const told = members
    .toSorted((a, b) => Number(b.name === report.patroni?.leader) - Number(a.name === report.patroni?.leader))
    .map((member) => member.reading.value?.settings ?? null)
    .find((settings) => settings !== null);
  const settings = told ?? defaults;
  const synchronousMode = report.patroni?.syncMode ?? settings.synchronousMode;
  return { ...settings, synchronousMode, assumed: told === undefined };
}

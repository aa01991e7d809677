import type { PatroniSettings } from '../../../base/probe-results.ts';
import type { StackState } from '../../kit/drills/types.ts';
import { parsePatroniSettings } from '../probes/settings.ts';

/** Used when no member reports its settings. */
const defaults = parsePatroniSettings({}) as PatroniSettings;

/** Returns the settings reported by the leader, or else by any member. The synchronous mode is the observed one. */
export function effectivePatroniSettings({
  snapshot,
  report,
}: StackState): PatroniSettings & { readonly assumed: boolean } {
  const members = snapshot.patroni ?? [];
  const reported = members
    .toSorted((a, b) => Number(b.name === report.patroni?.leader) - Number(a.name === report.patroni?.leader))
    .map((member) => member.reading.value?.settings ?? null)
    .find((settings) => settings !== null);
  const settings = reported ?? defaults;
  const synchronousMode = report.patroni?.syncMode ?? settings.synchronousMode;
  return { ...settings, synchronousMode, assumed: reported === undefined };
}

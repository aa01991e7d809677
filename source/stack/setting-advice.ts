/** A fix names a setting and the usual way to change it. This adds where the stack really sets it. */

import { sanitizeLine } from '../base/format.ts';
import { type Finding, fixOf } from '../model/finding.ts';
import type { Snapshot } from '../model/snapshot.ts';
import type { SettingPlace } from '../systems/advice/setting-places.ts';
import { systemNames } from '../systems/by-system.ts';
import { systemByName } from '../systems/systems.ts';
import { findContainer } from './causes/place.ts';

/** Tells a setting's name from an ordinary word, such as `port`, `save` or `user`. */
const distinctiveName = /[_-]|^(?:max|append|master|fsync)/;
/** A fix with one of these commands works wherever the server's own value is set, so it needs no adapting. */
const narrowerScope = /\bALTER (?:ROLE|USER|DATABASE|TABLE)\b/i;

/** Extends a fix to say where this stack sets each setting that it names. Pure and idempotent. */
export function locateSettingsInFix(
  fix: string,
  subject: Pick<Finding, 'system' | 'member'>,
  snapshot: Snapshot,
): string {
  if (narrowerScope.test(fix)) return fix;

  const words = new Set(fix.match(/[\w-]+/g));
  // The finding of a client or a proxy may name a setting of any server.
  const places =
    systemByName(subject.system)?.locateSettings?.(snapshot, subject.member) ??
    systemNames.flatMap((system) => systemByName(system)?.locateSettings?.(snapshot, undefined) ?? []);
  const named = places.filter(({ name }) => words.has(name) && distinctiveName.test(name));
  return named.reduce(appendPlace, fix);
}

function appendPlace(fix: string, { name, where, hint }: SettingPlace): string {
  const place = sanitizeLine(where);
  // The fix may already name the place, whatever preposition it uses.
  return fix.includes(place.replace(/^\w+ /, '')) ? fix : `${fix}\nChange ${name} ${place}. ${hint}`;
}

/** A probe does not know its member's service, so its error has a placeholder in the setting that it names. */
export function withServiceName(finding: Finding, snapshot: Snapshot): Finding {
  const service = finding.text.includes('services.NAME.') ? findContainer(finding, snapshot)?.service : null;
  if (service == null) return finding;
  return { ...finding, text: finding.text.replace('services.NAME.', () => `services.${sanitizeLine(service)}.`) };
}

export function withLocatedSettings(finding: Finding, snapshot: Snapshot): Finding {
  if (finding.level === 'ok' || finding.cause !== undefined) return finding;
  const general = fixOf(finding);
  const fix = locateSettingsInFix(general, finding, snapshot);
  return fix === general ? finding : { ...finding, fix };
}

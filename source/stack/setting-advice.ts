/** A fix names a setting and the usual way to change it. This adapts the fix to where the stack really sets it. */

import { sanitizeLine } from '../base/format.ts';
import { type Finding, fixOf } from '../model/finding.ts';
import type { Snapshot } from '../model/snapshot.ts';
import { fillPlaceholders, type SettingPlace } from '../systems/advice/setting-places.ts';
import { systemNames } from '../systems/by-system.ts';
import { systemByName } from '../systems/systems.ts';

/** Tells a setting's name from an ordinary word, such as `port`, `save` or `user`. */
const distinctiveName = /[_-]|^(?:max|append|master|fsync)/;
/** A fix with one of these commands works wherever the server's own value is set, so it needs no adapting. */
const narrowerScope = /\bALTER (?:ROLE|USER|DATABASE|TABLE)\b/i;

/** Rewrites a fix to say where this stack sets each setting that it names. Pure and idempotent. */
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
  return fillPlaceholders(named.reduce(applyPlace, fix), subject.member, snapshot);
}

/**
 * Adapts a fix to one setting. A command that would have no effect, such as ALTER SYSTEM for a setting on the command
 * line, is replaced with an instruction in words. If the fix has no such command, a sentence is appended.
 */
function applyPlace(fix: string, place: SettingPlace): string {
  const { name, hint, overriddenCommand } = place;
  const where = sanitizeLine(place.where);
  // The fix already names the place, whatever preposition it uses.
  if (fix.includes(where.replace(/^\w+ /, ''))) return fix;

  function replaceCommand(command: string, setting: string, value: string | undefined, offset: number): string {
    if (setting !== name) return command;
    const beginsSentence = offset === 0 || /\n$|\. $/.test(fix.slice(offset - 2, offset));
    const verb = beginsSentence ? 'Set' : 'set';
    return `${verb} ${name} to ${value ?? 'its default'} ${where}`;
  }

  const replaced = overriddenCommand === undefined ? fix : fix.replace(overriddenCommand, replaceCommand);
  return replaced === fix ? `${fix}\nChange ${name} ${where}. ${hint}` : `${replaced.replace(/\.$/, '')}. ${hint}`;
}

export function withLocatedSettings(finding: Finding, snapshot: Snapshot): Finding {
  if (finding.level === 'ok' || finding.cause !== undefined) return finding;
  const general = fixOf(finding);
  const fix = locateSettingsInFix(general, finding, snapshot);
  return fix === general ? finding : { ...finding, fix };
}

/**
 * Patroni writes `bootstrap.dcs` to the DCS when it creates the cluster, and ignores later edits (manual, "YAML
 * Configuration Settings"). This finds the settings in that section which the running cluster does not have.
 */

import { recordOrEmpty, type UnknownRecord } from '../../../base/fields.ts';
import { formatList, sanitizeLine } from '../../../base/format.ts';
import { joinShellWords, quoteForShell, shell } from '../../../base/quoting.ts';
import type { Finding } from '../../../model/finding.ts';
import { createReason } from '../../../model/member-reasons.ts';
import { placeOperand } from '../../advice/risky-fixes/patroni.ts';
import type { MemberConfig } from '../../find/discovery-types.ts';
import { readCitusGroup } from '../discovery.ts';
import { listLocalSettings } from '../setting-places.ts';

export type BootstrapFacts = {
  readonly member: string;
  readonly scope: string;
  readonly config: MemberConfig;
  /** The body of GET /config. */
  readonly dynamic: UnknownRecord;
};

type Setting = {
  readonly name: string;
  /** How edit-config names it: `--pg work_mem` or `--set ttl`. */
  readonly option: '--pg' | '--set';
  readonly key: string;
  readonly value: string;
};
/** `running` is null if the cluster lacks the setting. */
type IgnoredSetting = Setting & { readonly running: string | null };

const code = 'patroni.bootstrap-ignored';
const whyIgnored = 'Patroni reads that section only once';
/** The note names at most this many settings, and counts the rest. */
const maxNames = 5;

/**
 * Returns one note that lists the settings which the cluster lacks, and one explanation for each ignored setting. An
 * explanation is shown only if an error names its setting (see `withIgnoredSettings`). The note omits settings that
 * merely differ, because those were usually changed on purpose with edit-config.
 */
export function findIgnoredBootstrapSettings(facts: BootstrapFacts): readonly Finding[] {
  const ignored = listIgnoredSettings(facts);
  const explanations = ignored.map((setting) => toExplanation(setting, facts));
  const missing = ignored.filter(({ running }) => running === null);
  return missing.length === 0 ? explanations : [toNote(missing, facts), ...explanations];
}

function listIgnoredSettings({ config, dynamic }: BootstrapFacts): readonly IgnoredSetting[] {
  // GET /config returns nothing if Patroni cannot reach the DCS.
  if (Object.keys(dynamic).length === 0) return [];

  const runningValues = new Map(listSettings(dynamic).map(({ key, value }) => [key, value]));
  const localNames = listLocalSettings(config).names;
  const ignored: IgnoredSetting[] = [];
  for (const setting of listSettings(recordOrEmpty(recordOrEmpty(config.file?.bootstrap).dcs))) {
    const running = runningValues.get(setting.key) ?? null;
    const value = running === null ? setting.value : chooseValue(setting, running);
    // A setting in the member's local configuration overrides the cluster's, so such a setting is not reported.
    if (value !== null && !localNames.includes(setting.name)) ignored.push({ ...setting, value, running });
  }
  return ignored;
}

/** Lists the scalar settings. Omits `pause`, lists, and sections such as `standby_cluster`, which users remove on purpose. */
function listSettings(section: UnknownRecord): readonly Setting[] {
  const listScalars = (record: UnknownRecord, option: Setting['option'], prefix: string): readonly Setting[] =>
    Object.entries(record)
      .filter(([name, value]) => typeof value !== 'object' && name !== 'pause')
      .map(([name, value]) => ({ name, option, key: `${prefix}${name}`, value: String(value) }));

  const postgresql = recordOrEmpty(section.postgresql);
  return [
    ...listScalars(section, '--set', ''),
    ...listScalars(postgresql, '--set', 'postgresql.'),
    ...listScalars(recordOrEmpty(postgresql.parameters), '--pg', ''),
  ];
}

/** Returns the value to recommend instead of `running`; null if they are equal or the change could undo an edit-config. */
function chooseValue({ name, value }: Setting, running: string): string | null {
  // For a list such as shared_preload_libraries, recommend both lists together, so that no running library is dropped.
  if (name.endsWith('_libraries')) {
    const split = (list: string): readonly string[] => list.split(/[\s,]+/).filter(Boolean);
    const all = new Set([...split(running), ...split(value)]);
    return split(value).every((library) => split(running).includes(library)) ? null : [...all].join();
  }

  // Split each value into a number and a unit, as in `128MB`.
  const [, amount, unit] = /^([\d.]+) ?(\w*)$/.exec(value) ?? [];
  const [, runningAmount, runningUnit] = /^(-?[\d.]+) ?(\w*)$/.exec(running) ?? [];
  if (runningAmount === undefined) return normalizeBoolean(value) === normalizeBoolean(running) ? null : value;
  // Recommend only a higher limit, because errors come from limits that are too low. 0 and -1 usually mean unlimited.
  const isHigher = unit === runningUnit && Number(runningAmount) > 0 && Number(amount) > Number(runningAmount);
  return isHigher ? value : null;
}

const normalizeBoolean = (value: string): string =>
  value
    .toLowerCase()
    .replace(/^true$/, 'on')
    .replace(/^false$/, 'off');

/** Whether the value is safe to print. A command or a connection string may hold a password. */
const isPublic = ({ name, value }: Setting): boolean =>
  /^[\w.,+ -]{1,200}$/.test(value) && !/pass|secret|key|token|command|conninfo/i.test(name);

function toNote(settings: readonly IgnoredSetting[], facts: BootstrapFacts): Finding {
  const names = settings.map(({ name }) => name);
  const listed = names.length > maxNames ? [...names.slice(0, maxNames), `${names.length - maxNames} more`] : names;
  const text = `bootstrap.dcs sets ${formatList(listed)}, but the running cluster does not: ${whyIgnored}`;
  const fix = adviseOnSettings(settings, facts).map(sanitizeLine).join('\n');
  return createReason(code, 'ok', facts.member, sanitizeLine(text), fix);
}

/** Explains one ignored setting. The text must differ from the note's, because findings with the same text are merged. */
function toExplanation(setting: IgnoredSetting, facts: BootstrapFacts): Finding {
  const state = setting.running === null ? 'lacks it' : 'has another value';
  const text = sanitizeLine(`${setting.name} is set in bootstrap.dcs, but the running cluster ${state}: ${whyIgnored}`);
  return { ...toNote([setting], facts), text, setting: setting.name };
}

function adviseOnSettings(settings: readonly Setting[], { member, scope, config }: BootstrapFacts): readonly string[] {
  const { source } = listLocalSettings(config);
  const patronictl = source?.startsWith('/') ? shell`patronictl -c ${source}` : 'patronictl';
  // Without options, edit-config opens an editor.
  const options = settings.every(isPublic)
    ? settings.map(({ option, key, value }) => ` ${option} ${quoteForShell(`${key}=${value}`)}`)
    : [];
  // With Citus, edit-config defaults to the member's group, but restart defaults to all groups.
  const group = readCitusGroup(config);
  const groupOption = group === null ? [] : ['--group', group];
  return [
    `An edit of bootstrap.dcs has no effect, so change the running cluster, and restart the members once \`patronictl list\` shows that as pending. On ${member}, run:`,
    `${patronictl} edit-config${options.join('')}`,
    `${patronictl} restart ${joinShellWords(placeOperand(scope, [...groupOption, '--pending']))}`,
  ];
}

import { StackError } from '../../../base/errors.ts';
import { isUnknownRecord, type UnknownRecord } from '../../../base/fields.ts';
import { formatDuration } from '../../../base/format.ts';
import type { DiffLine } from '../../contract/actions/types.ts';

/** A change to Patroni's dynamic configuration in etcd. A null value removes the setting, so that its default applies. */
export type SettingChange = { readonly path: readonly string[]; readonly value: string | number | boolean | null };

/** Patroni's own settings (patroni docs/dynamic_configuration.rst). Any other name is a PostgreSQL parameter. */
const patroniSettingNames: ReadonlySet<string> = new Set([
  'loop_wait',
  'ttl',
  'retry_timeout',
  'maximum_lag_on_failover',
  'maximum_lag_on_syncnode',
  'check_timeline',
  'max_timelines_history',
  'primary_start_timeout',
  'primary_stop_timeout',
  'master_start_timeout',
  'master_stop_timeout',
  'synchronous_mode',
  'synchronous_mode_strict',
  'synchronous_node_count',
  'failsafe_mode',
  'member_slots_ttl',
]);

/** Parameters that Patroni ignores in the dynamic configuration or sets itself (postgresql_configuration.rst). */
const managedParameters: ReadonlySet<string> = new Set([
  'listen_addresses',
  'port',
  'cluster_name',
  'hot_standby',
  'data_directory',
  'primary_conninfo',
  'primary_slot_name',
  'synchronous_standby_names',
  'recovery_target_timeline',
  'external_pid_file',
]);

/** Parses input such as `name = value`, `postgresql.use_slots = off` or `name =`. @throws StackError `usage` */
export function parseSettingChange(text: string): SettingChange {
  const match = /^\s*([A-Za-z_][\w.]*)\s*=\s*(.*?)\s*$/.exec(text);
  if (match === null) throw new StackError('usage.invalid-setting', 'expected NAME = VALUE (omit VALUE to unset)');

  const [, name = '', rawValue = ''] = match;
  if (name === 'pause')
    throw new StackError('usage.pause-setting', 'use "Maintenance on" or "Maintenance off" instead');

  const path = toConfigPath(name);
  const isPatroniSetting = path[0] !== 'postgresql' || path[1] !== 'parameters';
  const key = path.at(-1) ?? '';
  if (!isPatroniSetting && managedParameters.has(key))
    throw new StackError('usage.managed-setting', `cannot set ${key}: Patroni manages it`);
  return { path, value: readValue(rawValue, isPatroniSetting) };
}

/** Returns the keys that lead to a setting in the dynamic configuration: `work_mem` is below `postgresql.parameters`. */
function toConfigPath(name: string): readonly string[] {
  const parameter = /^postgresql\.parameters\.(.+)$/.exec(name)?.[1];
  if (parameter !== undefined) return ['postgresql', 'parameters', parameter];
  if (patroniSettingNames.has(name)) return [name];
  if (/^(postgresql|standby_cluster|slots)\./.test(name)) return name.split('.');
  return ['postgresql', 'parameters', name]; // extension parameters also contain dots
}

/** Converts `on` and `off` to booleans only for Patroni's own settings; PostgreSQL expects them as strings. */
function readValue(text: string, isPatroniSetting: boolean): SettingChange['value'] {
  if (text === '') return null;

  const quoted = /^"(.*)"$|^'(.*)'$/.exec(text);
  if (quoted !== null) return quoted[1] ?? quoted[2] ?? '';
  if (/^-?\d+(\.\d+)?$/.test(text)) return Number(text);
  if (/^(true|false)$/i.test(text)) return text.toLowerCase() === 'true';
  if (isPatroniSetting && /^(on|off|yes|no)$/i.test(text)) return /^(on|yes)$/i.test(text);
  return text;
}

/** Returns the name of the PostgreSQL parameter, or null for a Patroni setting. */
export const postgresParameterNameOf = ({ path }: SettingChange): string | null =>
  path[0] === 'postgresql' && path[1] === 'parameters' ? (path[2] ?? null) : null;

/** Builds the body of PATCH /config: the path `a.b` gives `{ a: { b: value } }`. Null removes a key (patroni docs/rest_api.rst). */
export const toConfigPatch = ({ path, value }: SettingChange): object =>
  path.reduceRight<unknown>((inner, key) => ({ [key]: inner }), value) as object;

/** Redacts a value before it is stored. Free text may contain a secret; numbers, sizes and on/off are left as they are. */
export const redactSettingValue = <Value>(value: Value): Value | '…' =>
  typeof value !== 'string' || /^(-?[\d.]+ ?[A-Za-z]{0,3}|on|off)$/.test(value) ? value : '…';

export function currentSettingValue(config: UnknownRecord, { path }: SettingChange): unknown {
  let value: unknown = config;
  for (const key of path) value = isUnknownRecord(value) ? value[key] : undefined;
  return value;
}

/** Returns a diff of the changed setting under its parent keys, or an empty array if nothing changes. */
export function buildSettingDiff(config: UnknownRecord, setting: SettingChange): readonly DiffLine[] {
  const { path, value } = setting;
  const before = currentSettingValue(config, setting);
  if (JSON.stringify(before ?? null) === JSON.stringify(value)) return [];

  const parents = path.slice(0, -1);
  const indent = (depth: number): string => '  '.repeat(depth);
  const lines = parents.map((key, depth): DiffLine => ({ sign: ' ', text: `${indent(depth)}${key}:` }));

  const label = `${indent(parents.length)}${path.at(-1)}: `;
  if (before != null) lines.push({ sign: '-', text: `${label}${formatValue(before)}` });
  if (value !== null) lines.push({ sign: '+', text: `${label}${formatValue(value)}` });
  return lines;
}

/** Matches text that needs no quotes in the diff, such as `replica` or `/bin/true now`. */
const plainWords = /^[\w./-]+( [\w./-]+)*$/;

function formatValue(value: unknown): string {
  const needsNoQuotes = typeof value === 'string' && plainWords.test(value) && Number.isNaN(Number(value));
  return needsNoQuotes ? value : JSON.stringify(value);
}

/** Patroni's defaults, in seconds (dynamic_configuration.rst). */
const defaultTimings = { ttl: 30, loop_wait: 10, retry_timeout: 10 } as const;
const minTimings = { ttl: 20, loop_wait: 1, retry_timeout: 3 } as const;

/** Returns warnings about the resulting timings. The leader's lease (ttl) must outlast one HA cycle and two retries. */
export function timingWarnings(config: UnknownRecord, setting: SettingChange): readonly string[] {
  const [key] = setting.path;
  if (setting.path.length !== 1 || key === undefined || !(key in defaultTimings)) return [];

  /** Returns a timing in seconds, as it will be after the change. */
  const timing = (name: keyof typeof defaultTimings): number => {
    const value = name === key ? setting.value : config[name];
    return typeof value === 'number' ? value : defaultTimings[name];
  };

  const warnings: string[] = [];
  const neededSeconds = timing('loop_wait') + 2 * timing('retry_timeout');
  if (neededSeconds > timing('ttl')) {
    const needed = formatDuration(neededSeconds * 1_000);
    const ttl = formatDuration(timing('ttl') * 1_000);
    warnings.push(
      `loop_wait + 2 × retry_timeout is ${needed}, more than ttl (${ttl}): one slow etcd request can demote the leader.`,
    );
  }

  const name = key as keyof typeof defaultTimings;
  if (timing(name) < minTimings[name])
    warnings.push(`The minimum for ${name} is ${minTimings[name]}, so Patroni will use that instead.`);
  return warnings;
}

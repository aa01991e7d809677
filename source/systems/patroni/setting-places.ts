/**
 * Tells the user where to change a setting. A member's local configuration overrides the cluster-wide dynamic one,
 * which `patronictl edit-config` changes (manual, "Patroni configuration").
 */

import { recordOrEmpty } from '../../base/fields.ts';
import { formatList, sanitizeLine } from '../../base/format.ts';
import { shell } from '../../base/quoting.ts';
import type { LocalSettings } from '../../base/topology.ts';
import type { Snapshot } from '../../model/snapshot.ts';
import type { SettingPlace } from '../advice/setting-places.ts';
import type { MemberConfig } from '../find/discovery-types.ts';

/** Parameters that can be set only in the dynamic configuration (postgresql/config.py, CMDLINE_OPTIONS). */
const dynamicOnly = `max_connections max_locks_per_transaction max_worker_processes max_prepared_transactions wal_level
  track_commit_timestamp max_wal_senders max_replication_slots wal_keep_segments wal_keep_size wal_log_hints`.split(
  /\s+/,
);
/** The keys of the `postgresql` section, besides its `parameters`, that a local configuration may override. */
const sectionKeys = ['pg_hba', 'use_pg_rewind', 'use_slots'];

/** Returns the names of the settings that a member's local configuration sets, and the file or variable that holds it. */
export function listLocalSettings({ args, env, file }: MemberConfig): LocalSettings {
  const section = recordOrEmpty(file?.postgresql);
  const parameters = Object.keys(recordOrEmpty(section.parameters)).filter((name) => !dynamicOnly.includes(name));
  const path = [...args, env.PATRONI_CONFIG_FILE].findLast((arg) => arg?.startsWith('/'));
  const variable = ['SPILO_CONFIGURATION', 'PATRONI_CONFIGURATION'].find((name) => env[name]);
  return {
    source: path ?? variable ?? "Patroni's YAML file",
    names: [...sectionKeys.filter((key) => section[key] != null), ...parameters],
  };
}

type Members = NonNullable<Snapshot['patroni']>;

/** Lists where each setting must be changed. Considers all members of `member`'s cluster, because any may become the leader. */
export function locatePatroniSettings({ patroni }: Snapshot, member: string | undefined): readonly SettingPlace[] {
  const named = patroni?.find(({ name }) => name === member);
  const members = (patroni ?? []).filter(({ cluster }) => named === undefined || cluster === named.cluster);
  if (members.length === 0) return [];

  const localNames = new Set(members.flatMap(({ localSettings }) => localSettings?.names ?? []));
  const hint = 'Patroni overrides any other value.';
  return [
    ...[...localNames].map((name) => locateLocalSetting(name, members)),
    ...(localNames.has('pg_hba') ? [] : [locateHbaRules(members)]),
    ...dynamicOnly.map((name) => ({ name, where: 'with patronictl edit-config', hint })),
  ];
}

/** Returns the name by which patronictl knows the members' cluster, or a placeholder unless there is exactly one. */
export function scopeOf(members: readonly Pick<Members[number], 'reading'>[]): string {
  const [scope = 'CLUSTER', ...others] = new Set(members.flatMap(({ reading }) => reading.value?.scope || []));
  return others.length === 0 ? scope : 'CLUSTER';
}

/** Returns the fix for a setting that a local configuration sets, so that edit-config would have no effect. */
export function adviseIfLocal(name: string, value: string, snapshot: Snapshot, member?: string): string | undefined {
  const place = locatePatroniSettings(snapshot, member).find((candidate) => candidate.name === name);
  return place && sanitizeLine(`Set ${name} to ${value} ${place.where}. ${place.hint}`);
}

function locateLocalSetting(name: string, members: Members): SettingPlace {
  const owners = members.filter(({ localSettings }) => localSettings?.names.includes(name));
  const files = [...Map.groupBy(owners, ({ localSettings }) => localSettings?.source)].map(
    ([source, group]) => `${source} on ${formatList(group.map((owner) => owner.name))}`,
  );
  const hint = `Apply it with ${shell`patronictl reload ${scopeOf(members)}`}. If a script writes that file, change the script too.`;
  return { name, where: `in ${formatList(files)}`, hint };
}

/** Says where to edit the access rules. Patroni's list overwrites pg_hba.conf (postgresql/config.py, replace_pg_hba). */
function locateHbaRules(members: Members): SettingPlace {
  const name = 'pg_hba';
  const hint = "If a member's YAML file has postgresql.pg_hba, that list applies instead.";
  const settings = members.map(({ reading }) => reading.value?.settings).find((read) => read != null);
  if (settings?.hasHbaRules) return { name, where: 'with patronictl edit-config', hint };
  const unless = settings == null ? ', unless patronictl show-config lists it' : '';
  return { name, where: `in the pg_hba.conf of each member${unless}`, hint };
}

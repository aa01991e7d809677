/** Makes a general fix specific to the stack: it says where a setting must be changed, and fills in names. */
import { formatList } from '../../base/format.ts';
import type { Member } from '../../base/topology.ts';
import { findUpCommand } from '../../model/presence.ts';
import type { Snapshot } from '../../model/snapshot.ts';

/** Where a setting must be changed for the change to take effect and to last. */
export type SettingPlace = {
  readonly name: string;
  /** Follows the setting's name: `in the command of db`. */
  readonly where: string;
  /** A sentence about what else the change needs. */
  readonly hint: string;
  /** Matches commands that have no effect, because this place overrides them. Captures the setting's name and value. */
  readonly overriddenCommand?: RegExp;
};

type Configured = Pick<Member, 'name' | 'localSettings'>;

/** Lists the settings on the command line of the named member, or of all members if none is named. */
export function locateCommandLineSettings(
  members: readonly Configured[],
  member: string | undefined,
  advice: Pick<SettingPlace, 'hint' | 'overriddenCommand'>,
): readonly SettingPlace[] {
  const selected = members.filter(({ name }) => name === (member ?? name));
  const names = new Set(selected.flatMap(({ localSettings }) => localSettings?.names ?? []));
  return [...names].map((name) => {
    const owners = selected.filter(({ localSettings }) => localSettings?.names.includes(name));
    return { name, where: `in the command of ${formatList(owners.map((owner) => owner.name))}`, ...advice };
  });
}

/** Fills in a fix's placeholders, such as CLUSTER in `patronictl reload CLUSTER`, where only one value is possible. */
export function fillPlaceholders(fix: string, member: string | undefined, snapshot: Snapshot): string {
  const { patroni, sentinel } = snapshot;
  const scopes = narrowTo(member, patroni).map(({ reading }) => reading.value?.scope);
  const masters = narrowTo(member, sentinel).flatMap(({ reading }) => reading.value?.masters ?? []);
  const masterNames = masters.map(({ name }) => name);
  const replicas = narrowTo(member, patroni).filter(({ reading }) => reading.value?.role === 'replica');
  const replicaNames = replicas.map(({ reading }) => reading.value?.name);
  return fix
    .replace(/paws-top up(?: \.)?$/gm, (general) => findUpCommand(snapshot) ?? general)
    .replace(/(?<=paws-top logs )(?:SERVICE|MEMBER)\b/g, (placeholder) => findOnlyValue([member]) ?? placeholder)
    .replace(/(?<=patronictl reload CLUSTER )MEMBER\b/g, (placeholder) => findOnlyValue(replicaNames) ?? placeholder)
    .replace(/(?<=patronictl \w+ )CLUSTER\b/g, (placeholder) => findOnlyValue(scopes) ?? placeholder)
    .replace(/(?<=SENTINEL [A-Z]+ )NAME\b/g, (placeholder) => findOnlyValue(masterNames) ?? placeholder);
}

/** Returns the member with this name, or else all of them. */
function narrowTo<Member extends { readonly name: string }>(
  name: string | undefined,
  members: readonly Member[] | null | undefined,
): readonly Member[] {
  const named = members?.find((member) => member.name === name);
  return named === undefined ? (members ?? []) : [named];
}

/** Returns the only distinct value; null if it would need quotes, which differ between a shell and redis-cli. */
function findOnlyValue(values: readonly (string | undefined)[]): string | null {
  const [value, ...others] = new Set(values.filter(Boolean));
  return value !== undefined && others.length === 0 && /^\w[\w.-]*$/.test(value) ? value : null;
}

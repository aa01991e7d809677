/** Makes a general fix specific to the stack: it says where a setting must be changed. */
import { formatList } from '../../base/format.ts';
import type { Member } from '../../base/topology.ts';

/** Where a setting must be changed for the change to take effect and to last. */
export type SettingPlace = {
  readonly name: string;
  /** Follows the setting's name: `in the command of db`. */
  readonly where: string;
  /** A sentence about what else the change needs. */
  readonly hint: string;
};

type Configured = Pick<Member, 'name' | 'localSettings'>;

/** Lists the settings on the command line of the named member, or of all members if none is named. */
export function locateCommandLineSettings(
  members: readonly Configured[],
  member: string | undefined,
  hint: string,
): readonly SettingPlace[] {
  const selected = members.filter(({ name }) => name === (member ?? name));
  const names = new Set(selected.flatMap(({ localSettings }) => localSettings?.names ?? []));
  return [...names].map((name) => {
    const owners = selected.filter(({ localSettings }) => localSettings?.names.includes(name));
    return { name, where: `in the command of ${formatList(owners.map((owner) => owner.name))}`, hint };
  });
}

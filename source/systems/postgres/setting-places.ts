import type { Member } from '../../base/topology.ts';
import type { Snapshot } from '../../model/snapshot.ts';
import { locateCommandLineSettings, type SettingPlace } from '../advice/setting-places.ts';

const hint = 'A new command needs a new container, so first make sure that the data is on a volume.';

export const locatePostgresSettings = ({ postgres }: Snapshot, member: string | undefined): readonly SettingPlace[] =>
  locateCommandLineSettings(postgres ?? [], member, hint);

/** The command line overrides postgresql.conf and ALTER SYSTEM (manual, "Parameter Interaction via the Shell"). */
export const isOnCommandLine = (name: string, { localSettings }: Pick<Member, 'localSettings'>): boolean =>
  localSettings?.names.includes(name) === true;

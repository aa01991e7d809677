import type { ContainerDetails } from '../../platform/container.ts';
import type { Platform } from '../../platform/platform.ts';
import type { DataRules } from '../contract/data-rules.ts';
import { extractCommands } from '../find/command.ts';
import { parseYamlConfig, readMemberConfig, stringAtPath } from '../find/config.ts';
import { mayOverrideDirectory } from '../find/start-script.ts';
import { loadPostgresData, loadUnloggedTables } from '../postgres/index.ts';
import { dataFolderNames, includedDirectory } from './data-folders.ts';
import { patroniDiscovery } from './discovery.ts';
import type { PatroniReport } from './types.ts';

export async function readPatroniDataDirectory(platform: Platform, details: ContainerDetails): Promise<string | null> {
  // Its start script names the configuration file, which a stopped container's command therefore does not show.
  if (details.origin.isShipped) return includedDirectory;
  const { env, file } = await readMemberConfig(platform, details, patroniDiscovery);
  return env.PATRONI_POSTGRESQL_DATA_DIR ?? stringAtPath(file, 'postgresql', 'data_dir') ?? env.PGDATA ?? null;
}

/** Locates a member's data. If it is deleted, Patroni gives up the lead and clones the leader (patroni/ha.py, _run_cycle). */
export const patroniDataRules: DataRules<PatroniReport> = {
  async locate(member) {
    const { locatePostgresData } = await loadPostgresData();
    return locatePostgresData(member, () => readPatroniDataDirectory(member.platform, member.details));
  },
  storedFiles: { markers: ['PG_VERSION'], folders: dataFolderNames },
  findDeclaredDirectory: ({ env }) => env.PATRONI_POSTGRESQL_DATA_DIR ?? env.PGDATA ?? null,
  /** Reads the data directory from the YAML file on the command line; null if there is none, or a variable overrides it. */
  async readSetup({ argv, env }, read) {
    const commands = extractCommands(argv, env);
    const source = commands.at(-1)?.args.find((arg) => /\.ya?ml$/.test(arg));
    if (source === undefined || env.PATRONI_POSTGRESQL_DATA_DIR) return null;

    const directory = stringAtPath(await parseYamlConfig(await read(source)), 'postgresql', 'data_dir');
    return {
      directory,
      source,
      isCertain: directory !== null && !(await mayOverrideDirectory('patroni', { argv, env }, read)),
    };
  },
  loadStartOrder: async (findStoredData) => (await import('./start-order/order.ts')).createPatroniOrder(findStoredData),
  describeCrashLoss: async (access) => (await loadUnloggedTables()).describeUnloggedTables(access),
  checkpoint: async (access) => (await loadPostgresData()).checkpoint(access),
  // Patroni refills an empty data directory from the leader, except in maintenance mode.
  refills: ({ paused }) => (paused ? 'no' : 'yes'),
  async checkCopy(replica, leader) {
    const { checkCopy } = await import('./copy-check.ts');
    const directory = replica.details && (await readPatroniDataDirectory(replica.platform, replica.details));
    return checkCopy(replica, leader, directory);
  },
  emptyLeaderStepsDown: true,
};

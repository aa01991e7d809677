/** Tells the guard where an etcd member keeps its data, and what the cluster needs in order to survive its loss. */
import type { DataRules } from '../contract/data-rules.ts';
import { extractCommands, optionValue } from '../find/command.ts';
import { readMemberConfig } from '../find/config.ts';
import { mayOverrideDirectory } from '../find/start-script.ts';
import { configFileOf, etcdDataDirectories, etcdDiscovery, etcdSetting, findDataDirectory } from './discovery.ts';
import type { EtcdReport } from './types.ts';

export const etcdDataRules: DataRules<EtcdReport> = {
  async locate({ platform, details }) {
    const config = await readMemberConfig(platform, details, etcdDiscovery);
    // A script that starts the server may set a directory that is not visible here, as Bitnami's does.
    const isStartedDirectly = extractCommands(details.argv, details.env)[0]?.program === 'etcd';
    const isKnown = isStartedDirectly || etcdSetting(config, 'data-dir') !== null;
    return { directories: isKnown ? etcdDataDirectories(config) : null };
  },
  storedFiles: { markers: ['member'], folders: ['data', 'etcd', 'default.etcd'] },
  findDeclaredDirectory: ({ argv, env }) => optionValue(argv, 'data-dir') ?? env.ETCD_DATA_DIR ?? null,
  async readSetup({ argv, env }, read) {
    const commands = extractCommands(argv, env);
    const given = { args: commands.flatMap(({ args }) => args), env };
    const source = configFileOf(given);
    if (source === null) return null;

    const file = await etcdDiscovery.readConfigFile(given, read);
    const directory = file && findDataDirectory({ ...given, file });
    return {
      directory,
      source,
      isCertain: file !== null && !(await mayOverrideDirectory('etcd', { argv, env }, read)),
    };
  },
  writesAtStart: true,
  loadStartOrder: async () => (await import('./start-order.ts')).orderEtcdStart,
  findStoredData: async (member) => (await import('./stored-data.ts')).findEtcdData(member),
  // An empty member cannot copy the data by itself: it must be removed and added again (etcd.io, "Runtime
  // reconfiguration").
  refills: () => 'no',
  quorum: ({ members, quorum }) => ({
    voters: members.filter(({ learner }) => !learner).map(({ name }) => name),
    needed: quorum.needed,
  }),
};

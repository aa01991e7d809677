/** Finds out whether an etcd member will start with its data. */
import { posix } from 'node:path';
import type { StoredMember } from '../contract/actions/start-order.ts';
import type { FindStoredData } from '../contract/data-rules.ts';
import { extractCommands } from '../find/command.ts';
import type { MemberConfig } from '../find/discovery-types.ts';
import { searchDataDirectory } from '../find/stored-directory.ts';
import { configFileOf, etcdDiscovery, etcdSetting, findDataDirectory } from './discovery.ts';

/** The default of ETCD_DATA_DIR in Bitnami's image, which its start script sets (etcd-env.sh). */
const bitnamiDirectory = '/bitnami/etcd/data';

/** `isComplete` is false if a script or an unread file may hold further settings. */
export type StoredConfig = MemberConfig & { readonly isComplete: boolean };

export async function readStoredConfig({ startup, readSettings }: StoredMember): Promise<StoredConfig> {
  const commands = extractCommands(startup.argv, startup.env);
  const isBitnami = startup.argv.some((arg) => arg.startsWith('/opt/bitnami/scripts/etcd/'));
  const env = isBitnami ? { ETCD_DATA_DIR: bitnamiDirectory, ...startup.env } : startup.env;
  const given = { args: commands.flatMap(({ args }) => args), env };
  const file = await etcdDiscovery.readConfigFile(given, readSettings);
  const isComplete = configFileOf(given) === null ? isBitnami || commands[0]?.program === 'etcd' : file !== null;
  return { ...given, file, isComplete };
}

async function findDirectory(member: StoredMember, config: StoredConfig): ReturnType<typeof searchDataDirectory> {
  const path = findDataDirectory(config);
  if (config.isComplete || etcdSetting(config, 'data-dir')) return { path };
  return searchDataDirectory(member, { likely: [path], names: ['data', 'etcd', path], marker: 'member' });
}

/**
 * Only the write-ahead log makes a member (server/etcdserver/bootstrap.go, wal.Exist). A start that fails without one
 * still leaves member/snap/db behind.
 */
async function readStoredData(member: StoredMember): ReturnType<FindStoredData> {
  if (member.state !== 'stopped') return 'found';
  const config = await readStoredConfig(member);
  const directory = await findDirectory(member, config);
  if (typeof directory === 'string') return directory;

  const path = etcdSetting(config, 'wal-dir') || posix.join(directory.path, 'member/wal');
  const [log] = await member.readFiles([posix.resolve(member.startup.workingDirectory || '/', path)]);
  return log?.isEmpty === false ? 'found' : 'empty';
}

/** Two systems ask about each member, and a read may need a temporary container. */
const answers = new WeakMap<StoredMember, ReturnType<FindStoredData>>();

export const findEtcdData: FindStoredData = (member) => {
  const answer = answers.get(member) ?? readStoredData(member);
  answers.set(member, answer);
  return answer;
};

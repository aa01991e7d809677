/** Checks whether Patroni could copy a replica from the leader (patroni/postgresql/bootstrap.py, create_replica). */
import { fallbackOnStackError } from '../../base/errors.ts';
import { arrayOrEmpty, recordOrEmpty, stringOrEmpty, type UnknownRecord } from '../../base/fields.ts';
import type { MemberAccess } from '../../model/access.ts';
import type { ExaminedMember } from '../clients/connection.ts';
import { listPrograms, readCurrentConfig } from '../clients/read-prerequisites.ts';
import type { CopyCheck } from '../contract/data-rules.ts';
import { stringAtPath, stringsAtPath } from '../find/config.ts';
import type { MemberConfig } from '../find/discovery-types.ts';
import { loadBaseBackupCheck } from '../postgres/index.ts';
import { fetchPatroniJson } from './actions/rest.ts';
import { patroniDiscovery } from './discovery.ts';

/** `directory` is the replica's data directory, if known. @throws StackError */
export async function checkCopy(
  replica: ExaminedMember,
  leader: MemberAccess,
  directory: string | null,
): Promise<CopyCheck> {
  const [config, cluster, dynamic] = await Promise.all([
    readCurrentConfig(replica, patroniDiscovery),
    fetchPatroniJson(replica.access, '/cluster'),
    fetchPatroniJson(replica.access, '/config'),
  ]);
  // The member's own `postgresql` settings override those of the dynamic configuration.
  const section = { ...recordOrEmpty(dynamic.postgresql), ...recordOrEmpty(config?.file?.postgresql) };
  const methods = stringsAtPath(section, 'create_replica_methods');
  // Patroni's default method is pg_basebackup. Of any other method, only the existence of its program can be checked.
  if (methods.length > 0 && !methods.includes('basebackup')) {
    const obstacle = await findMissingPrograms(replica, section, methods);
    return obstacle === null
      ? { unknowns: ['create_replica_methods can make the copy, and the disk has room for it'] }
      : { obstacle };
  }

  const { name, aliases } = replica.access.member;
  const members = arrayOrEmpty(cluster.members).map(recordOrEmpty);
  const source = members.find(({ role }) => role === 'leader' || role === 'standby_leader');
  const target = members.find((member) => member.name === name || aliases.includes(String(member.name).toLowerCase()));
  const { checkBaseBackup } = await loadBaseBackupCheck();
  return checkBaseBackup({
    standby: replica,
    directory,
    primary: leader,
    name: stringOrEmpty(target?.name),
    host: stringOrEmpty(target?.host),
    conninfo: { ...readReplicationLogin(config), host: stringOrEmpty(source?.host), port: String(source?.port ?? '') },
    // A second method, or one of these options of pg_basebackup, changes how many WAL senders and slots the copy needs.
    hasDefaultOptions: methods.length <= 1 && !/slot|wal-method/.test(JSON.stringify(section.basebackup ?? '')),
  });
}

function readReplicationLogin(config: MemberConfig | null): Readonly<Record<string, string>> {
  const login: Record<string, string> = {};
  for (const key of ['username', 'password', 'sslmode', 'sslcert', 'sslkey', 'sslpassword', 'sslrootcert']) {
    const value =
      config?.env[`PATRONI_REPLICATION_${key.toUpperCase()}`] ??
      stringAtPath(config?.file ?? null, 'postgresql', 'authentication', 'replication', key);
    if (value !== null) login[key === 'username' ? 'user' : key] = value;
  }
  return login;
}

/** Reports a problem only if no method's program can run, because Patroni tries each method until one succeeds. */
async function findMissingPrograms(
  { platform, details }: ExaminedMember,
  section: UnknownRecord,
  methods: readonly string[],
): Promise<string | null> {
  const paths = methods.map((method) => listPrograms(stringAtPath(section, method, 'command') ?? method)[0]?.path);
  if (details === null || !paths.every((path) => path !== undefined)) return null;

  // The script prints `none` unless one of its arguments is an executable program.
  const script = 'for program; do [ -x "$(command -v "$program")" ] && exit; done; echo none';
  const running = platform.control?.command(details.container.id, ['sh', '-c', script, 'sh', ...paths]);
  const result = await running?.catch(fallbackOnStackError(undefined));
  return result?.output.trim() === 'none' ? `no program of create_replica_methods can run (${paths.join(', ')})` : null;
}

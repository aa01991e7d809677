import { formatList } from '../../../base/format.ts';
import { optionValue } from '../../find/command.ts';
import { readMemberConfig, stringAtPath } from '../../find/config.ts';
import { arrayOrEmpty, numberOrZero, stringOrEmpty } from '../../kit/fields.ts';
import {
  type EntryPoint,
  type FailoverObstacle,
  type Gauge,
  type InspectionContext,
  nearLimitRatio,
  probeTimeoutMs,
  type SystemFindings,
  type SystemInspection,
} from '../../kit/inspection.ts';
import type { ExaminedMember } from '../../system.ts';
import { redisDiscovery } from '../discovery.ts';
import { parseInfoReply, type RedisCommand } from '../probes/client.ts';
import type { RedisSession } from '../probes/session.ts';
import { knownRedisErrors, probeRedisAsClient, raiseMaxClients, withRedisSession } from './client-probe.ts';
import { findDeniedCommand, supportsAclDryrun } from './sentinel-rights.ts';

/** Sentinel promotes a replica with this transaction, which fails as a whole (src/sentinel.c, sentinelSendSlaveOf). */
const promotion: readonly RedisCommand[] = [
  ['multi'],
  ['slaveof', 'no', 'one'],
  ['config', 'rewrite'],
  ['client', 'kill', 'type', 'normal'],
  ['exec'],
];

export const redisInspection: SystemInspection = {
  async inspect(context) {
    const { report, members, unchecked } = context;
    const several = (report.clusters ?? []).filter((cluster) => cluster.system === 'redis');
    const masters = (several.length > 0 ? several : [report.redis]).map((cluster) => cluster?.master);
    const entryPoints = members
      .filter(({ access }) => masters.includes(access.member.name))
      .map(
        ({ access }): EntryPoint => ({
          ...{ member: access.member.name, name: 'direct', login: access.credentials.username, purpose: 'writes' },
          probe: () => probeRedisAsClient(access, 'writes'),
        }),
      );
    const found = await Promise.all(
      members.map((member) =>
        unchecked.attempt(
          `the limits of ${member.access.member.name}`,
          () => inspectServer(member, context),
          probeTimeoutMs,
        ),
      ),
    );
    return {
      entryPoints,
      gauges: found.flatMap((each) => each?.gauges ?? []),
      obstacles: found.flatMap((each) => each?.obstacles ?? []),
    };
  },
  async dataDirectory(engine, details) {
    const { args, file } = await readMemberConfig(engine, details, redisDiscovery);
    return optionValue(args, 'dir') ?? stringAtPath(file, 'dir');
  },
  inventory(snapshot, leader) {
    const { status, value } = snapshot.redis?.find(({ name }) => name === leader)?.reading ?? {};
    if (status !== 'ok' || value == null || value.loading || value.role !== 'master') return null;
    return { instance: value.runId, counts: { keys: value.keys } };
  },
  knownErrors: knownRedisErrors,
  log: {
    noise: /CONFIG REWRITE executed|WARNING Memory overcommit|Transparent Huge Pages/,
    machinery: /MASTER|PRIMARY|SYNC|replica|AOF|RDB|saving|fork/,
  },
};

const inspectServer = ({ access }: ExaminedMember, context: InspectionContext): Promise<SystemFindings> =>
  withRedisSession(access, async (session) => {
    const member = access.member.name;
    const info = parseInfoReply(stringOrEmpty((await session.send(['info']))[0]));
    const isCandidate = info.get('role') === 'slave' && info.get('slave_priority') !== '0';
    const check = () => findPromotionObstacle(session, info, context);
    const obstacle =
      isCandidate && context.snapshot.sentinel?.length
        ? await context.unchecked.attempt(`whether ${member} can be promoted`, check)
        : null;
    return { gauges: gaugesOf(member, info), obstacles: obstacle === null ? [] : [{ member, ...obstacle }] };
  });

function gaugesOf(member: string, info: ReadonlyMap<string, string>): readonly Gauge[] {
  const number = (name: string): number => numberOrZero(info.get(name));
  const [maxClients, maxMemory] = [number('maxclients'), number('maxmemory')];
  const clients: Gauge = {
    ...{ member, name: 'client connections (maxclients)', unit: 'count' },
    ...{ used: number('connected_clients'), limit: maxClients || null },
    alarm: { from: nearLimitRatio * maxClients, consequence: 'has reached maxclients', fix: raiseMaxClients },
  };
  const used = number('used_memory') - number('mem_not_counted_for_evict');
  // A cache that evicts is meant to be full, a replica ignores the limit, and polling reports a master above it.
  const willReject = info.get('maxmemory_policy') === 'noeviction' && info.get('role') === 'master' && used < maxMemory;
  const alarm = {
    from: nearLimitRatio * maxMemory,
    consequence: 'rejects writes',
    fix: 'Delete keys or raise maxmemory.',
  };
  const memory: Gauge = { member, name: 'memory (maxmemory)', unit: 'bytes', used, limit: maxMemory || null };
  return [clients, willReject ? { ...memory, alarm } : memory];
}

async function findPromotionObstacle(
  session: RedisSession,
  info: ReadonlyMap<string, string>,
  context: InspectionContext,
): Promise<Omit<FailoverObstacle, 'member'> | null> {
  const [known] = await session.send(['command', 'info', ...promotion.map(([name]) => name)]);
  const available = promotion.filter((_, index) => arrayOrEmpty(known)[index] != null);
  const renamed = promotion.filter((command) => !available.includes(command)).map(([name]) => name.toUpperCase());
  const unmapped = renamed.length === 0 ? [] : await commandsUnknownToSentinels(renamed, context);
  if (unmapped.length > 0) {
    return {
      text: `cannot be promoted: ${formatList(unmapped)} ${unmapped.length > 1 ? 'are' : 'is'} renamed or disabled, and a Sentinel has no rename-command for that`,
      fix: `Run SENTINEL SET NAME rename-command ${unmapped[0]} NEW_NAME on every Sentinel, or use ACLs instead of renaming commands.`,
    };
  }
  const denied = supportsAclDryrun(info) ? await findDeniedCommand(session, 'pubsub', available) : null;
  return (
    denied && {
      text: `cannot be promoted: the Sentinels' user ${denied.user} may not run ${denied.command.slice(0, 2).join(' ').toUpperCase()}`,
      fix: `ACL SETUSER ${denied.user} +multi +slaveof +config|rewrite +client|kill +exec`,
    }
  );
}

/** No command shows a Sentinel's rename-command settings, but it saves them to its file at once. @throws StackError */
async function commandsUnknownToSentinels(names: readonly string[], context: InspectionContext): Promise<string[]> {
  const { engine, access, snapshot, containers, unchecked } = context;
  const responding = (snapshot.sentinel ?? []).filter(({ reading }) => reading.status === 'ok');
  const files = responding.map(async ({ name, container }) => {
    const sentinel = access.find(({ member }) => member.system === 'sentinel' && member.name === name);
    const id = containers.find((details) => details.container.name === container)?.container.id;
    if (sentinel !== undefined && id !== undefined) {
      const [info] = await withRedisSession(sentinel, (session) => session.send(['info', 'server']));
      return engine.readFile(id, parseInfoReply(stringOrEmpty(info)).get('config_file') ?? '');
    }
    unchecked.add(`whether ${name} knows the renamed commands of Redis: its configuration file cannot be read`);
    return null;
  });
  const texts = (await Promise.all(files)).filter((text) => text !== null);
  const isMapped = (name: string, text: string) =>
    new RegExp(`^\\s*sentinel\\s+rename-command\\s+\\S+\\s+"?${name}"?\\s`, 'im').test(text);
  return names.filter((name) => !texts.every((text) => isMapped(name, text)));
}

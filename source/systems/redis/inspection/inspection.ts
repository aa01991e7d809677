/**
 * The checks that are too expensive for every poll. They return entry points (a login with a function that probes it),
 * gauges (usage against a limit) and findings. If a check fails, `unchecked.attempt` notes that and returns null.
 */

import { numberOrZero, stringOrEmpty } from '../../../base/fields.ts';
import type { Finding } from '../../../model/finding.ts';
import { judgeLimit } from '../../../model/limits.ts';
import type { ExaminedMember } from '../../clients/connection.ts';
import {
  type EntryPoint,
  type Gauge,
  type InspectionContext,
  notProbed,
  probeTimeoutMs,
  type SystemFindings,
  type SystemInspection,
} from '../../contract/diagnosis/inspection.ts';
import { readMemberConfig } from '../../find/config.ts';
import { findRedisDataDirectory } from '../data.ts';
import { redisDiscovery } from '../discovery.ts';
import { linkCauses, linkRestoredPattern } from '../doctor/checks-links.ts';
import type { PasswordUse } from '../masterauth.ts';
import { parseInfoReply } from '../probes/client.ts';
import { withRedisReader } from '../probes/reader.ts';
import { inspectQueues } from '../queues/observe.ts';
import { raiseMaxClients } from '../rows.ts';
import { findCandidateObstacle } from './candidates.ts';
import { knownRedisErrors, probeRedisAsClient } from './client-probe.ts';
import { countRedisCommands } from './command-counts.ts';
import { droppedClientRules } from './dropped-clients.ts';
import { checkRedisLink, listPeerLinks } from './link.ts';
import { listMasterauthNotes, readPasswordUse, readRedisPrerequisites } from './prerequisites.ts';
import { findRepeatedResyncs, judgeTransfer, repeatedResyncs } from './resynchronisation.ts';
import { readMemberSettings, readRedisSettings } from './settings.ts';

export const redisInspection: SystemInspection = {
  async inspect(context) {
    const { clustersOf, members, unchecked } = context;
    const masters = clustersOf('redis').map(({ master }) => master);
    const entryPoints = members
      .filter(({ access }) => masters.includes(access.member.name))
      .map(
        ({ access }): EntryPoint => ({
          member: access.member.name,
          name: 'direct',
          login: access.credentials.username,
          purpose: 'writes',
          probe: () => probeRedisAsClient(access, 'writes'),
        }),
      );
    const queueFindings = inspectQueues(listQueueServers(context), context);
    const results = await Promise.all(
      members.map((member) =>
        unchecked.attempt(
          `the limits of ${member.access.member.name}`,
          () => inspectServer(member, context),
          probeTimeoutMs,
        ),
      ),
    );
    const passwordUses = results.flatMap((result) => result?.passwordUse ?? []);
    const notes = listMasterauthNotes(passwordUses, context);

    return {
      entryPoints,
      gauges: results.flatMap((result) => result?.gauges ?? []),
      findings: [...results.flatMap((result) => result?.findings ?? []), ...notes, ...(await queueFindings)],
    };
  },
  prerequisites: [readRedisPrerequisites],
  listCandidates({ snapshot }) {
    if (!snapshot.sentinel?.length) return [];
    return (snapshot.redis ?? [])
      .filter(({ reading: { status, value } }) => status === 'ok' && value?.link === 'up' && !value.neverMaster)
      .map(({ name }) => name);
  },
  dataDirectory: async (platform, details) =>
    findRedisDataDirectory(await readMemberConfig(platform, details, redisDiscovery)),
  // Counts what a failover could lose; null if that is not known right now.
  inventory(snapshot, leader) {
    const { status, value } = snapshot.redis?.find(({ name }) => name === leader)?.reading ?? {};
    if (status !== 'ok' || value == null || value.loading || value.role !== 'master') return null;
    if (value.infoRefusal !== undefined) return null;
    return { instance: value.runId, counts: { keys: value.keys } };
  },
  readSettings: readRedisSettings,
  readMemberSettings,
  // Probe only reads, because the probe for writes needs a transaction, which many proxies do not support.
  async probeProxy(access, { options }) {
    if (options.sslmode !== undefined) return notProbed('its certificate cannot be verified as the application does');
    return { ...(await probeRedisAsClient(access, 'reads')), purpose: 'reads' };
  },
  probeAsClient: probeRedisAsClient,
  clientProtocol: 'redis',
  countCommands: countRedisCommands,
  checkLink: checkRedisLink,
  listLinks: listPeerLinks,
  knownErrors: knownRedisErrors,
  // `unrelated` lines never explain a failure, healthy servers log `noise` too, and `machinery` affects the verdict.
  log: {
    ...droppedClientRules,
    unrelated: /TCP backlog setting/,
    recovered: linkRestoredPattern,
    knownCauses: linkCauses,
    noise: /CONFIG REWRITE executed|WARNING Memory overcommit|Transparent Huge Pages/,
    machinery: /MASTER|PRIMARY|SYNC|replica|AOF|RDB|saving|fork/,
    // The patterns capture the master's replication ID, which changes at each promotion (src/replication.c). Observed
    // with Redis 8.0.2: a resynchronisation over the RDB channel logs an ID only in the request before it.
    attempt: {
      pattern: /Full resync from (?:master|primary): (\w+)|PSYNC is not possible/,
      source: /Trying a partial resynchronization \(request (\w+)/,
      server: /^\d+:/,
      ...repeatedResyncs,
    },
  },
};

/** Lists the healthy masters. Redis Cluster nodes are skipped: there, the key decides on which node a worker waits. */
function listQueueServers({
  members,
  snapshot,
  hasKnownProblem,
}: InspectionContext): readonly ExaminedMember['access'][] {
  return members
    .map(({ access }) => access)
    .filter(({ member }) => {
      const status = snapshot.redis?.find(({ name }) => name === member.name)?.reading.value;
      const isPlainMaster = status?.role === 'master' && status.cluster === undefined;
      return isPlainMaster && status.infoRefusal === undefined && !hasKnownProblem('redis', member.name);
    });
}

type ServerFindings = SystemFindings & { readonly passwordUse: PasswordUse | null };

const inspectServer = ({ access, details }: ExaminedMember, context: InspectionContext): Promise<ServerFindings> =>
  withRedisReader(access, async (reader) => {
    const member = access.member.name;
    const [reply] = await reader.send(['info']);
    const info = parseInfoReply(stringOrEmpty(reply));
    const findings: Finding[] = [];

    const isCandidate = info.get('role') === 'slave' && info.get('slave_priority') !== '0';
    if (isCandidate && context.checksCandidates && context.snapshot.sentinel?.length) {
      const findObstacle = () =>
        findCandidateObstacle({ member, reader, info, ...findPeers(member, context) }, context);
      const obstacle = await context.unchecked.attempt(`whether ${member} can be promoted`, findObstacle);
      if (obstacle !== null) findings.push(obstacle);
    }

    findings.push(...judgeTransfer(member, info));

    // For a member with a container, repeated resynchronisations are found in its log instead.
    if (details === null) {
      const findResyncs = () => findRepeatedResyncs(reader, member, info, context);
      const resyncFindings = await context.unchecked.attempt(`the resynchronisations of ${member}`, findResyncs);
      if (resyncFindings !== null) findings.push(...resyncFindings);
    }

    // A missing masterauth matters only if Sentinels can turn this node into a replica.
    const readsPasswords = context.snapshot.sentinel?.length && !context.hasKnownProblem('redis', member);
    const passwordUse = readsPasswords ? await readPasswordUse(reader, member) : null;
    return { gauges: buildGauges(member, info), findings, passwordUse };
  });

function findPeers(member: string, { clustersOf, members }: InspectionContext) {
  const memberCluster = clustersOf('redis').find((cluster) => cluster.members.some(({ name }) => name === member));
  return {
    master: members.find(({ access }) => access.member.name === memberCluster?.master)?.access ?? null,
    otherReplicas: memberCluster?.members.filter(({ name, link }) => name !== member && link === 'up').length ?? 0,
  };
}

function buildGauges(member: string, info: ReadonlyMap<string, string>): readonly Gauge[] {
  const infoNumber = (name: string): number => numberOrZero(info.get(name));
  const maxClients = infoNumber('maxclients');
  const maxMemory = infoNumber('maxmemory');
  const clients: Gauge = {
    member,
    name: 'client connections (maxclients)',
    unit: 'count',
    used: infoNumber('connected_clients'),
    limit: maxClients || null,
    judge: judgeLimit('has reached maxclients', raiseMaxClients),
  };
  const used = infoNumber('used_memory') - infoNumber('mem_not_counted_for_evict');

  // Only a gauge with a `judge` can lead to a finding. A cache that evicts is meant to be full, a replica ignores the
  // limit, and polling reports a master above it.
  const willReject = info.get('maxmemory_policy') === 'noeviction' && info.get('role') === 'master' && used < maxMemory;
  const judge = judgeLimit('rejects writes', 'Raise maxmemory; `redis-cli --memkeys` shows what uses the memory.');
  const memory: Gauge = { member, name: 'memory (maxmemory)', unit: 'bytes', used, limit: maxMemory || null };
  return [clients, willReject ? { ...memory, judge } : memory];
}

/** The doctor's checks of why a replica cannot replicate, and of nodes whose password has changed. */
import type { Finding } from '../../../model/finding.ts';
import { diagnoseReplicationFromLog } from '../../advice/facts-state.ts';
import type { CrashCause } from '../../advice/restart-causes.ts';
import { type CauseSearch, toCauses } from '../../contract/diagnosis/cause-search.ts';
import { type CheckFinding, createFinding, type DoctorCheck } from '../../contract/diagnosis/check.ts';
import type { DoctorFacts } from '../../contract/diagnosis/doctor-facts.ts';
import type { RedisRow } from '../types.ts';

const replication = 'redis src/replication.c';

/** Causes of a broken replication link, recognized by the message that the replica logs on each attempt. */
export const linkCauses: readonly CrashCause[] = [
  {
    pattern: /Opening the temp file needed for MASTER <-> REPLICA synchronization: (.+)/,
    cause: 'the data from the master cannot be written to disk: $1',
    fix: 'Make the data directory writable for the Redis user, and check its free space: df /data',
    source: `${replication}, syncWithMaster: Redis retries for 5 s and does not respond in that time`,
  },
  {
    pattern: /WRONGPASS|invalid password|NOAUTH|NOPERM|Unable to AUTH to MASTER/,
    cause: 'the master rejects the password of this replica (masterauth)',
    fix: 'Run this in redis-cli on the replica (`E` in the UI):\nCONFIG SET masterauth PASSWORD',
    source: `${replication}, syncWithMaster`,
  },
  {
    pattern: /overcoming of output buffer limits/,
    cause: 'the master drops it, because it falls too far behind during a synchronisation',
    fix: 'On every node, raise the limit above what is written during a full synchronisation, for example:\nCONFIG SET client-output-buffer-limit "replica 1gb 256mb 60"',
    source: 'redis src/networking.c, closeClientOnOutputBufferLimitReached',
  },
  {
    pattern: /Error condition on socket for SYNC: (.+)|Unable to connect to MASTER: (.+)/,
    cause: 'the connection failed: $1',
    fix: 'Check that the master is running and reachable at the address that the replica uses (master_host in INFO replication).',
    source: `${replication}, connectWithMaster`,
  },
  {
    pattern: /Timeout (?:connecting to|receiving bulk data from) (?:the )?MASTER/i,
    cause: 'the connection timed out',
    fix: 'Check for a slow network, or a master that is busy writing a snapshot. As a long-term fix, raise repl-timeout on both nodes.',
    source: `${replication}, replicationCron`,
  },
];

const passwordFix =
  'Log in with its present password, and restore the one that its container has. To change the password permanently, change it on every node.\nCONFIG SET requirepass PASSWORD';

export const redisReplicationLinkChecks: readonly DoctorCheck[] = [
  {
    id: 'redis.password',
    area: 'redis',
    what: 'every node accepts the password configured for its container',
    why: 'A node whose password was changed rejects Sentinels, replicas and the application. If it is the master, the Sentinels replace it, and any writes that it still accepts are lost.',
    fix: passwordFix,
    source: 'https://redis.io/docs/latest/operate/oss_and_stack/management/security/acl/ (requirepass)',
    find: findChangedPasswords,
  },
  {
    id: 'redis.link',
    area: 'redis',
    what: 'every replica can replicate from its master',
    why: 'A disconnected replica receives no new data, so that data has fewer copies and is lost if the other nodes fail.',
    fix: 'Read the log of the replica: paws-top logs SERVICE.',
    source: 'https://redis.io/docs/latest/operate/oss_and_stack/management/replication/',
    find: findBrokenReplicationLinks,
  },
];

/** Finds nodes that reject our password. NOAUTH is ignored: it means that we have no password, not that it changed. */
function findChangedPasswords({ stackState }: Pick<DoctorFacts, 'stackState'>): readonly Finding[] {
  const master = stackState?.report.redis?.master ?? null;
  return (stackState?.snapshot.redis ?? []).flatMap(({ name, reading: { problem, value } }) => {
    if (problem?.kind !== 'unauthorized' || !/WRONGPASS|invalid password/.test(problem.message)) return [];

    // Warn about lost writes unless the node is known to be a replica: it may be a former master.
    const mayBeFormerMaster = master !== null && master !== name && value?.role !== 'slave';
    const warning = mayBeFormerMaster
      ? `; if it was the master before ${master} took over, any writes that it still accepts will be lost`
      : '';
    const text = `the node rejects the password that its container was started with${warning}`;
    return [createFinding('redis.member-unauthorized', 'bad', name, text, `AUTH: ${problem.message}`)];
  });
}

export const changedPasswordSearch: CauseSearch = {
  what: 'whether a password was changed',
  explains: ['redis.member-unauthorized'],
  async find(context) {
    // A password that the user has given may simply be wrong.
    const isFromContainer = ({ member }: Finding) =>
      context.running.some(({ access, details }) => {
        const { password } = access.credentials;
        const values = [...(details?.argv ?? []), ...Object.values(details?.env ?? {})];
        return access.member.name === member && password !== null && values.includes(password);
      });
    const findings = findChangedPasswords({ stackState: context }).filter(isFromContainer);
    return toCauses(
      findings.map((finding) => ({ ...finding, evidence: [finding.text] })),
      passwordFix,
    );
  },
};

/** Matches the log lines that show a restored link. Errors logged before such a line no longer apply. */
export const linkRestoredPattern =
  /Successful partial resynchronization|REPLICA sync: (Finished|Master accepted)|MASTER MODE enabled/;

function findBrokenReplicationLinks({ stackState, lastLogLines }: DoctorFacts): readonly CheckFinding[] {
  const reasons = stackState?.report.verdict.reasons ?? [];
  const broken = nonReplicatingRedisNodes(stackState);
  // A loop is a replica that starts its synchronisation over and over. Only the verdict decides what counts as one, so
  // that the doctor and `status` agree.
  const loops = reasons.filter(({ code }) => code === 'redis.starting-over');
  const others = broken.filter(({ name }) => !loops.some(({ member }) => member === name));

  const brokenLinks = others.flatMap((row) => {
    const container = row.container ?? '';
    const lines = lastLogLines[container] ?? [];
    const restoredIndex = lines.findLastIndex((line) => linkRestoredPattern.test(line));
    return diagnoseReplicationFromLog(classifyBrokenLink(row), row, 'the replication link is down', {
      lastLogLines: { [container]: lines.slice(restoredIndex + 1) },
      causes: linkCauses,
    });
  });

  function describeLoop({ code, member, text, fix }: Finding): CheckFinding {
    const linkCode = classifyBrokenLink(broken.find(({ name }) => name === member));
    const explains = reasons.filter((reason) => reason.member === member && reason.code === linkCode);
    return { ...createFinding(code, 'bad', member ?? null, text, `paws-top status: ${code}`, fix), explains };
  }

  return [...loops.map(describeLoop), ...brokenLinks];
}

const classifyBrokenLink = (row: RedisRow | undefined): Finding['code'] =>
  row?.reading === 'failed' ? 'redis.member-unresponsive' : 'redis.link-down';

/** Returns Redis replicas whose master link is down, and unresponsive nodes, since a failing sync can block responses. */
export function nonReplicatingRedisNodes(stackState: DoctorFacts['stackState']): readonly RedisRow[] {
  const report = stackState?.report.redis;
  return (report?.members ?? []).filter(({ name, reading, role, link }) => {
    if (reading === 'ok') return role === 'slave' && link === 'down';
    return reading === 'failed' && name !== report?.master;
  });
}

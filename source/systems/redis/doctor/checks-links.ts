import type { DoctorFacts } from '../../../doctor/facts-types.ts';
import type { Check, CheckProblem } from '../../kit/check.ts';
import { unlinkedRedisNodes } from '../../kit/facts-logs.ts';
import type { RestartCause } from '../../kit/restart-causes.ts';
import { diagnoseFromLog } from '../../patroni/doctor/checks-streams.ts';

const replication = 'redis src/replication.c';

/** Causes of a broken replication link, recognized by the message that the replica logs on each attempt. */
const linkCauses: readonly RestartCause[] = [
  {
    pattern: /Opening the temp file needed for MASTER <-> REPLICA synchronization: (.+)/,
    cause: 'it cannot write what it copies from its master: $1',
    mend: 'Make its data folder writable for the user that Redis runs as, and see that there is room: df /data',
    source: `${replication}, syncWithMaster: it tries for 5 s, and answers nobody meanwhile`,
  },
  {
    pattern: /WRONGPASS|invalid password|NOAUTH|NOPERM|Unable to AUTH to MASTER/,
    cause: 'its master refuses the password that it has (masterauth)',
    mend: 'Restart it where its container has the right one: the action "Restart". Else, in redis-cli at the replica (`E` on the screen):\nCONFIG SET masterauth PASSWORD',
    source: `${replication}, syncWithMaster`,
  },
  {
    pattern: /Error condition on socket for SYNC: (.+)|Unable to connect to MASTER: (.+)/,
    cause: 'it cannot connect to its master: $1',
    mend: 'Look whether the master runs and can be reached at the address that the replica has: INFO replication, master_host.',
    source: `${replication}, connectWithMaster`,
  },
  {
    pattern: /Timeout (?:connecting to|receiving bulk data from) (?:the )?MASTER/i,
    cause: 'its master does not answer in time',
    mend: 'Look for what is slow: the network between them, or a master that is busy writing its snapshot. For longer: raise repl-timeout on both.',
    source: `${replication}, replicationCron`,
  },
];

/** Logged once for each full resync. */
const fullResyncPattern = /MASTER <-> REPLICA sync: Loading DB in memory/;
/** One full resync is normal after startup, and a second one after a failover. */
const resyncLoopThreshold = 3;
const resyncWindowMs = 120_000;

/** Returns the full resync messages logged within `resyncWindowMs` before the last log line. */
function recentFullResyncs(lines: readonly string[]): readonly string[] {
  const at = (line = ''): number => Date.parse(/\d+ \w{3} \d{4} [\d:.]+/.exec(line)?.[0] ?? '');
  const last = at(lines.at(-1));
  return lines.filter((line) => fullResyncPattern.test(line) && last - at(line) < resyncWindowMs);
}

/** Checks for Redis nodes whose password was changed and for replicas that have no link to their master. */
export const redisLinkChecks: readonly Check[] = [
  {
    id: 'redis.password',
    area: 'redis',
    what: 'every node takes the password that its container has',
    why: 'Sentinels, replicas and the application are refused as we are: a master is replaced, and what it goes on taking from those who know its new password is lost.',
    mend: 'Restart it: what CONFIG SET has changed is gone then. To change the password for good, change it for all of them.',
    source: 'https://redis.io/docs/latest/operate/oss_and_stack/management/security/acl/ (requirepass)',
    find: findChangedPasswords,
  },
  {
    id: 'redis.link',
    area: 'redis',
    what: 'every replica can follow its master',
    why: 'A replica without a link gets no writes: what its master takes meanwhile stands on fewer nodes, and is lost with them.',
    mend: 'Read its log: paws-top logs SERVICE.',
    source: 'https://redis.io/docs/latest/operate/oss_and_stack/management/replication/',
    find: findBrokenReplicationLinks,
  },
];

/** Finds nodes that reject our password. NOAUTH is ignored: it means that we have no password, not that it changed. */
function findChangedPasswords({ seen }: DoctorFacts): readonly CheckProblem[] {
  const master = seen?.report.redis?.master ?? null;
  return (seen?.snapshot.redis ?? []).flatMap(({ name, container, reading: { problem, value } }) => {
    if (problem?.kind !== 'unauthorized' || !/WRONGPASS|invalid password/.test(problem.message)) return [];
    // A node that has never answered may also have been the master.
    const replaced = master !== null && master !== name && value?.role !== 'slave';
    const dataLossWarning = replaced ? `; if it was master before ${master}, what it still takes will be lost` : '';
    const text = `it wants another password than its container was started with${dataLossWarning}`;
    const mend = `Restart it: what CONFIG SET has changed is gone then. To change the password for good, change it for all of them.\ndocker restart ${container}`;
    return [{ level: 'bad', subject: name, text, how: `AUTH: ${problem.message}`, mend }];
  });
}

/** Marks a recovery, so earlier errors no longer apply. A replica that logged no error since then may just be slow. */
const linkRestoredPattern =
  /Successful partial resynchronization|REPLICA sync: (Finished|Master accepted)|MASTER MODE enabled/;

function findBrokenReplicationLinks({ seen, lastLines }: DoctorFacts): readonly CheckProblem[] {
  return unlinkedRedisNodes(seen).flatMap((row) => {
    const lines = lastLines[row.container ?? ''] ?? [];
    const resyncs = recentFullResyncs(lines);
    if (resyncs.length < resyncLoopThreshold) {
      const since = {
        [row.container ?? '']: lines.slice(lines.findLastIndex((line) => linkRestoredPattern.test(line)) + 1),
      };
      return diagnoseFromLog(row, 'it has no link to its master', { lastLines: since, causes: linkCauses });
    }
    return [
      {
        level: 'bad',
        subject: row.name,
        text: `it copies all of its master again and again, and is cut off before it has caught up`,
        how: `it said ${resyncs.length} times: ${resyncs.at(-1)?.trim()}`,
        mend: 'Give the master more room for what is written meanwhile, in redis-cli there:\nCONFIG SET client-output-buffer-limit "replica 0 0 0"',
      },
    ];
  });
}

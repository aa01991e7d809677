/** A member without data runs initdb only if the DCS has no initialize key. Otherwise it waits for a leader (patroni/ha.py, bootstrap). */

import { arrayOrEmpty, recordOrEmpty } from '../../../base/fields.ts';
import { quoteForShell } from '../../../base/shell.ts';
import { patroniRiskyFixes } from '../../advice/risky-fixes/patroni.ts';
import type { ExaminedMember } from '../../clients/connection.ts';
import { etcdKeyRange, fromBase64, openEtcdGateway } from '../../clients/etcd-api/gateway.ts';
import { doctorQueryTimeoutMs } from '../../clients/read-failures.ts';
import type { CauseContext, CauseSearch } from '../../contract/diagnosis/cause-search.ts';
import { readMemberConfig, stringAtPath } from '../../find/config.ts';
import { patroniDiscovery } from '../discovery.ts';

const waitingMessage = 'waiting for leader to bootstrap';

export const emptyClusterSearch: CauseSearch = {
  what: "whether the DCS has the cluster's initialize key",
  explains: ['patroni.no-leader', 'patroni.no-candidate', 'patroni.postgres-refused', 'patroni.member-unhealthy'],
  async find(context) {
    const { running, memberNames } = context;
    const [first] = running;
    const areWaiting = await Promise.all(running.map((member) => isWaitingWithoutData(member, context)));
    if (first === undefined || areWaiting.includes(false)) return [];

    const { scope = '', settings } = findStatus(first, context) ?? {};
    const hasInitializeKey = await isInitialisedInEtcd(first, scope, context);
    // The first leader stores the configuration, so it shows an earlier cluster in any kind of DCS.
    if (!hasInitializeKey && settings == null) return [];

    const members = running.map(({ access }) => access.member.name);
    const stopped = memberNames.filter((name) => !members.includes(name));
    const subject = stopped.length === 0 ? 'no member' : 'no running member';
    const memory = hasInitializeKey
      ? `etcd keeps the initialize key of ${scope}`
      : `the DCS still knows the cluster ${scope}`;
    const advice = patroniRiskyFixes.forgetCluster.advise({
      quotedScope: quoteForShell(scope),
      hasInitializeKey,
      stopped,
    });
    return [
      {
        code: 'patroni.data-missing',
        members,
        text: `${subject} has data, but ${memory}, so none runs initdb`,
        evidence: [`${first.access.member.name} logs: ${waitingMessage}`],
        ...advice,
      },
    ];
  },
};

function findStatus({ access }: ExaminedMember, { snapshot }: CauseContext) {
  const reading = snapshot.patroni?.find(({ name }) => name === access.member.name)?.reading;
  return reading?.status === 'ok' ? reading.value : null;
}

/** A member that cannot read its data directory has the same role, so only its log shows that the directory is empty. */
async function isWaitingWithoutData(member: ExaminedMember, context: CauseContext): Promise<boolean> {
  const status = findStatus(member, context);
  const isIdle = status?.role === 'uninitialized' && status.state === 'stopped' && status.clusterUnlocked;
  if (!isIdle || member.details === null) return false;

  const { lines } = await context.readLog(member.details);
  const last = lines.findLast(({ text }) => text.includes(waitingMessage) || text.includes('is not accessible'));
  return last?.text.includes(waitingMessage) === true;
}

/** Whether the initialize key has a system identifier. The value is empty while a member runs initdb. */
async function isInitialisedInEtcd(
  { platform, details }: ExaminedMember,
  scope: string,
  { coordinators: [etcd] }: CauseContext,
): Promise<boolean> {
  if (etcd === undefined || details === null) return false;

  const { env, file } = await readMemberConfig(platform, details, patroniDiscovery);
  const namespace = env.PATRONI_NAMESPACE ?? stringAtPath(file, 'namespace') ?? 'service';
  const key = `/${namespace}/${scope}/initialize`.replace(/\/+/g, '/');
  const gateway = openEtcdGateway(etcd.access);
  try {
    const { kvs } = await gateway.call('/v3/kv/range', etcdKeyRange(key), doctorQueryTimeoutMs);
    return fromBase64(recordOrEmpty(arrayOrEmpty(kvs)[0]).value) !== '';
  } finally {
    gateway.close();
  }
}

/** Finds which members have lost their data, and what the DCS still knows of their cluster. */

import { arrayOrEmpty, recordOrEmpty } from '../../../base/fields.ts';
import { etcdKeyRange, fromBase64, openEtcdGateway } from '../../clients/etcd-api/gateway.ts';
import { type MemberFact, recentLog } from '../../contract/diagnosis/facts.ts';
import { probeTimeoutMs } from '../../contract/diagnosis/inspection.ts';
import type { RuleInput, Subject } from '../../contract/diagnosis/rule.ts';
import { storeSettings } from './facts.ts';

export const waitingMessage = 'waiting for leader to bootstrap';

export const symptomsOfEmptyMembers = [
  'patroni.no-leader',
  'patroni.no-candidate',
  'patroni.postgres-refused',
  'patroni.member-unhealthy',
] as const;

/** Whether the member is empty and waits for a leader. Checks the log, since unreadable data gives the same role. */
export function isWaitingWithoutData(member: Subject<'patroni'>, { read }: RuleInput): boolean {
  const { status } = member;
  const isIdle = status?.role === 'uninitialized' && status.state === 'stopped' && status.clusterUnlocked;
  const lines = isIdle && member.isResponding ? read(recentLog, member)?.lines : undefined;
  const last = lines?.findLast(({ text }) => text.includes(waitingMessage) || text.includes('is not accessible'));
  return last?.text.includes(waitingMessage) === true;
}

/** A key's value, or '' if it is missing. */
const etcdValue = (key: string): MemberFact<string> => ({
  name: `etcd.key ${key}`,
  describe: (member) => `the key ${key} on ${member}`,
  async read({ access }) {
    const gateway = openEtcdGateway(access);
    try {
      const { kvs } = await gateway.call('/v3/kv/range', etcdKeyRange(key), probeTimeoutMs);
      return fromBase64(recordOrEmpty(arrayOrEmpty(kvs)[0]).value);
    } finally {
      gateway.close();
    }
  },
});

/** `groupOption` selects the member's Citus group, without which patronictl refuses to remove or fail over. */
type ClusterKey = { readonly value: string; readonly groupOption: readonly string[] };

/** The `value` is '' if the key is missing, or if the DCS is not a monitored etcd. Null if it cannot be read. */
export function readClusterKey(
  name: string,
  member: Subject<'patroni'>,
  { coordinators, read }: RuleInput,
): ClusterKey | null {
  const store = read(storeSettings, member);
  if (store === null) return null;

  const [etcd] = coordinators;
  const key = `/${store.namespace}/${member.status?.scope ?? ''}/${store.citusGroup ?? ''}/${name}`.replace(
    /\/+/g,
    '/',
  );
  const value = etcd === undefined ? '' : read(etcdValue(key), etcd);
  return value === null ? null : { value, groupOption: store.citusGroup === null ? [] : ['--group', store.citusGroup] };
}

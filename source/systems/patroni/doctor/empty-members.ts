/** Reads which members have lost their data, and what the DCS still knows of their cluster. */

import { arrayOrEmpty, recordOrEmpty } from '../../../base/fields.ts';
import type { ExaminedMember } from '../../clients/connection.ts';
import { etcdKeyRange, fromBase64, openEtcdGateway } from '../../clients/etcd-api/gateway.ts';
import { doctorQueryTimeoutMs } from '../../clients/read-failures.ts';
import type { CauseContext } from '../../contract/diagnosis/cause-search.ts';
import { readMemberConfig, stringAtPath } from '../../find/config.ts';
import { patroniDiscovery, readCitusGroup } from '../discovery.ts';
import type { PatroniProbeResult } from '../types.ts';

export const waitingMessage = 'waiting for leader to bootstrap';

export function findStatus({ access }: ExaminedMember, { snapshot }: CauseContext): PatroniProbeResult | null {
  const reading = snapshot.patroni?.find(({ name }) => name === access.member.name)?.reading;
  return reading?.status === 'ok' ? reading.value : null;
}

/** Whether the member is empty and waits for a leader. Checks the log, since unreadable data gives the same role. */
export async function isWaitingWithoutData(member: ExaminedMember, context: CauseContext): Promise<boolean> {
  const status = findStatus(member, context);
  const isIdle = status?.role === 'uninitialized' && status.state === 'stopped' && status.clusterUnlocked;
  if (!isIdle || member.details === null) return false;

  const { lines } = await context.readLog(member.details);
  const last = lines.findLast(({ text }) => text.includes(waitingMessage) || text.includes('is not accessible'));
  return last?.text.includes(waitingMessage) === true;
}

/** Returns the option that selects the member's Citus group, without which patronictl refuses to remove or fail over. */
export async function readGroupOption({ platform, details }: ExaminedMember): Promise<readonly string[]> {
  const group = details && readCitusGroup(await readMemberConfig(platform, details, patroniDiscovery));
  return group === null ? [] : ['--group', group];
}

/** Reads one of the cluster's keys. Returns '' if it is missing, or if the DCS is not a monitored etcd. */
export async function readClusterKey(name: string, member: ExaminedMember, context: CauseContext): Promise<string> {
  const { platform, details } = member;
  const [etcd] = context.coordinators;
  if (etcd === undefined || details === null) return '';

  const { env, file } = await readMemberConfig(platform, details, patroniDiscovery);
  const namespace = env.PATRONI_NAMESPACE ?? stringAtPath(file, 'namespace') ?? 'service';
  const scope = findStatus(member, context)?.scope ?? '';
  const group = readCitusGroup({ env, file }) ?? '';
  const key = `/${namespace}/${scope}/${group}/${name}`.replace(/\/+/g, '/');
  const gateway = openEtcdGateway(etcd.access);
  try {
    const { kvs } = await gateway.call('/v3/kv/range', etcdKeyRange(key), doctorQueryTimeoutMs);
    return fromBase64(recordOrEmpty(arrayOrEmpty(kvs)[0]).value);
  } finally {
    gateway.close();
  }
}

import { StackError } from '../../../base/errors.ts';
import { bytes, list } from '../../../base/format.ts';
import type { Access } from '../../../engine/types.ts';
import { untilSettled, waitUntilHealthy } from '../../kit/actions/health.ts';
import { findMemberAccess, memberTarget, respondingMembers, sortForShutdown } from '../../kit/actions/targets.ts';
import { type Fields, fieldsOf, textOf } from '../../kit/fields.ts';
import { previewOf, refusedPreview } from '../../kit/preview.ts';
import type { Action, ActionDependencies, ActionRunContext, StackState } from '../../kit/types.ts';
import { openEtcdGateway } from '../ask/gateway.ts';
import { etcdLeadership } from '../leadership.ts';

/** A member rewrites its whole database during defragmentation and serves no requests meanwhile. */
const defragmentTimeoutMs = 120_000;
const alarmTimeoutMs = 5_000;

const base = { scope: 'cluster', system: 'etcd', many: false, ask: null } as const;

/** Sends one request to a member's gRPC gateway. @throws StackError */
export async function callEtcd(
  means: ActionDependencies,
  name: string,
  path: string,
  body: object,
  deadlineMs: number,
): Promise<Fields> {
  return withGateway(await findMemberAccess(means, 'etcd', name), (gateway) => gateway.call(path, body, deadlineMs));
}

async function withGateway<T>(
  connection: Access,
  use: (gateway: ReturnType<typeof openEtcdGateway>) => Promise<T>,
): Promise<T> {
  const gateway = openEtcdGateway(connection);
  try {
    return await use(gateway);
  } finally {
    gateway.close();
  }
}

const membersLeaderLast = (seen: StackState): readonly string[] =>
  sortForShutdown(
    respondingMembers('etcd', seen).map((name) => memberTarget('etcd', name, seen)),
    seen,
    () => etcdLeadership,
  ).map(({ name }) => name);

const sizeOf = (name: string, { report }: StackState): number | null =>
  report.etcd?.members.find((row) => row.name === name)?.dbBytes ?? null;

/** Defragments the members one at a time and returns the number of bytes freed. */
async function defragmentAll(running: ActionRunContext): Promise<number> {
  const { means, say, signal, seen } = running;
  const names = membersLeaderLast(means.seen() ?? seen);
  let freed = 0;
  for (const [index, name] of names.entries()) {
    if (signal.aborted) throw new StackError('precondition', `stopped: ${list(names.slice(index))} left as they were`);
    const before = means.seen() ?? seen;
    await callEtcd(means, name, '/v3/maintenance/defragment', {}, defragmentTimeoutMs);
    const since = Date.now();
    // A NOSPACE alarm stays active until it is disarmed, which happens after all members are defragmented.
    const after = await waitUntilHealthy(running, memberTarget('etcd', name, before), since, before);
    await untilSettled(running, 'etcd', { before, since });
    const [from, to] = [sizeOf(name, before), sizeOf(name, after)];
    freed += Math.max(0, (from ?? 0) - (to ?? 0));
    say(`${name} defragmented, ${bytes(from)} before, ${bytes(to)} now`);
  }
  return freed;
}

const defragmentEffects = (names: readonly string[]): readonly string[] => [
  'A member answers nobody while it rewrites its database, usually well under a second; the others go on.',
  `One after the other, each awaited: ${list(names)}.`,
];
const defragmentLiterals = (names: readonly string[]): readonly string[] =>
  names.map((name) => `POST /v3/maintenance/defragment {}   # at ${name}`);

export const defragment: Action = {
  ...base,
  id: 'etcd.defragment',
  label: 'Defragment',
  does: 'Gives the space that etcd has freed back to the disk, one member after the other, the leader last.',
  danger: 'disrupts',
  unavailable(_target, seen) {
    if (seen.report.etcd?.leader == null) return 'nobody leads';
    return null;
  },
  async preview({ seen }) {
    const names = membersLeaderLast(seen);
    return previewOf({
      effects: defragmentEffects(names),
      literal: defragmentLiterals(names),
      choices: [{ id: 'go', label: 'defragment' }],
    });
  },
  async run(running) {
    const names = membersLeaderLast(running.means.seen() ?? running.seen);
    return `${list(names)} defragmented, ${bytes(await defragmentAll(running))} freed`;
  },
};

/** Returns the alarms that the members report, with member ids in the decimal form that etcd expects. */
const alarmsOf = ({ snapshot }: StackState): readonly { readonly memberID: string; readonly alarm: string }[] => {
  const reported = (snapshot.etcd ?? []).flatMap(({ reading }) =>
    reading.status === 'ok' ? (reading.value?.alarms ?? []) : [],
  );
  const unique = new Map(reported.map((alarm) => [`${alarm.memberId} ${alarm.alarm}`, alarm]));
  return [...unique.values()].map(({ memberId, alarm }) => ({ memberID: BigInt(`0x${memberId}`).toString(), alarm }));
};

async function disarmAll(
  { means, seen, say, signal }: ActionRunContext,
  isSelected: (alarm: { readonly alarm: string }) => boolean = () => true,
): Promise<void> {
  const now = means.seen() ?? seen;
  const [at = ''] = membersLeaderLast(now);
  for (const alarm of alarmsOf(now).filter(isSelected)) {
    await callEtcd(means, at, '/v3/maintenance/alarm', { action: 'DEACTIVATE', ...alarm }, alarmTimeoutMs);
    say(`${alarm.alarm} taken back`);
  }
  await means.until((after) => !alarmsOf(after).some(isSelected), {
    deadlineMs: 15_000,
    what: 'no alarm is raised',
    signal,
  });
}

export const disarm: Action = {
  ...base,
  id: 'etcd.disarm',
  label: 'Disarm alarm',
  does: 'Takes back the alarms that keep etcd from writing.',
  danger: 'disrupts',
  unavailable: (_target, seen) => (alarmsOf(seen).length > 0 ? null : 'no alarm is raised'),
  async preview({ seen }) {
    const alarms = alarmsOf(seen);
    const [at] = membersLeaderLast(seen);
    if (alarms.length === 0 || at === undefined) return refusedPreview('no alarm is raised');
    const space = alarms.some(({ alarm }) => alarm === 'NOSPACE');
    return previewOf({
      effects: [
        'etcd takes writes again.',
        ...(space ? ['NOSPACE comes back with the next write unless space was made first: compact, defragment.'] : []),
      ],
      literal: alarms.map(
        (alarm) => `POST /v3/maintenance/alarm ${JSON.stringify({ action: 'DEACTIVATE', ...alarm })}`,
      ),
      choices: [{ id: 'go', label: 'disarm' }],
    });
  },
  async run(running) {
    await disarmAll(running);
    return 'no alarm is raised any more';
  },
};

const isNoSpaceAlarm = ({ alarm }: { readonly alarm: string }): boolean => alarm === 'NOSPACE';

/** Recovers a full etcd: compact, defragment, disarm, in that order (etcd docs, op-guide/maintenance, space quota). */
export const freeSpace: Action = {
  ...base,
  id: 'etcd.free-space',
  label: 'Free space',
  does: 'Drops the history that etcd keeps, gives its space back to the disk, and takes back the alarm for want of it.',
  danger: 'disrupts',
  unavailable: defragment.unavailable,
  async preview({ seen }) {
    const names = membersLeaderLast(seen);
    const alarms = alarmsOf(seen).filter(isNoSpaceAlarm);
    return previewOf({
      effects: [
        'Keys stay as they are now; what they were before can no longer be read. Who watches them goes on.',
        ...defragmentEffects(names),
        ...(alarms.length > 0 ? ['Then etcd takes writes again.'] : []),
      ],
      literal: [
        'POST /v3/kv/compaction {"revision":"…","physical":true}   # the revision of now',
        ...defragmentLiterals(names),
        ...alarms.map((alarm) => `POST /v3/maintenance/alarm ${JSON.stringify({ action: 'DEACTIVATE', ...alarm })}`),
      ],
      choices: [{ id: 'go', label: 'free it' }],
    });
  },
  async run(running) {
    const { means, seen, say } = running;
    const [at = ''] = membersLeaderLast(means.seen() ?? seen);
    const { header } = await callEtcd(means, at, '/v3/maintenance/status', {}, alarmTimeoutMs);
    const revision = textOf(fieldsOf(header).revision);
    await callEtcd(means, at, '/v3/kv/compaction', { revision, physical: true }, defragmentTimeoutMs);
    say(`history up to revision ${revision} dropped`);
    const freed = await defragmentAll(running);
    if (alarmsOf(means.seen() ?? seen).some(isNoSpaceAlarm)) await disarmAll(running, isNoSpaceAlarm);
    return `${bytes(freed)} freed`;
  },
};

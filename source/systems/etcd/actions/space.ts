import { StackError } from '../../../base/errors.ts';
import { bytes, list } from '../../../base/format.ts';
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
  const gateway = openEtcdGateway(await findMemberAccess(means, 'etcd', name));
  try {
    return await gateway.call(path, body, deadlineMs);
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
    if (signal.aborted)
      throw new StackError('precondition.interrupted', `interrupted: ${list(names.slice(index))} not defragmented`);
    const before = means.seen() ?? seen;
    await callEtcd(means, name, '/v3/maintenance/defragment', {}, defragmentTimeoutMs);
    const since = Date.now();
    // A NOSPACE alarm stays active until it is disarmed, which happens after all members are defragmented.
    const after = await waitUntilHealthy(running, memberTarget('etcd', name, before), since, before);
    await untilSettled(running, 'etcd', { before, since });
    const [from, to] = [sizeOf(name, before), sizeOf(name, after)];
    freed += Math.max(0, (from ?? 0) - (to ?? 0));
    say(`${name} defragmented from ${bytes(from)} to ${bytes(to)}`);
  }
  return freed;
}

const defragmentEffects = (names: readonly string[]): readonly string[] => [
  'Each member is unavailable while it rewrites its database, usually for less than a second; the others keep running.',
  `Members are defragmented one at a time: ${list(names)}.`,
];
const defragmentLiterals = (names: readonly string[]): readonly string[] =>
  names.map((name) => `POST /v3/maintenance/defragment {}   # on ${name}`);

export const defragment: Action = {
  ...base,
  id: 'etcd.defragment',
  label: 'Defragment',
  does: 'Returns unused space in the etcd database to the file system, one member at a time, the leader last.',
  danger: 'disrupts',
  unavailable: (_target, seen) => (seen.report.etcd?.leader == null ? 'etcd has no leader' : null),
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
    say(`${alarm.alarm} alarm disarmed`);
  }
  const what = 'the alarms are cleared';
  await means.until((after) => !alarmsOf(after).some(isSelected), { deadlineMs: 15_000, what, signal });
}

const disarmLiteral = (alarm: object): string =>
  `POST /v3/maintenance/alarm ${JSON.stringify({ action: 'DEACTIVATE', ...alarm })}`;

export const disarm: Action = {
  ...base,
  id: 'etcd.disarm',
  label: 'Disarm alarm',
  does: 'Clears the alarms that make etcd reject writes.',
  danger: 'disrupts',
  unavailable: (_target, seen) => (alarmsOf(seen).length > 0 ? null : 'no alarm is active'),
  async preview({ seen }) {
    const alarms = alarmsOf(seen);
    const [at] = membersLeaderLast(seen);
    if (alarms.length === 0 || at === undefined) return refusedPreview('no alarm is active');
    const warning = 'NOSPACE returns with the next write unless you compact and defragment first ("Free space").';
    return previewOf({
      effects: ['etcd accepts writes again.', ...(alarms.some(isNoSpaceAlarm) ? [warning] : [])],
      literal: alarms.map(disarmLiteral),
      choices: [{ id: 'go', label: 'disarm' }],
    });
  },
  async run(running) {
    await disarmAll(running);
    return 'all alarms are cleared';
  },
};

const isNoSpaceAlarm = ({ alarm }: { readonly alarm: string }): boolean => alarm === 'NOSPACE';

/** Recovers a full etcd: compact, defragment, disarm, in that order (etcd docs, op-guide/maintenance, space quota). */
export const freeSpace: Action = {
  ...base,
  id: 'etcd.free-space',
  label: 'Free space',
  does: 'Compacts the key history, defragments every member and disarms the NOSPACE alarm.',
  danger: 'disrupts',
  unavailable: defragment.unavailable,
  async preview({ seen }) {
    const names = membersLeaderLast(seen);
    const alarms = alarmsOf(seen).filter(isNoSpaceAlarm);
    return previewOf({
      effects: [
        'Keys keep their current values, but older revisions can no longer be read. Watches continue.',
        ...defragmentEffects(names),
        ...(alarms.length > 0 ? ['Then etcd accepts writes again.'] : []),
      ],
      literal: [
        'POST /v3/kv/compaction {"revision":"…","physical":true}   # the current revision',
        ...defragmentLiterals(names),
        ...alarms.map(disarmLiteral),
      ],
      choices: [{ id: 'go', label: 'free space' }],
    });
  },
  async run(running) {
    const { means, seen, say } = running;
    const [at = ''] = membersLeaderLast(means.seen() ?? seen);
    const { header } = await callEtcd(means, at, '/v3/maintenance/status', {}, alarmTimeoutMs);
    const revision = textOf(fieldsOf(header).revision);
    await callEtcd(means, at, '/v3/kv/compaction', { revision, physical: true }, defragmentTimeoutMs);
    say(`history compacted up to revision ${revision}`);
    const freed = await defragmentAll(running);
    if (alarmsOf(means.seen() ?? seen).some(isNoSpaceAlarm)) await disarmAll(running, isNoSpaceAlarm);
    return `${bytes(freed)} freed`;
  },
};

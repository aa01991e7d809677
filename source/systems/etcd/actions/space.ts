/** The actions that recover etcd from a full database: defragment, disarm the alarms, and "Free space", which does both. */
import { StackError } from '../../../base/errors.ts';
import { recordOrEmpty, stringOrEmpty, type UnknownRecord } from '../../../base/fields.ts';
import { formatBytes, formatList } from '../../../base/format.ts';
import type { StackState } from '../../../model/view.ts';
import { openEtcdGateway } from '../../clients/etcd-api/gateway.ts';
import { createActionPreview, refusedPreview } from '../../contract/actions/preview.ts';
import { createSystemGoal, createTargetGoal, waitUntilReady } from '../../contract/actions/ready.ts';
import {
  createMemberTarget,
  findMemberAccess,
  respondingMemberNames,
  sortForShutdown,
} from '../../contract/actions/targets.ts';
import type { Action, ActionDependencies, ActionRunContext } from '../../contract/actions/types.ts';
import { etcdLeadership } from '../leadership.ts';

/** A member rewrites its whole database during defragmentation and serves no requests meanwhile. */
const defragmentTimeoutMs = 120_000;
const requestTimeoutMs = 5_000;

const clusterActionDefaults = { scope: 'cluster', system: 'etcd', acceptsMultiple: false, prompt: null } as const;

/** Sends one request to a member's JSON gateway. @throws StackError */
export async function callEtcdMember(
  dependencies: ActionDependencies,
  name: string,
  path: string,
  body: object,
  timeoutMs: number,
): Promise<UnknownRecord> {
  const gateway = openEtcdGateway(await findMemberAccess(dependencies, 'etcd', name));
  try {
    return await gateway.call(path, body, timeoutMs);
  } finally {
    gateway.close();
  }
}

function membersLeaderLast(state: StackState): readonly string[] {
  const targets = respondingMemberNames('etcd', state).map((name) => createMemberTarget('etcd', name, state));
  return sortForShutdown(targets, state, () => etcdLeadership).map(({ name }) => name);
}

const sizeOf = (name: string, { report }: StackState): number | null =>
  report.etcd?.members.find((row) => row.name === name)?.dbBytes ?? null;

/** Defragments the members one at a time and returns the number of bytes freed. */
async function defragmentAll(context: ActionRunContext): Promise<number> {
  const { dependencies, log, signal, stackState } = context;
  const names = membersLeaderLast(dependencies.stackState() ?? stackState);
  let freed = 0;
  for (const [index, name] of names.entries()) {
    const remaining = formatList(names.slice(index));
    if (signal.aborted) throw new StackError('precondition.interrupted', `interrupted: ${remaining} not defragmented`);

    const before = dependencies.stackState() ?? stackState;
    await callEtcdMember(dependencies, name, '/v3/maintenance/defragment', {}, defragmentTimeoutMs);
    const since = Date.now();
    // A NOSPACE alarm outlasts this wait, because it is disarmed only after all members are defragmented.
    const after = await waitUntilReady(context, createTargetGoal(createMemberTarget('etcd', name, before)), {
      since,
      before,
    });
    await waitUntilReady(context, createSystemGoal('etcd'), { since, before });

    const from = sizeOf(name, before);
    const to = sizeOf(name, after);
    freed += Math.max(0, (from ?? 0) - (to ?? 0));
    log(`${name} defragmented from ${formatBytes(from)} to ${formatBytes(to)}`);
  }
  return freed;
}

const defragmentEffects = (names: readonly string[]): readonly string[] => [
  'Each member is unavailable while it rewrites its database, usually for less than a second; the others keep running.',
  `Members are defragmented one at a time: ${formatList(names)}.`,
];

const defragmentCommands = (names: readonly string[]): readonly string[] =>
  names.map((name) => `POST /v3/maintenance/defragment {}   # on ${name}`);

export const etcdDefragmentAction: Action = {
  ...clusterActionDefaults,
  id: 'etcd.defragment',
  label: 'Defragment',
  description: 'Returns unused space in the etcd database to the file system, one member at a time, the leader last.',
  danger: 'disrupts',
  unavailable: (_target, state) => (state.report.etcd?.leader == null ? 'etcd has no leader' : null),
  async preview({ stackState }) {
    const names = membersLeaderLast(stackState);
    return createActionPreview({
      effects: defragmentEffects(names),
      commands: defragmentCommands(names),
      choices: [{ id: 'go', label: 'defragment' }],
    });
  },
  async run(context) {
    const names = membersLeaderLast(context.dependencies.stackState() ?? context.stackState);
    const freed = await defragmentAll(context);
    return `${formatList(names)} defragmented, ${formatBytes(freed)} freed`;
  },
};

/** Returns the alarms that the members report, with member ids in the decimal form that etcd expects. */
const listAlarms = ({ snapshot }: StackState): readonly { readonly memberID: string; readonly alarm: string }[] => {
  const reported = (snapshot.etcd ?? []).flatMap(({ reading }) =>
    reading.status === 'ok' ? (reading.value?.alarms ?? []) : [],
  );
  const unique = new Map(reported.map((alarm) => [`${alarm.memberId} ${alarm.alarm}`, alarm]));
  // Sorted, so that a preview does not depend on the order in which a member lists them.
  return [...unique]
    .sort(([a], [b]) => a.localeCompare(b))
    .map(([, { memberId, alarm }]) => ({ memberID: BigInt(`0x${memberId}`).toString(), alarm }));
};

async function disarmAlarms(
  { dependencies, stackState, log, signal }: ActionRunContext,
  isSelected: (alarm: { readonly alarm: string }) => boolean = () => true,
): Promise<void> {
  const state = dependencies.stackState() ?? stackState;
  const [viaMember = ''] = membersLeaderLast(state);
  for (const alarm of listAlarms(state).filter(isSelected)) {
    await callEtcdMember(
      dependencies,
      viaMember,
      '/v3/maintenance/alarm',
      { action: 'DEACTIVATE', ...alarm },
      requestTimeoutMs,
    );
    log(`${alarm.alarm} alarm disarmed`);
  }

  const what = 'the alarms are cleared';
  await dependencies.waitUntil((after) => !listAlarms(after).some(isSelected), { timeoutMs: 15_000, what, signal });
}

const disarmCommand = (alarm: object): string =>
  `POST /v3/maintenance/alarm ${JSON.stringify({ action: 'DEACTIVATE', ...alarm })}`;

export const etcdDisarmAlarmAction: Action = {
  ...clusterActionDefaults,
  id: 'etcd.disarm',
  label: 'Disarm alarm',
  description: 'Clears the alarms that make etcd reject writes.',
  danger: 'disrupts',
  unavailable: (_target, state) => (listAlarms(state).length > 0 ? null : 'no alarm is active'),
  async preview({ stackState }) {
    const alarms = listAlarms(stackState);
    const [viaMember] = membersLeaderLast(stackState);
    if (alarms.length === 0 || viaMember === undefined) return refusedPreview('no alarm is active');

    const warning = 'The next write raises the NOSPACE alarm again unless you use the action "Free space" first.';
    return createActionPreview({
      effects: ['etcd accepts writes again.', ...(alarms.some(isNoSpaceAlarm) ? [warning] : [])],
      commands: alarms.map(disarmCommand),
      choices: [{ id: 'go', label: 'disarm' }],
    });
  },
  async run(context) {
    await disarmAlarms(context);
    return 'all alarms are cleared';
  },
};

const isNoSpaceAlarm = ({ alarm }: { readonly alarm: string }): boolean => alarm === 'NOSPACE';

/** Recovers etcd from a full database, in the order that the etcd docs require (op-guide/maintenance, "Space quota"). */
export const etcdFreeSpaceAction: Action = {
  ...clusterActionDefaults,
  id: 'etcd.free-space',
  label: 'Free space',
  description: 'Compacts the key history, defragments every member and disarms the NOSPACE alarm.',
  danger: 'disrupts',
  unavailable: etcdDefragmentAction.unavailable,
  async preview({ stackState }) {
    const names = membersLeaderLast(stackState);
    const alarms = listAlarms(stackState).filter(isNoSpaceAlarm);
    return createActionPreview({
      effects: [
        'Keys keep their current values, but older revisions can no longer be read. Watches continue.',
        ...defragmentEffects(names),
        ...(alarms.length > 0 ? ['Then etcd accepts writes again.'] : []),
      ],
      commands: [
        'POST /v3/kv/compaction {"revision":"…","physical":true}   # the current revision',
        ...defragmentCommands(names),
        ...alarms.map(disarmCommand),
      ],
      choices: [{ id: 'go', label: 'free space' }],
    });
  },
  async run(context) {
    const { dependencies, stackState, log } = context;
    const [viaMember = ''] = membersLeaderLast(dependencies.stackState() ?? stackState);
    const { header } = await callEtcdMember(dependencies, viaMember, '/v3/maintenance/status', {}, requestTimeoutMs);
    const revision = stringOrEmpty(recordOrEmpty(header).revision);
    await callEtcdMember(
      dependencies,
      viaMember,
      '/v3/kv/compaction',
      { revision, physical: true },
      defragmentTimeoutMs,
    ).catch((error: unknown) => {
      // etcd refuses to compact the same revision twice, and the revision advances only with a write.
      const isCompacted = error instanceof StackError && /required revision has been compacted/.test(error.message);
      if (!isCompacted) throw error;
    });
    log(`history compacted up to revision ${revision}`);

    const freed = await defragmentAll(context);
    if (listAlarms(dependencies.stackState() ?? stackState).some(isNoSpaceAlarm))
      await disarmAlarms(context, isNoSpaceAlarm);
    return `${formatBytes(freed)} freed`;
  },
};

/** Asks each system in which order its members must return, and which start would lose the newest data. */
import { StackError } from '../base/errors.ts';
import { formatList, sanitizeLine } from '../base/format.ts';
import { displayName } from '../base/replicas.ts';
import type { SystemName } from '../base/topology.ts';
import type { MemberAccess } from '../model/access.ts';
import type { StackState } from '../model/view.ts';
import type { ContainerDetails } from '../platform/container.ts';
import type { Platform } from '../platform/platform.ts';
import { systemNames } from '../systems/by-system.ts';
import {
  anyOrder,
  askForLeader,
  listStartedContainers,
  mergeStartOrders,
  refuseStart,
  type StartContext,
  type StartOrder,
  type StoredMember,
  startTaskTimeoutMs,
} from '../systems/contract/actions/start-order.ts';
import type { FindStoredData } from '../systems/contract/data-rules.ts';
import { findNetworkLoss } from '../systems/find/network-loss.ts';
import { recogniseContainerRole } from '../systems/find/recognise.ts';
import type { Startup } from './directories.ts';
import { checkReads } from './failed-reads.ts';
import { createRestartReader } from './next-start.ts';
import { dataRulesBySystem } from './rules.ts';

/** Enough for a Sentinel's configuration, and for the header of a data file. */
export const maxStateBytes = 256 * 1_024;

/**
 * The members from `listMembers` must read through the platform that it is given, which records failures. A read that
 * fails twice is a danger, because it is then unknown which member has the newest data.
 * `leader` is the member that has the newest data according to the user. `waiting` has the containers that an
 * interrupted start had yet to start, and the result's `deferred` those that this one starts only after a task.
 */
export async function orderStart(
  platform: Platform,
  listMembers: (reader: Platform) => readonly StoredMember[],
  leader: string | null = null,
  waiting: readonly string[] = [],
): Promise<StartOrder & { readonly deferred: readonly string[] }> {
  const reads = checkReads(platform);
  const members = listMembers(reads.platform);
  // No order is needed if the change neither starts a member nor waits for one.
  if (leader === null && !members.some(({ isStarted, isAwaited }) => isStarted || isAwaited))
    return { ...anyOrder, deferred: [] };

  const pending = [...dataRulesBySystem].map(async ([system, { loadStartOrder }]): Promise<StartOrder> => {
    const own = members.filter((member) => member.system === system);
    if (loadStartOrder === undefined || own.length === 0) return anyOrder;
    const orderSystem = await loadStartOrder(findStoredData);
    const order = await orderSystem(members, leader).catch((error: unknown) => {
      if (!(error instanceof StackError)) throw error;
      return refuseUnread(error.message);
    });
    const isDecided = order.stages.length + order.dangers.length > 0 || own.some(({ name }) => name === leader);
    return isDecided ? order : mergeStartOrders([order, continueStart(system, own, waiting)]);
  });
  const orders = await Promise.all(pending);
  const failure = reads.failure();
  const order = failure === null ? mergeStartOrders(orders) : refuseUnread(failure);
  const dangers = order.dangers.map((danger) => ({ ...danger, text: sanitizeLine(danger.text) }));
  return { ...order, dangers, deferred: orders.flatMap(listDeferred) };
}

function listDeferred({ stages }: StartOrder): readonly string[] {
  const firstTask = stages.findIndex(({ task }) => task !== undefined);
  return firstTask < 0 ? [] : stages.slice(firstTask + 1).flatMap(({ containers }) => containers);
}

/**
 * Finishes an interrupted start in which the system no longer sees a danger. Its first stage may have hidden that: an
 * etcd that was empty has files as soon as it runs, although Patroni has yet to write its keys there.
 */
function continueStart(system: SystemName, members: readonly StoredMember[], waiting: readonly string[]): StartOrder {
  const later = members.filter(({ container, isStarted }) => isStarted && waiting.includes(container));
  const first = members.filter(({ container }) => !waiting.includes(container));
  if (later.length === 0 || members.every(({ missingVolume }) => missingVolume !== null)) return anyOrder;
  if (!first.some(({ state }) => state === 'running')) {
    const describe = (member: StoredMember): string =>
      first.includes(member) ? 'was to start first' : 'was to follow';
    const candidates = members.map((member) => ({ name: member.name, holds: describe(member) }));
    return askForLeader('the last start was interrupted, and its first members have stopped since', candidates);
  }

  const what = `${formatList(first.map(({ name }) => name))} can lead`;
  function hasLeader({ report }: StackState): boolean {
    const own = report[system];
    return own != null && ('leader' in own ? own.leader : 'master' in own && own.master) != null;
  }
  async function run({ dependencies, signal }: StartContext): Promise<void> {
    await dependencies.refresh();
    await dependencies.waitUntil(hasLeader, { timeoutMs: startTaskTimeoutMs, what, signal });
  }
  return {
    ...anyOrder,
    stages: [
      { containers: listStartedContainers(first), task: { what, run } },
      { containers: listStartedContainers(later) },
    ],
    effects: [`Finishes an interrupted start: ${formatList(later.map(({ name }) => name))} must wait for a leader.`],
  };
}

const findStoredData: FindStoredData = async (member) =>
  (await dataRulesBySystem.get(member.system)?.findStoredData?.(member)) ?? 'unknown';

const refuseUnread = (why: string): StartOrder =>
  refuseStart(`cannot tell which member has the newest data: ${why}; try again`);

export const findSystem = (startup: Startup): SystemName | undefined => {
  const role = recogniseContainerRole(startup);
  return systemNames.find((name) => name === role);
};

function findState(details: ContainerDetails): StoredMember['state'] {
  const { state } = details.container;
  if (state === 'running') return findNetworkLoss(details)?.kind === 'network' ? 'suspended' : 'running';
  return state === 'paused' ? 'suspended' : 'stopped';
}

export type MemberSource = {
  readonly platform: Platform;
  /** Discovers the running members. */
  access(): Promise<readonly MemberAccess[]>;
};

/** Returns null unless the container runs a member. `isStarted` says whether the planned change will start it. */
export function describeStoredMember(
  { platform, access }: MemberSource,
  details: ContainerDetails,
  isStarted: boolean,
): StoredMember | null {
  const system = findSystem(details);
  if (system === undefined) return null;

  const { container, hostname, networks, lastStartAt } = details;
  const state = findState(details);
  const addresses = networks.flatMap(({ address, aliases }) => [address, ...aliases]);
  const aliases = [container.name, container.service, hostname, ...addresses].filter((alias) => alias !== null);
  const run = { endedAt: container.finishedAt ?? null, isCleanExit: container.exitCode === 0 };

  const readFiles: StoredMember['readFiles'] = async (paths, reading = maxStateBytes) => {
    const files = await platform.openFiles?.();
    if (files === undefined) throw new StackError('precondition.unsupported', 'this platform cannot read their files');
    return Promise.all(paths.map((path) => files.readEntry(container.id, path, reading)));
  };
  const mountPaths =
    details.mounts?.filter(({ isReadOnly }) => !isReadOnly).map(({ destination }) => destination) ?? [];
  return {
    name: displayName(container),
    container: container.name,
    project: container.project,
    system,
    aliases: aliases.map((alias) => alias.toLowerCase()),
    state,
    isStarted,
    startup: details,
    run: lastStartAt === undefined ? null : { ...run, startedAt: lastStartAt },
    missingVolume: null,
    mountPaths,
    readSettings: createRestartReader(platform, details),
    readFiles,
    hasMountedFiles: async () =>
      (await readFiles(mountPaths)).some((entry) => entry?.kind === 'folder' && !entry.isEmpty),
    findAccess: async () => (await access()).find(({ member }) => member.container === container.name) ?? null,
  };
}

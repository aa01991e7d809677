/** Asks each system in which order its members must return, and which start would lose the newest data. */
import { StackError } from '../base/errors.ts';
import { sanitizeLine } from '../base/format.ts';
import { displayName } from '../base/replicas.ts';
import type { SystemName } from '../base/topology.ts';
import { retryOnce } from '../base/wait.ts';
import type { MemberAccess } from '../model/access.ts';
import type { ContainerDetails } from '../platform/container.ts';
import { logTimeoutMs, streamLogLines, type TimedLine } from '../platform/log-lines.ts';
import type { Platform } from '../platform/platform.ts';
import { systemNames } from '../systems/by-system.ts';
import {
  anyOrder,
  mergeStartOrders,
  refuseStart,
  type StartOrder,
  type StoredMember,
} from '../systems/contract/actions/start-order.ts';
import type { FindStoredData } from '../systems/contract/data-rules.ts';
import { findNetworkLoss } from '../systems/find/network-loss.ts';
import { recogniseContainerRole } from '../systems/find/recognise.ts';
import { findDataDirectory, type Startup } from './directories.ts';
import { checkReads } from './failed-reads.ts';
import { createRestartReader } from './next-start.ts';
import { dataRulesBySystem } from './rules.ts';

/** Enough for a Sentinel's configuration, and for the header of a data file. */
export const maxStateBytes = 256 * 1_024;
/** A replica without a master logs three lines a second. */
const logLineCount = 5_000;

/**
 * The members from `listMembers` must read through the platform that it is given, which records failures. A read that
 * fails twice is a danger, because it is then unknown which member has the newest data.
 * `leader` is the member that has the newest data according to the user.
 */
export async function orderStart(
  platform: Platform,
  listMembers: (reader: Platform) => readonly StoredMember[],
  leader: string | null = null,
): Promise<StartOrder> {
  const reads = checkReads(platform);
  const members = listMembers(reads.platform);
  // No order is needed if the change neither starts a member nor waits for one.
  if (leader === null && !members.some(({ isStarted, isAwaited }) => isStarted || isAwaited)) return anyOrder;

  const orders = [...dataRulesBySystem].map(async ([system, { loadStartOrder }]): Promise<StartOrder> => {
    if (loadStartOrder === undefined || !members.some((member) => member.system === system)) return anyOrder;
    const order = await loadStartOrder(findStoredData);
    return order(members, leader).catch((error: unknown) => {
      if (!(error instanceof StackError)) throw error;
      return refuseUnread(error.message);
    });
  });
  const merged = mergeStartOrders(await Promise.all(orders));
  const failure = reads.failure();
  const order = failure === null ? merged : refuseUnread(failure);
  return { ...order, dangers: order.dangers.map((danger) => ({ ...danger, text: sanitizeLine(danger.text) })) };
}

const findStoredData: FindStoredData = async (member) =>
  (await dataRulesBySystem.get(member.system)?.findStoredData?.(member)) ?? 'unknown';

const refuseUnread = (why: string): StartOrder =>
  refuseStart(`cannot tell which member has the newest data: ${why}; try again`);

export const findSystem = (startup: Startup): SystemName | undefined => {
  const role = recogniseContainerRole(startup);
  return systemNames.find((name) => name === role);
};

/** Whether a stopped member's data directory is missing or empty. False if its settings do not show the directory. */
export async function hasEmptyDirectory(startup: Startup, readFiles: StoredMember['readFiles']): Promise<boolean> {
  const directory = findDataDirectory(startup);
  if (directory === null) return false;
  const [folder] = await readFiles([directory]);
  return folder?.isEmpty ?? true;
}

function findState(details: ContainerDetails): StoredMember['state'] {
  const { state } = details.container;
  if (state === 'running') return findNetworkLoss(details)?.kind === 'network' ? 'suspended' : 'running';
  return state === 'paused' ? 'suspended' : 'stopped';
}

/** Returns the recent lines that match `pattern`, and the log's last line even if it does not match. */
async function readLog(platform: Platform, id: string, pattern: RegExp): Promise<readonly TimedLine[]> {
  const lines: TimedLine[] = [];
  let last: TimedLine[] = [];
  function onLine(line: TimedLine): void {
    const isMatch = pattern.test(line.text);
    if (isMatch) lines.push(line);
    last = isMatch ? [] : [line];
  }

  const consumer = { signal: AbortSignal.timeout(logTimeoutMs), onLine, mayContinue: () => true };
  await streamLogLines({ platform, id }, { tail: logLineCount }, consumer).catch((error: unknown) => {
    // With a logging driver such as `none`, the engine answers 501 (moby daemon/logs.go).
    const status =
      error instanceof StackError ? (error.cause as { statusCode?: number } | undefined)?.statusCode : null;
    if (status !== 501) throw error;
  });
  return [...lines, ...last];
}

export type MemberSource = {
  readonly platform: Platform;
  /** Discovers the running members. It is called only if their logs do not show their roles. */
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

  const readFiles: StoredMember['readFiles'] = async (paths, maxBytes = maxStateBytes) => {
    const files = await platform.openFiles?.();
    if (files === undefined) throw new StackError('precondition.unsupported', 'this platform cannot read their files');
    return Promise.all(paths.map((path) => files.readEntry(container.id, path, maxBytes)));
  };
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
    mountPaths: details.mounts?.filter(({ isReadOnly }) => !isReadOnly).map(({ destination }) => destination) ?? [],
    readSettings: createRestartReader(platform, details),
    readFiles,
    isEmpty: async () => state === 'stopped' && hasEmptyDirectory(details, readFiles),
    readLog: (pattern) => retryOnce(() => readLog(platform, container.id, pattern)),
    findAccess: async () => (await access()).find(({ member }) => member.container === container.name) ?? null,
  };
}

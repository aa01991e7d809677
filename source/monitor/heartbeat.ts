import type { EventInput } from '../base/events.ts';
import type { HeartbeatState } from '../base/heartbeat.ts';
import type { Member, SystemName } from '../base/topology.ts';
import type { DiscoveredStack, MemberAccess } from '../model/access.ts';
import type { Report } from '../model/report.ts';
import type { Snapshot } from '../model/snapshot.ts';
import { clustersIn } from '../stack/clusters.ts';
import { listCutOffMembers } from '../stack/cut-off-members.ts';
import type { System } from '../systems/system.ts';
import { systems } from '../systems/systems.ts';
import type { TunnelProblemCheck } from './members/poller.ts';

export type HeartbeatOptions = {
  /** Loads the heartbeat writer when it is first needed. If null, writes are sent only by `sendTestWrites`. */
  readonly open: (() => Promise<(emit: (event: EventInput) => void) => Promise<Heartbeat>>) | null;
  readonly loadTestWrite: () => Promise<(access: MemberAccess) => Promise<HeartbeatState | null>>;
  /** If true, write to any stack; otherwise write only to the stack that ships with paws-top. */
  readonly writesToAnyStack: boolean;
};

/**
 * Manages both kinds of test write. `updateTargets` keeps the heartbeat writer, which writes once a second, pointed at
 * the current members. `sendTestWrites` writes just once to each leader, for callers that have no heartbeat.
 */
export function createHeartbeatController(
  options: HeartbeatOptions | null,
  emit: (result: EventInput) => void,
  tunnelProblemOf: TunnelProblemCheck,
) {
  let opening: Promise<Heartbeat | null> | null = null;
  /** Why the writer could not be opened. Each report tries again. */
  let openFailure: { readonly error: unknown } | null = null;
  /** The writer, once `opening` has produced it. */
  let opened: Heartbeat | null = null;
  /** The members that may be written to. */
  let access: readonly MemberAccess[] = [];
  /** The part of `access` that is in the selected cluster. */
  let selectedAccess: readonly MemberAccess[] = [];
  /** The part of `selectedAccess` that the writer is using now. */
  let currentTargets: readonly MemberAccess[] = [];
  /** The targets that are cut off from their network, so that only paws-top can reach them. */
  let cutOffTargets: readonly MemberAccess[] = [];
  let isClosed = false;
  /** The results of the single writes of `sendTestWrites`. They are reported only while there is no writer. */
  const testWrites = new Map<string, NonNullable<Snapshot['testWrites']>[number]>();
  /** The single writes for which paws-top lacks permission, on servers that the heartbeat would not write to. */
  const forbiddenWrites = new Map<string, HeartbeatState>();

  const hasTunnelProblem = (target: MemberAccess): boolean => tunnelProblemOf(target) !== null;

  async function open(load: NonNullable<HeartbeatOptions['open']>): Promise<Heartbeat> {
    const openHeartbeat = await load();
    const heartbeat = await openHeartbeat((event) => {
      // Drop events while our tunnel to a target is down, since that target is removed only at the next report.
      if (!isClosed && !currentTargets.some(hasTunnelProblem)) emit(event);
    });
    opened = heartbeat;
    openFailure = null;
    heartbeat.setMembers(currentTargets, cutOffTargets);
    return heartbeat;
  }

  function setTargets(targets: readonly MemberAccess[], cutOff: readonly MemberAccess[]): void {
    currentTargets = targets;
    cutOffTargets = cutOff;
    opened?.setMembers(targets, cutOff);
  }

  function startOpening(load: NonNullable<HeartbeatOptions['open']>): void {
    opening ??= open(load).catch((error: unknown) => {
      // The writer did open, and its `setMembers` threw. Opening it again would create a second writer.
      if (opened !== null) throw error;
      openFailure = { error };
      opening = null;
      return null;
    });
  }

  return {
    /** Takes each discovery result. `selected` is `stack` restricted to the cluster that `--cluster` names. */
    follow(stack: DiscoveredStack, selected: DiscoveredStack): void {
      if (options === null || isClosed) return;
      const mayWrite = (options.writesToAnyStack || stack.shipped === true) && !stack.otherFolder;
      access = mayWrite ? stack.access : [];
      selectedAccess = mayWrite ? selected.access : [];
    },
    /** Targets only the first cluster of each system, because rows missing from another one would count as data loss. */
    updateTargets(report: Report, snapshot: Snapshot): void {
      if (options === null || isClosed) return;

      // Try again, and throw the last failure, which keeps the verdict from being ok until the writer has opened.
      if (openFailure !== null && options.open !== null) {
        startOpening(options.open);
        throw openFailure.error;
      }

      const isInReport = ({ system, name }: Member) =>
        report[system]?.members.some((row) => row.name === name) === true;
      const targets = selectedAccess.filter((target) => isInReport(target.member) && !hasTunnelProblem(target));
      const cutOff = targets.filter(({ member }) =>
        listCutOffMembers(snapshot, member.system).some(({ name }) => name === member.name),
      );
      if (isSameList(targets, currentTargets) && isSameList(cutOff, cutOffTargets)) return;

      // Failures of our own tunnel reveal nothing about the stack. An empty list makes the writer forget them.
      if (currentTargets.some(hasTunnelProblem)) opened?.setMembers([], []);
      setTargets(targets, cutOff);
      if (targets.length > 0 && options.open !== null) startOpening(options.open);
    },
    /** Closes the writer's connections and forgets its last write. The next `updateTargets` starts it again. */
    pause: (): void => setTargets([], []),
    read: (): Pick<Snapshot, 'heartbeat' | 'testWrites' | 'forbiddenWrites'> => {
      if (opened === null)
        return {
          ...(testWrites.size > 0 && { testWrites: [...testWrites.values()] }),
          ...(forbiddenWrites.size > 0 && { forbiddenWrites: [...forbiddenWrites.values()] }),
        };
      const heartbeat = opened.read();
      return Object.keys(heartbeat).length === 0 ? {} : { heartbeat };
    },
    async sendTestWrites(report: Report | null, cluster?: string | null): Promise<void> {
      if (report === null) return;
      const targets = access.filter(({ member }) =>
        listWriteTargets(report, member.system, cluster).includes(member.name),
      );
      if (options === null || targets.length === 0) return;

      const heartbeatLeaders = selectedAccess.filter(({ member }) => leadsFirstCluster(member, report));
      const sendWrite = await options.loadTestWrite();
      async function writeTo(target: MemberAccess): Promise<void> {
        const { system, name } = target.member;
        const state = await sendWrite(target);
        // If a write could not be sent, keep the result of the previous one, which may be a failure.
        if (state === null) return;

        const key = `${system} ${name}`;
        testWrites.delete(key);
        forbiddenWrites.delete(key);
        // A denied write is a failure only on a leader that the heartbeat uses. Elsewhere it is reported separately.
        if (state.isForbidden && !heartbeatLeaders.includes(target)) forbiddenWrites.set(key, state);
        else testWrites.set(key, { ...state, system });
      }
      await Promise.all(targets.map(writeTo));
    },
    async close(): Promise<void> {
      isClosed = true;
      const heartbeat = await opening;
      await heartbeat?.close();
    },
  };
}

const isSameList = (a: readonly MemberAccess[], b: readonly MemberAccess[]): boolean =>
  a.length === b.length && a.every((entry, index) => entry === b[index]);

/** Names the leaders and standalone servers to write to. `--cluster` selects a standalone server only by its name. */
function listWriteTargets(report: Report, system: SystemName, selected?: string | null): readonly string[] {
  const { leader, standaloneMembers, writes }: System = systems[system];
  if (writes?.testWrite === undefined) return [];

  const clusters = clustersIn(report, system);
  const leaders = clusters.map((cluster) => leader?.(cluster.report)).filter((name) => name != null);
  const standalone = clusters.flatMap((cluster) => standaloneMembers?.(cluster.report) ?? []);
  return [...leaders, ...standalone.filter((name) => selected == null || name === selected)];
}

const leadsFirstCluster = ({ system, name }: Member, report: Report): boolean =>
  name === findFirstClusterLeader(report, system);

function findFirstClusterLeader(report: Report, system: SystemName): string | null {
  const { leader }: System = systems[system];
  const firstCluster = report[system];
  return (firstCluster && leader?.(firstCluster)) ?? null;
}

export type Heartbeat = {
  /**
   * Sets the members to write to; an empty list pauses the heartbeat. A write to a `cutOff` member counts as failed.
   */
  setMembers(access: readonly MemberAccess[], cutOff: readonly MemberAccess[]): void;
  /** Returns the current state per system, with times in epoch ms. */
  read(): NonNullable<Snapshot['heartbeat']>;
  close(): Promise<void>;
};

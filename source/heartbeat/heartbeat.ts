/**
 * Runs the heartbeat: one writer for each system, whose notices become events. Each paws-top process stores its value under
 * a name of its own, and removes it on exit. If the process dies instead, the watchdog or a later process removes it.
 */
import { hostname } from 'node:os';
import type { EventInput } from '../base/events.ts';
import { formatElapsed, sanitizeLine } from '../base/format.ts';
import type { HeartbeatState } from '../base/heartbeat.ts';
import { currentProcessIdentity, isProcessAlive } from '../base/process/identity.ts';
import type { SystemName } from '../base/topology.ts';
import type { MemberAccess } from '../model/access.ts';
import type { Heartbeat } from '../monitor/heartbeat.ts';
import type { Cleanup, RegisterCleanup } from '../platform/faults/undo-steps.ts';
import type { HeartbeatConnection, OpenHeartbeatConnection } from '../systems/contract/heartbeat.ts';
import type { System } from '../systems/system.ts';
import { systems } from '../systems/systems.ts';
import { type HeartbeatNotice, type HeartbeatWriter, startHeartbeatWriter } from './writer.ts';

/** Processes on other machines cannot be checked, so their heartbeat entries count as abandoned after a day. */
const remoteExpiryMs = 86_400_000;

/** Overwrites one value in each system once per second, and emits events when writes stop and resume. */
export async function openHeartbeat(
  emit: (event: EventInput) => void,
  registerCleanup?: RegisterCleanup,
): Promise<Heartbeat> {
  const owner = await currentProcessIdentity();
  const heartbeatName = `${hostname()}/${owner.pid}/${owner.startedAt}`;
  const writers = new Map<string, HeartbeatWriter>();
  let cleanup: Promise<Cleanup> | undefined;

  /**
   * Makes a connection register the heartbeat's removal with the watchdog, before the first write. That is done only after
   * the first login, so that the watchdog inherits a password that the user had to type.
   */
  const withCleanup = (connection: HeartbeatConnection): HeartbeatConnection => ({
    ...connection,
    async check() {
      if (!(await connection.check())) return false;
      cleanup ??= registerCleanup?.({ op: 'remove-heartbeat', name: 'the heartbeat', writer: heartbeatName });
      await cleanup;
      return true;
    },
  });

  for (const [system, { writes }] of Object.entries<System>(systems)) {
    const open = await writes?.heartbeat?.();
    if (open === undefined) continue;
    const onNotice = (notice: HeartbeatNotice) => emit(noticeToEvent(system as SystemName, notice));
    const connect: OpenHeartbeatConnection = (access, name) => withCleanup(open(access, name));
    writers.set(system, startHeartbeatWriter(connect, heartbeatName, isAbandoned, onNotice));
  }

  return {
    setMembers(access, cutOff) {
      for (const [system, writer] of writers) {
        const targets = access.filter((entry) => isReachableMember(system, entry) && !cutOff.includes(entry));
        const cutOffNames = cutOff.filter(({ member }) => member.system === system).map(({ member }) => member.name);
        writer.setMembers(targets, cutOffNames);
      }
    },
    read() {
      const states: Record<string, HeartbeatState> = {};
      for (const [system, writer] of writers) {
        const state = writer.state();
        if (state === null) continue;

        const { member, stoppedAt, why } = state;
        states[system] = { member, since: stoppedAt === null ? null : monotonicToEpochMs(stoppedAt), why };
      }
      return states;
    },
    async close() {
      const areClean = await Promise.all([...writers.values()].map((writer) => writer.close()));
      const registered = await cleanup;
      if (areClean.every(Boolean)) await registered?.cancel();
      else registered?.start();
    },
  };
}

/** Whether the member belongs to the system and has an endpoint. For Patroni, the PostgreSQL endpoint is used. */
const isReachableMember = (system: string, memberAccess: MemberAccess): boolean =>
  memberAccess.member.system === system && (memberAccess.postgres ?? memberAccess).endpoint !== null;

const monotonicToEpochMs = (at: number): number => Math.round(Date.now() - performance.now() + at);

/** Whether a heartbeat entry may be removed. `name` is host/pid/start time, and `value` the time of its last write. */
export async function isAbandoned(name: string, value: number): Promise<boolean> {
  const [host, pid, startedAt = ''] = name.split('/');
  if (host !== hostname()) return Date.now() - value > remoteExpiryMs;
  return !(await isProcessAlive({ pid: Number(pid), startedAt }));
}

function noticeToEvent(system: SystemName, notice: HeartbeatNotice): EventInput {
  const { member } = notice;
  const common = { at: monotonicToEpochMs(notice.at), source: 'paws-top', system, subject: member } as const;
  const topic = `${system}.writable`;
  if (notice.kind === 'forbidden') {
    const text = `heartbeat disabled: ${member} denied the write: ${sanitizeLine(notice.why)}`;
    return { ...common, code: `${system}.heartbeat-denied`, level: 'warning', text };
  }
  if (notice.kind !== 'resumed') {
    const text = `writes are not acknowledged: ${sanitizeLine(notice.why)}`;
    return { ...common, code: `${system}.not-writable`, level: 'bad', text, fact: { topic, value: 'no' } };
  }

  const { outageMs, lostMs } = notice;
  return {
    ...common,
    code: `${system}.writable`,
    level: (lostMs ?? 0) === 0 ? 'good' : 'bad',
    text: `${member} accepts writes again after ${formatElapsed(outageMs)}; ${describeLoss(lostMs)}`,
    fact: { topic, value: 'yes' },
    isRepeatable: true,
    ...(lostMs !== null && { lostMs }),
  };
}

function describeLoss(lostMs: number | null): string {
  if (lostMs === null) return 'data loss is unknown, because test writes store nothing on this server';
  return lostMs === 0 ? 'no data loss' : `data loss: ${formatElapsed(lostMs)} of acknowledged writes`;
}

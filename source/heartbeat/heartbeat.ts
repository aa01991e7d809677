import { hostname } from 'node:os';
import type { EventInput } from '../base/events.ts';
import { elapsed, sanitizeLine } from '../base/format.ts';
import type { SystemName as Name } from '../base/topology.ts';
import { isAlive, type Owner, thisProcess } from '../drills/journal/owner.ts';
import type { Access } from '../engine/types.ts';
import type { Snapshot } from '../stack/snapshot.ts';
import type { System } from '../systems/system.ts';
import { systems } from '../systems/systems.ts';
import { type HeartbeatNotice, type HeartbeatWriter, startHeartbeatWriter } from './pulse.ts';

/** Processes on other machines cannot be checked, so their heartbeat entries count as abandoned after a day. */
const remoteExpiryMs = 86_400_000;

export type Heartbeat = {
  /** Sets the members to write to. With an empty list, the heartbeat pauses. */
  follow(access: readonly Access[]): void;
  /** Returns the current state per system, with times in epoch ms. */
  read(): NonNullable<Snapshot['heartbeat']>;
  close(): Promise<void>;
};

/** Overwrites one value in each system once per second, and emits events when writes stop and resume. */
export async function openHeartbeat(emit: (event: EventInput) => void): Promise<Heartbeat> {
  const owner = await thisProcess();
  const heartbeatName = `${hostname()}/${owner.pid}/${owner.startedAt}`;
  const pulses = new Map<string, HeartbeatWriter>();
  for (const [system, { writes }] of Object.entries<System>(systems)) {
    const open = await writes?.beat?.();
    if (open === undefined) continue;
    pulses.set(
      system,
      startHeartbeatWriter(open, heartbeatName, isAbandoned, (notice) => emit(eventOf(system, notice))),
    );
  }
  return {
    follow(access) {
      for (const [system, pulse] of pulses)
        pulse.follow(access.filter((memberAccess) => isReachableMember(system, memberAccess)));
    },
    read: () =>
      Object.fromEntries(
        [...pulses].flatMap(([system, pulse]) => {
          const state = pulse.state();
          if (state === null) return [];
          const { member, stoppedAt, why } = state;
          return [[system, { member, since: stoppedAt === null ? null : epochOf(stoppedAt), why }]];
        }),
      ),
    async close() {
      await Promise.all([...pulses.values()].map((pulse) => pulse.close()));
    },
  };
}

/** Whether the member belongs to the system and has an endpoint. For Patroni, the PostgreSQL endpoint is used. */
const isReachableMember = (system: string, memberAccess: Access): boolean =>
  memberAccess.member.system === system && (memberAccess.postgres ?? memberAccess).endpoint !== null;

const epochOf = (at: number): number => Math.round(Date.now() - performance.now() + at);

/** Whether a stored heartbeat entry belongs to a process that has exited. */
async function isAbandoned(name: string, value: number): Promise<boolean> {
  const [host, pid, startedAt = ''] = name.split('/');
  if (host !== hostname()) return Date.now() - value > remoteExpiryMs;
  const owner: Owner = { pid: Number(pid), startedAt };
  return !(await isAlive(owner));
}

function eventOf(system: string, notice: HeartbeatNotice): EventInput {
  const { member } = notice;
  const at = epochOf(notice.at);
  const common = { at, source: 'paws-top', system: system as Name, subject: member } as const;
  const topic = `${system}.writable`;
  switch (notice.kind) {
    case 'forbidden':
      return { ...common, level: 'warning', text: `no heartbeat: ${member} says ${sanitizeLine(notice.why)}` };
    case 'stopped':
      return {
        ...common,
        level: 'bad',
        text: `no write is acknowledged: ${sanitizeLine(notice.why)}`,
        fact: { topic, value: 'no' },
      };
    case 'back': {
      const { outageMs, lostMs } = notice;
      const lost = lostMs === 0 ? 'none that was acknowledged is lost' : `those of ${elapsed(lostMs)} before are lost`;
      return {
        ...common,
        level: lostMs === 0 ? 'good' : 'bad',
        text: `${member} acknowledges writes again after ${elapsed(outageMs)}; ${lost}`,
        fact: { topic, value: 'yes' },
        again: true,
        lostMs,
      };
    }
  }
}

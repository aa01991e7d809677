import { setTimeout as sleep } from 'node:timers/promises';
import { judge, neverRead, nextChange, type Reading } from '../../base/reading.ts';
import { type Container, isTunnel, type Member, type System } from '../../base/topology.ts';
import type { Access } from '../../engine/types.ts';
import { questionsOf } from '../../systems/by-system.ts';
import type { Probe } from '../../systems/kit/probe.ts';
import type { Members } from '../../systems/systems.ts';
import type { openProbe, Question } from '../probes.ts';
import type { CutOff } from './cut-off.ts';
import { createPoller, type Poller } from './poller.ts';

/** Opens a system's probe for one member. */
export type OpenProbe = typeof openProbe;

/** One poller per query. The first query is named after the system. */
type Pollers = ReadonlyMap<string, Poller<unknown>>;
type Entry = { readonly access: Access; readonly key: string; readonly pollers: Pollers };

/** Manages the pollers of all members, and updates their connections from discovery results. */
export function createMembers(ask: OpenProbe, deadlineMs: number, now: () => number, cutOff: CutOff) {
  const entries = new Map<string, Entry>();
  const idOf = (member: Member): string => `${member.system}:${member.name}`;

  function open(access: Access, before: Entry | undefined): Entry {
    const questions = questionsOf(access.member.system);
    const poller = (question: Question) =>
      createPoller<unknown>(
        () =>
          access.endpoint?.via === 'ssh'
            ? ask(question, access, deadlineMs).then(failingLate)
            : ask(question, access, deadlineMs),
        now,
        before?.pollers.get(question)?.attempts,
        () => cutOff(access),
      );
    return {
      access,
      key: JSON.stringify(access),
      pollers: new Map(questions.map(({ question }) => [question, poller(question)])),
    };
  }

  /** `redis` becomes `redis-1` when its service is scaled up, and keeps its readings. */
  const renamed = ({ system, container }: Member): Entry | undefined =>
    [...entries.values()].find(
      ({ access: { member } }) => container !== '' && member.system === system && member.container === container,
    );

  const close = ({ pollers }: Entry): void => {
    for (const poller of pollers.values()) poller.close();
  };

  return {
    /** Applies a discovery result: adds new members, reconnects changed ones and closes removed ones. */
    update(found: readonly Access[]): void {
      const seen = new Set<string>();
      for (const access of found) {
        const id = idOf(access.member);
        seen.add(id);
        const before = entries.get(id) ?? renamed(access.member);
        if (before?.key === JSON.stringify(access)) continue;
        if (before !== undefined) close(before);
        if (before !== undefined && idOf(before.access.member) !== id) entries.delete(idOf(before.access.member));
        entries.set(id, open(access, before));
      }
      for (const [id, entry] of entries) {
        if (seen.has(id)) continue;
        close(entry);
        entries.delete(id);
      }
    },
    /** Polls all members whose container is running. Resolves when each has responded or failed. */
    async poll(running: (container: string) => boolean, answered: () => void): Promise<void> {
      const asked: Promise<void>[] = [];
      for (const { access, pollers } of entries.values()) {
        if (access.member.container !== '' && !running(access.member.container)) continue;
        for (const poller of pollers.values()) {
          asked.push(poller.poll().then((done) => (done ? answered() : undefined)));
        }
      }
      await Promise.all(asked);
    },
    /** Returns the readings of one system, or null if the stack does not have that system. */
    read(
      system: System,
      members: readonly Member[],
      at: number,
      intervalMs: number,
      containers: ReadonlyMap<string, Container>,
    ): Members[System] | null {
      const own = members.filter((member) => member.system === system);
      if (own.length === 0) return null;
      return own.map((member) => {
        const entry = entries.get(idOf(member));
        const present = member.container === '' || isUp(containers.get(member.container));
        const readings = questionsOf(system).map(({ question, key }): [string, Reading<unknown>] => {
          const poller = entry?.pollers.get(question);
          const reading = poller === undefined ? neverRead : judge(poller.attempts, at, intervalMs, present);
          return [key, reading];
        });
        return {
          name: member.name,
          container: member.container,
          aliases: member.aliases,
          ...(member.cluster === undefined ? {} : { cluster: member.cluster }),
          ...(member.keptBy === undefined ? {} : { keptBy: member.keptBy }),
          via: entry?.access.endpoint?.via ?? null,
          ...Object.fromEntries(readings),
        };
      }) as unknown as Members[System];
    },
    /** Whether any member's first poll is still pending. On a remote stack it can take longer than the poll interval. */
    isAnyUnheard: (): boolean =>
      [...entries.values()].some(({ pollers }) =>
        [...pollers.values()].some(
          ({ attempts, asking }) => asking && attempts.at === null && attempts.problem === null,
        ),
      ),
    /** Whether a member behind a tunnel has not responded, which may mean that the tunnel is down. */
    isTunnelSilent: (): boolean =>
      [...entries.values()].some(
        ({ access, pollers }) =>
          isTunnel(access.endpoint?.via) &&
          [...pollers.values()].some(({ attempts, asking }) => asking || attempts.problem?.kind === 'timeout'),
      ),
    /** Returns when the next reading changes status purely through age, in epoch ms; null: never. */
    nextChange(at: number, intervalMs: number): number | null {
      const changes = [...entries.values()]
        .flatMap(({ pollers }) => [...pollers.values()])
        .flatMap((poller) => nextChange(poller.attempts, at, intervalMs) ?? []);
      return changes.length === 0 ? null : Math.min(...changes);
    },
    close(): void {
      for (const entry of entries.values()) close(entry);
      entries.clear();
    },
  };
}

const lineFirstMs = 100;

/** Delays failures. When ssh exits, all its connections drop at once, and the engine's loss must be detected first. */
const failingLate = (probe: Probe<unknown>): Probe<unknown> => ({
  ask: () => probe.ask().catch((error: unknown) => sleep(lineFirstMs).then(() => Promise.reject(error))),
  close: () => probe.close(),
});

/** A paused container counts as up: it keeps its role and its connections, and only fails to respond. */
export function isUp(container: Container | undefined): boolean {
  return container?.state === 'running' || container?.state === 'paused';
}

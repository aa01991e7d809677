import { setTimeout as sleep } from 'node:timers/promises';
import { StackError, toProblem } from '../base/errors.ts';
import { roleName } from '../base/format.ts';
import type { Member } from '../base/topology.ts';
import type { Access } from '../engine/types.ts';
import { createStore } from '../monitor/store.ts';
import { clustersIn, membersIn } from '../stack/clusters.ts';
import type { Report } from '../stack/report.ts';
import type { At, SessionRow, Sessions, SessionsSeen, SessionView } from '../systems/kit/sessions.ts';
import type { System } from '../systems/system.ts';
import { systems } from '../systems/systems.ts';
import type { Ground } from './naming.ts';
import type { Source } from './views.ts';

const everyMs = 1_000;
/** Minimum interval between rediscoveries, which run when a member or client may have moved or appeared. */
const surveyEveryMs = 3_000;

type Means = {
  /** Discovers the monitored members and their endpoints. */
  readonly survey: () => Promise<Ground>;
  /** Returns the latest report, or null if there is none yet. */
  readonly report: () => Report | null;
};
/** The open sources, keyed by their access as JSON. Scan progress is kept for as long as the key is unchanged. */
type Opened = Map<string, { readonly way: Access; readonly source: Source }>;

/** Polls the client sessions of all members for as long as a sessions view is open. */
export function createSessions({ survey, report }: Means): Sessions {
  const latest = createStore<SessionsSeen>();
  let surveyed: Ground | null = null;

  async function watch(view: SessionView, isHeld: () => boolean, signal: AbortSignal): Promise<void> {
    const { merged, unnamed } = await import('./views.ts');
    const opened: Opened = new Map();
    const close = (): void => {
      for (const { source } of opened.values()) source.close();
    };
    signal.addEventListener('abort', close);
    let ground: Ground | null = null;
    let surveyedAt = 0;
    let lookedFor = '';

    async function ask(): Promise<SessionsSeen> {
      if (ground === null) {
        ground = await survey();
        surveyed = ground;
        surveyedAt = performance.now();
        await follow(opened, view, signal.aborted ? [] : ground.access);
      }
      const on = ground;
      const answers = await Promise.allSettled(
        [...opened.values()].map(({ way, source }) => source.ask(placeOf(way.member, report()), on)),
      );
      const seen = merged(
        answers.flatMap((answer) => (answer.status === 'fulfilled' ? [answer.value] : [])),
        answers.flatMap((answer) => (answer.status === 'rejected' ? [toProblem(answer.reason).message] : [])),
      );
      const running = report()?.containers.filter(({ state }) => state === 'running');
      const around = `${running?.map(({ name }) => name)} ${unnamed(seen)}`;
      if (performance.now() - surveyedAt >= surveyEveryMs && (seen.unread.length > 0 || around !== lookedFor)) {
        lookedFor = around;
        ground = null;
      }
      return seen;
    }

    const isWanted = (): boolean => !signal.aborted && (!isHeld() || latest.get() === null);
    while (!signal.aborted) {
      const over = sleep(everyMs, undefined, { signal }).catch(() => {}); // the view was closed
      if (isWanted()) {
        const seen = await ask().catch((error: unknown) => ({
          rows: [],
          ...latest.get(),
          unread: [toProblem(error).message],
        }));
        if (isWanted()) latest.publish(seen);
      }
      await over;
    }
    close();
  }

  async function memberOf({ system, member }: SessionRow) {
    const way = surveyed?.access.find((one) => one.member.system === system && one.member.name === member);
    if (way === undefined) throw new StackError('precondition', `${member} is not here any more`);
    const { clients, title }: System = systems[system];
    return { way, title, ...(await clients?.()) };
  }

  return {
    watch(view = 'sessions', isHeld = () => false) {
      const leaving = new AbortController();
      latest.publish(null);
      void watch(view, isHeld, leaving.signal);
      return () => leaving.abort();
    },
    latest,
    async whole(row) {
      const { way, whole } = await memberOf(row);
      return whole?.(way, row) ?? row.query;
    },
    async explain(row) {
      const { way, title, explain } = await memberOf(row);
      if (explain === undefined) throw new StackError('rejected', `${title} makes no plans`);
      return explain(way, row);
    },
  };
}

async function follow(opened: Opened, view: SessionView, access: readonly Access[]): Promise<void> {
  const { openSource } = await import('./views.ts');
  const ways = new Map(access.map((way) => [JSON.stringify(way), way]));
  for (const [key, { source }] of opened) {
    if (ways.has(key)) continue;
    source.close();
    opened.delete(key);
  }
  for (const [key, way] of ways) {
    const source = opened.has(key) ? null : await openSource(view, way);
    if (source !== null) opened.set(key, { way, source });
  }
}

function placeOf({ system, name }: Member, report: Report | null): Omit<At, 'key'> {
  const { leader, writes }: System = systems[system];
  const row = report === null ? undefined : membersIn(report, system).find((one) => one.name === name);
  return {
    system,
    member: name,
    leads: report !== null && clustersIn(report, system).some((cluster) => leader?.(cluster.report) === name),
    role: writes?.through === undefined ? roleName(row !== undefined && 'role' in row ? row.role : null) : 'proxy',
  };
}

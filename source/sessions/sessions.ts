import { StackError, toProblem } from '../base/errors.ts';
import { roleDisplayName } from '../base/format.ts';
import { reportIfBug, restartOnError } from '../base/internal-errors.ts';
import type { Member } from '../base/topology.ts';
import { pause } from '../base/wait.ts';
import type { MemberAccess } from '../model/access.ts';
import type { Report } from '../model/report.ts';
import { createStore } from '../monitor/store.ts';
import { clustersIn, membersIn } from '../stack/clusters.ts';
import { systemNames } from '../systems/by-system.ts';
import type {
  MemberRowFields,
  QueryRow,
  SessionMonitor,
  SessionsState,
  SessionView,
} from '../systems/contract/sessions.ts';
import type { System } from '../systems/system.ts';
import { systems } from '../systems/systems.ts';
import type { SessionContext } from './naming.ts';
import type { SessionSource } from './source.ts';

const pollIntervalMs = 1_000;
/**
 * How often running statements are sampled. It is not a whole second, because samples would then always hit or always
 * miss what an application does on a timer.
 */
const sampleIntervalMs = 1_170;
/** Minimum interval between rediscoveries, which run when a member or client may have moved or appeared. */
const rediscoverEveryMs = 3_000;

type SessionsDependencies = {
  /** Discovers the monitored members and their endpoints. */
  readonly discover: () => Promise<SessionContext>;
  /** Returns the latest report, or null if there is none yet. */
  readonly report: () => Report | null;
};
type WatchConditions = { readonly isPaused: () => boolean; readonly slowdown: () => number };
/** One source of session data per member, keyed by the JSON of its address and login, so that a change reopens it. */
type OpenSources = Map<string, { readonly access: MemberAccess; readonly source: SessionSource }>;

/** Polls the client sessions of all members for as long as a sessions view is open. */
export function createSessionMonitor({ discover, report }: SessionsDependencies): SessionMonitor {
  const latest = createStore<SessionsState>();
  /** The members as last discovered by any view. `fullQuery` and `explain` use them to connect to a row's member. */
  let discovered: SessionContext | null = null;

  /** Polls the members for one view, and publishes each result, until `signal` aborts. */
  async function watch(view: SessionView, when: WatchConditions, signal: AbortSignal): Promise<void> {
    const { mergeSessionData, unnamedClientsFingerprint } = await import('./views.ts');
    const opened: OpenSources = new Map();

    const close = (): void => {
      for (const { source } of opened.values()) source.close();
    };

    signal.addEventListener('abort', close);
    /** What this view last discovered. Null makes the next poll discover the members. */
    let context: SessionContext | null = null;
    let discoveredAt = 0;
    /** Summarizes the members, containers and unnamed clients as they were when discovery was last requested. */
    let discoveredFingerprint = '';

    async function poll(): Promise<SessionsState> {
      if (context === null) {
        context = await discover();
        discovered = context;
        discoveredAt = performance.now();
        await updateSources(opened, view, signal.aborted ? [] : context.access);
      }

      const currentContext = context;
      const answers = await Promise.allSettled(
        [...opened.values()].map(({ access, source }) =>
          source.poll(describeMember(access.member, report()), currentContext, report()),
        ),
      );
      const state = mergeSessionData(
        answers.filter((answer) => answer.status === 'fulfilled').map(({ value }) => value),
        answers.filter((answer) => answer.status === 'rejected').map(({ reason }) => toProblem(reason).message),
      );

      // Discovery is repeated if a read fails, or if the running containers or the clients without a name change.
      const running = report()?.containers.filter(({ state }) => state === 'running');
      const members = systemNames.map((system) => report()?.[system]?.members.length);
      const fingerprint = `${members} ${running?.map(({ name }) => name)} ${unnamedClientsFingerprint(state)}`;
      const mayHaveChanged = state.readFailures.length > 0 || fingerprint !== discoveredFingerprint;
      if (mayHaveChanged && performance.now() - discoveredAt >= rediscoverEveryMs) {
        discoveredFingerprint = fingerprint;
        context = null;
      }
      return state;
    }

    // A paused view still needs its first result.
    const isWanted = (): boolean => !signal.aborted && (!when.isPaused() || latest.get() === null);
    while (!signal.aborted) {
      const nextPoll = pause(when.slowdown() * (view === 'statements' ? sampleIntervalMs : pollIntervalMs), signal);
      if (isWanted()) {
        // After a failure, the previous rows stay, together with the error.
        const state = await poll().catch((error: unknown) => {
          reportIfBug('poll the sessions', error);
          return { rows: [], ...latest.get(), readFailures: [toProblem(error).message] };
        });
        if (isWanted()) latest.publish(state);
      }
      await nextPoll;
    }
    close();
  }

  /** Returns how to connect to a row's member, and its system's functions for queries, such as `explain`. */
  async function loadMemberQueries({ system, member }: QueryRow) {
    discovered ??= await discover();
    const access = discovered.access.find(
      ({ member: candidate }) => candidate.system === system && candidate.name === member,
    );
    if (access === undefined) throw new StackError('precondition.member-gone', `${member} is no longer in the stack`);
    const { clients, title }: System = systems[system];
    return { access, title, ...(await clients?.()) };
  }

  /** A proxy cannot run EXPLAIN, so a statement that was traced there is sent to the leader, if there is only one. */
  async function resolveProxy(row: QueryRow): Promise<QueryRow> {
    const { writes }: System = systems[row.system];
    if (writes?.backends === undefined) return row;

    discovered ??= await discover();
    const [leader, ...others] = discovered.access
      .filter(({ postgres }) => postgres !== null)
      .map(({ member }) => describeMember(member, report()))
      .filter(({ isLeader }) => isLeader);
    // A row from a trace belongs to no session, so it has no id.
    const isTraced = row.id === '';
    return isTraced && leader && others.length === 0 ? { ...row, system: leader.system, member: leader.member } : row;
  }

  return {
    watch(view = 'sessions', isPaused = () => false, slowdown = () => 1) {
      const stopping = new AbortController();
      latest.publish(null);
      const poll = () => watch(view, { isPaused, slowdown }, stopping.signal);
      void restartOnError('poll the sessions', poll, stopping.signal);
      return () => stopping.abort();
    },
    latest,
    async fullQuery(row) {
      const { access, fullQuery } = await loadMemberQueries(row);
      return fullQuery?.(access, row) ?? row.query;
    },
    async explain(row) {
      const { access, title, explain } = await loadMemberQueries(await resolveProxy(row));
      if (explain === undefined) throw new StackError('rejected.no-plan', `${title} cannot explain queries`);
      return explain(access, row);
    },
  };
}

/** Closes the sources of members that are gone or have changed, and opens one for each member that has none. */
async function updateSources(opened: OpenSources, view: SessionView, access: readonly MemberAccess[]): Promise<void> {
  const { openSessionSource } = await import('./views.ts');
  const accessByKey = new Map(access.map((connection) => [JSON.stringify(connection), connection]));
  for (const [key, { source }] of opened) {
    if (accessByKey.has(key)) continue;
    source.close();
    opened.delete(key);
  }

  for (const [key, access] of accessByKey) {
    const source = opened.has(key) ? null : await openSessionSource(view, access);
    if (source !== null) opened.set(key, { access, source });
  }
}

function describeMember({ system, name }: Member, report: Report | null): Omit<MemberRowFields, 'key'> {
  const { leader, writes }: System = systems[system];
  const row = report === null ? undefined : membersIn(report, system).find((member) => member.name === name);
  const role = row !== undefined && 'role' in row ? row.role : null;
  const isProxy = writes?.backends !== undefined;

  return {
    system,
    member: name,
    isLeader: report !== null && clustersIn(report, system).some((cluster) => leader?.(cluster.report) === name),
    role: isProxy ? 'proxy' : roleDisplayName(role),
  };
}

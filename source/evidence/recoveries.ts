/**
 * Watches the servers for the recovery of clients that log only their failed requests. A session shows only its last
 * statement, and a counter needs an earlier value, so what one command has seen is saved for the next.
 */

import { isDeepStrictEqual } from 'node:util';
import { isJsonObject, objectWith, validate } from '../base/validators.ts';
import type { MemberAccess } from '../model/access.ts';
import { createObservationStore } from '../platform/observations.ts';
import { listServingSystems } from '../systems/advice/client-errors/servers.ts';
import type { Session } from '../systems/contract/sessions.ts';
import type { ClassifiedLog } from './classify/classified-log.ts';
import type { Inspections } from './inspect.ts';
import {
  type Baseline,
  findBaseline,
  findFailedStatement,
  hasCountedSuccess,
  hasRepeatedWork,
  type Surroundings,
} from './judge/later-work.ts';
import type { SampledError } from './judge/outcome.ts';
import { Series } from './observe/work.ts';

/** `failure` is the time of the failed request in its log. `succeededAt` is by our clock. */
type Recovery = { readonly failure: number; readonly baseline: Baseline | null; readonly succeededAt: number | null };
type Watched = { recovery: Recovery; readonly sessions: Series<{ readonly list: readonly Session[] }> };
type Context = Surroundings & {
  readonly servers: readonly MemberAccess[];
  readonly inspections: Inspections;
  isDue(series: Series<unknown>): boolean;
};

/** A failed request ends, and is logged, within this time. */
const cleanUpMs = 300;

const isBaseline = objectWith({
  counters: (value) => value === null || isJsonObject(value),
  lateFailures: validate.number,
});
const recoveries = createObservationStore<Recovery>(
  'recoveries',
  objectWith({
    failure: validate.number,
    baseline: (value) => value === null || isBaseline(value),
    succeededAt: validate.numberOrNull,
  }),
);

export class RecoveryWatch {
  readonly #now: () => number;
  readonly #watched = new WeakMap<ClassifiedLog, Watched>();

  constructor(now: () => number) {
    this.#now = now;
  }

  /** `errors` are the client's own, from its last failed request. */
  async observe(log: ClassifiedLog, errors: readonly SampledError[], context: Context): Promise<void> {
    const watched = this.#find(log);
    const { recovery, sessions } = watched;
    if (recovery.succeededAt !== null || errors.length === 0) return;

    if (context.isDue(sessions)) {
      sessions.samples = [];
      await sessions.add(this.#now(), async () => ({ list: await readSessions(errors, context) }));
    }

    const statement = findFailedStatement(errors);
    const baseline = statement ? findBaseline(statement, recovery.baseline) : recovery.baseline;
    const isCounted = statement && baseline && hasCountedSuccess(statement, baseline);
    const countedAt = isCounted ? statement.samples.at(-1)?.at : undefined;
    const succeededAt = findWorkTime(log, errors, sessions, context) ?? countedAt ?? null;
    watched.recovery = { ...recovery, baseline, succeededAt };
    if (!isDeepStrictEqual(watched.recovery, recovery)) await recoveries.save(log.details.container, watched.recovery);
  }

  /** Work counts only once the logs, last read at `readAt`, would show that it has failed too. */
  hasRecovered(log: ClassifiedLog, readAt: number): boolean {
    const { succeededAt } = this.#find(log).recovery;
    return succeededAt !== null && succeededAt + cleanUpMs < readAt;
  }

  findReadFailure(log: ClassifiedLog): string | null {
    return this.#watched.get(log)?.sessions.failure ?? null;
  }

  #find(log: ClassifiedLog): Watched {
    const failure = log.lastFailure?.at ?? 0;
    const known = this.#watched.get(log);
    if (known?.recovery.failure === failure) return known;

    const saved = known === undefined ? recoveries.read(log.details.container) : null;
    const recovery = saved?.failure === failure ? saved : { failure, baseline: null, succeededAt: null };
    const watched: Watched = { recovery, sessions: new Series() };
    this.#watched.set(log, watched);
    return watched;
  }
}

/** Asks only the kind of server that the errors are about. @throws StackError if a failure leaves no session */
async function readSessions(errors: readonly SampledError[], { servers, inspections }: Context): Promise<Session[]> {
  const systems = errors.flatMap(({ group: { last } }) => (last.protocol ? listServingSystems(last.protocol) : []));
  const names = errors.map(({ group }) => group.origin.member);
  const concerned = servers.filter(({ member }) => systems.includes(member.system) || names.includes(member.name));
  const reads = concerned.map((access) => inspections.get(access.member.system)?.listWorkingSessions?.(access));
  const results = await Promise.allSettled(reads);
  const sessions = results.flatMap((result) => (result.status === 'fulfilled' ? (result.value ?? []) : []));
  const failure = results.find((result) => result.status === 'rejected');
  if (failure !== undefined && sessions.length === 0) throw failure.reason;
  return sessions;
}

/** Returns when a session of the client has done the work that had failed. */
function findWorkTime(
  log: ClassifiedLog,
  errors: readonly SampledError[],
  { samples: [sample] }: Watched['sessions'],
  surroundings: Surroundings,
): number | undefined {
  if (sample === undefined) return undefined;

  const endedAt = Math.max(...errors.map(({ group }) => group.lastAt)) + cleanUpMs;
  const later = sample.list.filter(({ sinceMs }) => sample.at - sinceMs > endedAt);
  const session = later.find((candidate) => hasRepeatedWork(candidate, log, errors, surroundings));
  return session && sample.at - session.sinceMs;
}

/**
 * Reads a timeline event for the code that tracks incidents. It answers two questions: what the event means for an
 * incident (its "signal"), and whether one of paws-top's own actions, such as a restart, may have caused it.
 *
 * An event may state a `fact`, which is a topic with a value, such as `patroni.leader` = `patroni2`. Its `mark` gives
 * its role in an incident where the fact does not imply that.
 */

import type { Fact, StackComponent, StackEvent } from '../base/events.ts';
import { initiatorOf } from '../base/events.ts';
import type { Level } from '../base/levels.ts';
import type { ErrorKind } from '../model/errors.ts';
import type { FactInterpretation } from '../systems/system.ts';
import { systemByName } from '../systems/systems.ts';

/** The meaning of an event for incident tracking. */
export type IncidentSignal = {
  /** The component that the event is about; null if it is about no particular component. */
  readonly component: StackComponent | null;
  /** The component's verdict if the event reports one, otherwise null. */
  readonly level: Level | null;
  /** The event can cause an incident. */
  readonly cause: boolean;
  /** The event reports a problem, so an incident may have started with it. */
  readonly isProblem: boolean;
  /** `detected`: the system noticed that its leader is gone. `elected`: a new leader has taken over. */
  readonly detected: boolean;
  readonly elected: boolean;
  /** Whether the component accepts writes from now on; null if the event gives no information about that. */
  readonly acceptsWrites: boolean | null;
  /** The write status was verified by an actual write, rather than self-reported by a member. */
  readonly isTestWrite: boolean;
  /** The member that the event reports as gone, unresponsive or in a new role; null if none. */
  readonly member: string | null;
};

const verdictTopicPrefix = 'verdict.';

/** Returns what an event means for incidents. A change of verdict has only a component and a level. */
export function toIncidentSignal(event: StackEvent): IncidentSignal {
  const { fact, mark, level, subject } = event;
  const topic = fact?.topic ?? '';
  const component = componentOf(event);
  if (topic === 'verdict' || topic.startsWith(verdictTopicPrefix)) {
    // The topic `verdict` is the whole stack's, which incidents ignore; `verdict.etcd` is one component's. A component
    // that was removed from the stack has no verdict and counts as ok.
    const verdict = topic === 'verdict' ? null : ((fact?.value ?? 'ok') as Level);
    const flags = { cause: false, isProblem: false, detected: false, elected: false, isTestWrite: false };
    return { ...flags, component, level: verdict, acceptsWrites: null, member: null };
  }

  const meaning = interpretEventFact(event);
  const elected = mark === 'elected' || meaning.elected === true;
  const isProblem = mark === 'cause' || level === 'bad' || level === 'warning';

  return {
    component,
    level: null,
    cause: mark === 'cause',
    isProblem,
    detected: mark === 'detected' || meaning.detected === true,
    elected,
    acceptsWrites: meaning.acceptsWrites ?? null,
    // paws-top states `SYSTEM.writable` when its heartbeat writes begin to fail or work again.
    isTestWrite: event.source === 'paws-top' && topic.endsWith('.writable'),
    member: isProblem || elected ? subject : null,
  };
}

/**
 * Returns the component that an event is about: the one that its fact names, or else its `system`, or else its source.
 * The engine and paws-top report on any component, so their being the source says nothing.
 */
export function componentOf(event: StackEvent): StackComponent | null {
  const { system, source, fact } = event;
  const topic = fact?.topic ?? '';
  if (topic.startsWith(verdictTopicPrefix)) return topic.slice(verdictTopicPrefix.length) as StackComponent;
  const interpreted = interpretEventFact(event).system;
  if (interpreted !== undefined) return interpreted;
  if (system !== undefined) return system;
  return source === 'docker' || source === 'k8s' || source === 'paws-top' ? null : source;
}

/** Asks the system to interpret the event's fact. A topic begins with the name of its system. */
function interpretEventFact({ fact }: StackEvent): FactInterpretation {
  if (fact === null) return {};
  const [systemName = ''] = fact.topic.split('.');
  return systemByName(systemName)?.interpretFact?.(withoutClusterSuffix(fact)) ?? {};
}

/** Removes the `@cluster` suffix that a topic has when the system has several clusters. */
const withoutClusterSuffix = ({ topic, value }: Fact): Fact => ({ topic: topic.replace(/@.*$/s, ''), value });

/** A container event is attributed to an action only if it happens within this time of the announcement. */
const maxActionMs = 600_000;
/** The effects of an action may be reported up to this long after it ends. */
const reportingDelayMs = 1_000;

/**
 * Whether the event announces that an action is about to run. paws-top logs one such event before each action, and
 * another afterwards, whose `ends` repeats the announcement's text. `by` begins with `action` or `drill`.
 */
export const isActionAnnouncement = ({ source, mark, by }: StackEvent): boolean =>
  source === 'paws-top' && mark === 'cause' && initiatorOf(by) === 'action';

/** Whether an announced action had finished by `at` and can cause no more events. `log` is oldest first. */
export const isAnnouncedActionOver = (event: StackEvent, log: readonly StackEvent[], at: number): boolean =>
  isActionAnnouncement(event) &&
  log.some((later) => later.id > event.id && later.ends === event.text && later.at + reportingDelayMs < at);

/** What clients meet while their server is stopped, replaced or restored. */
export const interruptionKinds: readonly ErrorKind[] = ['disconnected', 'refused', 'unavailable', 'name', 'network'];

/** Whether the time `at` lies within an orderly stop of the whole project. */
export const wasProjectStopping = (log: readonly StackEvent[], at: number): boolean =>
  log.some((event) => event.stoppingSince !== undefined && event.stoppingSince <= at && at <= event.at);

/** Whether any action was running at the time `at`, which may be long ago. */
export const wasActionRunning = (log: readonly StackEvent[], at: number): boolean =>
  log.some((event) => isActionAnnouncement(event) && event.at <= at && !isAnnouncedActionOver(event, log, at));

/**
 * Returns the name (`by`) of the action that is still running on a member at the time `at`, or null. `log` is oldest
 * first.
 */
export function runningActionOn(log: readonly StackEvent[], subject: string | null, at: number): string | null {
  for (let index = log.length - 1; index >= 0; index -= 1) {
    const event = log[index];
    if (event === undefined || Math.abs(at - event.seenAt) > maxActionMs) return null;
    // An action without a subject concerns the whole stack.
    const isAboutSubject = event.subject === subject || event.subject === null;
    if (isAboutSubject && isActionAnnouncement(event) && !isAnnouncedActionOver(event, log, at)) return event.by;
  }
  return null;
}

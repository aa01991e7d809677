import type { Fact, Part, StackEvent } from '../base/events.ts';
import type { Meaning } from '../systems/system.ts';
import { systemCalled } from '../systems/systems.ts';
import type { Level } from './report.ts';

/** The meaning of an event for incident tracking. */
export type Sign = {
  /** The component that the event is about; null if it is about no particular component. */
  readonly part: Part | null;
  /** The component's verdict if the event reports one, otherwise null. */
  readonly level: Level | null;
  /** The event can cause an incident. */
  readonly cause: boolean;
  /** The event reports a problem, so an incident may have started with it. */
  readonly trouble: boolean;
  /** `detected`: the system noticed that its leader is gone. `elected`: a new leader has taken over. */
  readonly detected: boolean;
  readonly elected: boolean;
  /** Whether the component accepts writes from now on; null if the event gives no information about that. */
  readonly taken: boolean | null;
  /** The write status was verified by an actual write, rather than self-reported by a member. */
  readonly proof: boolean;
  /** The member that the event reports as gone, unresponsive or in a new role; null if none. */
  readonly member: string | null;
};

const verdictOf = 'verdict.';

/** Classifies an event by its mark and fact. The component is the one that the event names, or else the event's source. */
export function signOf(event: StackEvent): Sign {
  const { fact, mark, level, subject } = event;
  const topic = fact?.topic ?? '';
  const part = partOf(event);
  if (topic === 'verdict' || topic.startsWith(verdictOf)) {
    // A component that was removed from the stack has no verdict and counts as ok.
    const judged = topic === 'verdict' ? null : ((fact?.value ?? 'ok') as Level);
    return { ...nothing, part, level: judged };
  }
  const says = saysOf(event);
  const elected = mark === 'elected' || says.elected === true;
  const trouble = mark === 'cause' || level === 'bad' || level === 'warning';
  return {
    part,
    level: null,
    cause: mark === 'cause',
    trouble,
    detected: mark === 'detected' || says.detected === true,
    elected,
    taken: says.taken ?? null,
    proof: event.source === 'paws-top' && topic.endsWith('.writable'),
    member: trouble || elected ? subject : null,
  };
}
const nothing: Sign = {
  part: null,
  level: null,
  cause: false,
  trouble: false,
  detected: false,
  elected: false,
  taken: null,
  proof: false,
  member: null,
};

function partOf(event: StackEvent): Part | null {
  const { system, source, fact } = event;
  const topic = fact?.topic ?? '';
  if (topic.startsWith(verdictOf)) return topic.slice(verdictOf.length) as Part;
  const { of = system } = saysOf(event);
  if (of !== undefined) return of;
  return source === 'docker' || source === 'paws-top' ? null : source;
}

/** Asks the system to interpret the event's fact. A topic begins with the name of its system. */
const saysOf = ({ fact }: StackEvent): Meaning =>
  fact === null ? {} : (systemCalled(fact.topic.split('.')[0] ?? '')?.means?.(ofSystem(fact)) ?? {});

/** Removes the `@cluster` suffix that a topic has when the system has several clusters. */
const ofSystem = ({ topic, value }: Fact): Fact => ({ topic: topic.replace(/@.*$/s, ''), value });

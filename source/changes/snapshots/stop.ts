/** Selects the containers that must stop while their files are replaced or copied. Pure. */
import { formatList } from '../../base/format.ts';
import type { StackState } from '../../model/view.ts';
import { type LiveContainer, toStep } from './halt.ts';

const isServer = ({ server, access }: LiveContainer): boolean => access !== undefined || server !== undefined;

export type StopPlan = {
  readonly stopped: readonly LiveContainer[];
  /** Those whose data is all in a snapshot by the time that they stop. */
  readonly saved: readonly LiveContainer[];
  /** Why they cannot be stopped and started again; null if they can. */
  readonly obstacle: string | null;
};

/** Selects all containers except the servers whose data is not copied. */
export function planStop(
  containers: readonly LiveContainer[],
  state: StackState | null,
  isSaved: (container: LiveContainer) => boolean,
): StopPlan {
  const stopped = containers.filter(({ server, writes }) => writes || server === undefined);
  const temporary = stopped.filter(({ details }) => details.isAutoRemoved || details.origin.isOneOff);
  const jobs = stopped.filter(({ details }) =>
    state?.report.containers.some(({ id, isJob }) => isJob && id === details.container.id),
  );
  const say = (all: readonly LiveContainer[], why: string): string | null =>
    all.length === 0 ? null : `${formatList(all.map(({ name }) => name))} ${why}`;
  const obstacle =
    say(temporary, 'would not survive a stop; end it first') ??
    say(jobs, 'would repeat its job after a stop; wait until it has ended, or stop it');
  return { stopped, saved: stopped.filter(isSaved), obstacle };
}

/** The journal's undo of a stop. */
export const listStartSteps = (containers: readonly LiveContainer[]) =>
  [...containers.filter(isServer), ...containers.filter((other) => !isServer(other))].map((container) =>
    toStep('start' as const, container),
  );

/** The parts of a stop for a copy. Memory is saved between the first two, and the servers that have only that stop last. */
export type StopPart = 'clients' | 'servers' | 'inMemory' | 'start';

/** Runs the steps that the plan has for one part. @throws StackError */
export type RunPart = (part: StopPart) => Promise<void>;

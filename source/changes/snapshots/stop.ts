/** Selects the containers that must stop while their files are replaced or copied. Pure. */
import { formatList } from '../../base/format.ts';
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
  isSaved: (container: LiveContainer) => boolean,
): StopPlan {
  const stopped = containers.filter(({ server, writes }) => writes || server === undefined);
  const temporary = stopped.filter(({ details }) => details.isAutoRemoved || details.origin.isOneOff);
  const obstacle = `${formatList(temporary.map(({ name }) => name))} would not survive a stop; end it first`;
  return { stopped, saved: stopped.filter(isSaved), obstacle: temporary.length === 0 ? null : obstacle };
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

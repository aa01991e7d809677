import { fallbackOnStackError } from '../../base/errors.ts';
import type { ContainerDetails, ContainerProcess, Engine } from '../../engine/types.ts';
import { conclusiveContainerRole } from './recognise.ts';
import { cachePerContainerStart } from './start-cache.ts';

/** A member's process may start late, after a script waits for other services. Processes are rechecked for this long. */
const lateStartWindowMs = 120_000;
export const processRecheckMs = 10_000;

const processCache = cachePerContainerStart<readonly ContainerProcess[], []>(
  async (engine, { container: { id, startedAt }, pid }) => (startedAt === null ? [] : engine.processes({ id, pid })),
  { settledAfterMs: lateStartWindowMs, rereadAfterMs: processRecheckMs - 1_000 },
);

/**
 * Adds the process list to containers whose command does not reveal whether they are members. Other projects are
 * skipped, because each container costs the engine a run of `ps`. A stopped container keeps its last process list.
 */
export function attachProcessLists(
  engine: Engine,
  all: readonly ContainerDetails[],
  monitoredProject: string | null,
): Promise<readonly ContainerDetails[]> {
  processCache.keepOnly(engine, all);
  const isInScope = ({ container: { project } }: ContainerDetails) =>
    [project, null].includes(monitoredProject) || project === null;
  return Promise.all(
    all.map(async (details) => {
      if (!isInScope(details) || conclusiveContainerRole(details) !== undefined) return details;
      // If the container has stopped in the meantime, its engine event reports that.
      const processes = await processCache.read(engine, details).catch(fallbackOnStackError([]));
      return { ...details, processes };
    }),
  );
}

/** Whether a member's process may still appear in one of the containers. */
export const mayStillStartMembers = (all: readonly ContainerDetails[]): boolean =>
  all.some((details) => isUnidentified(details) && Date.now() - (details.container.startedAt ?? 0) < lateStartWindowMs);

/** Whether the container is running but neither its command nor its processes identify it. */
const isUnidentified = (details: ContainerDetails): boolean =>
  details.container.state === 'running' && conclusiveContainerRole(details) === undefined;

import { StackError } from '../../../base/errors.ts';
import type { ContainerState } from '../../../base/topology.ts';
import { waitUntil } from '../../../base/wait.ts';
import type { ContainerDetails } from '../../container.ts';
import type { EngineUndo, NetworkAttachment } from '../../faults/undo-steps.ts';
import { type ContainerControl, isNotFoundError, type Platform, requireCapability } from '../../platform.ts';
import { clearHostPartition } from './host-partition.ts';
import { clearNetworkFaults } from './network.ts';

type ContainerStep = Exclude<EngineUndo, { op: 'clear-host' }>;
type UndoContext = { readonly platform: Platform; readonly project: string };

/** Applies one undo step and returns a description, or null if there was nothing to do. Safe to retry. @throws StackError */
export async function undoEngineFault(undo: EngineUndo, context: UndoContext): Promise<string | null> {
  if (undo.op === 'clear-host') return clearHostPartition(context.platform, undo, context.project);

  const details = await context.platform.inspect(undo.container);
  if (details === null || details.container.state === 'removing') return null;

  const description = await undoContainerFault(undo, details, context);
  // Swarm replaces a stopped container instead of starting it, so there is no change of state to wait for.
  if (undo.op !== 'start' || !details.origin.isReplaceable) await confirmState(undo, context);
  return description;
}

const readState = async ({ container }: ContainerStep, { platform: engine }: UndoContext): Promise<ContainerState> =>
  (await engine.inspect(container))?.container.state ?? 'missing';

/** States in which a container needs to be started. The engine itself starts one that is restarting. */
const stoppedStates = new Set<ContainerState>(['created', 'exited', 'dead']);
/** For each undo operation, the states that show it has not taken effect. */
const faultyStates: Partial<Record<EngineUndo['op'], ReadonlySet<ContainerState>>> = {
  start: stoppedStates,
  end: new Set(['running', 'paused']),
  unpause: new Set(['paused']),
};
/** The engine may answer a request a moment before it reports the new state. */
const confirmTimeoutMs = 3_000;

async function confirmState(undo: ContainerStep, context: UndoContext): Promise<void> {
  const faulty = faultyStates[undo.op];
  if (faulty === undefined) return;

  let state: ContainerState = 'running';

  const hasChanged = async (): Promise<boolean> => {
    state = await readState(undo, context);
    return !faulty.has(state);
  };

  if (!(await waitUntil(hasChanged, { intervalMs: 100, timeoutMs: confirmTimeoutMs })))
    throw new StackError('rejected.undo-ineffective', `${undo.name} is still ${state}; check its log`);
}

async function undoContainerFault(
  undo: ContainerStep,
  { container: { state }, origin }: ContainerDetails,
  context: UndoContext,
) {
  const control = requireCapability(context.platform, 'control');
  const { container, name } = undo;
  switch (undo.op) {
    case 'start':
      if (!stoppedStates.has(state)) return null;
      return describeOnSuccess(
        control.start(container),
        origin.isReplaceable ? `${name} will be replaced by Swarm` : `${name} started`,
      );
    // This step ends a temporary container, which the engine then removes.
    case 'end':
      return describeOnSuccess(control.kill(container), `${name} stopped`);
    case 'unpause':
      if (state !== 'paused') return null;
      return describeOnSuccess(control.unpause(container), `${name} unpaused`);
    case 'connect':
      return reconnectNetworks(control, undo);
    case 'clear-network': {
      // The network namespace and its rules were destroyed when the container stopped.
      if (state !== 'running' && state !== 'paused') return null;
      const outcome = await clearNetworkFaults(control, container, context.project).catch(ignoreNotRunning);
      return outcome === null ? null : `${name}: ${outcome}`;
    }
  }
}

/** Returns the description on success, or null if another process has stopped or removed the container meanwhile. */
const describeOnSuccess = (call: Promise<void>, description: string) => call.then(() => description, ignoreNotRunning);

function ignoreNotRunning(error: unknown): null {
  if (error instanceof StackError && error.kind === 'not-running') return null;
  throw error;
}

async function reconnectNetworks(
  control: ContainerControl,
  { container, name, networks }: Extract<EngineUndo, { op: 'connect' }>,
) {
  const outcomes: string[] = [];
  for (const wanted of networks) {
    const attachedBefore = await control.networksOf(container);
    const present = attachedBefore.find(({ network }) => network === wanted.network);
    if (present !== undefined && isAttachedAsWanted(present, wanted)) continue;

    // The container is attached with other settings, which only a new attachment can change.
    if (present !== undefined) await control.disconnect(container, wanted.network);
    const addresses = [wanted.ipv4, wanted.ipv6].filter((address) => address !== null).join(' and ');
    const network = `network ${wanted.network}`;
    try {
      await control.connect(container, wanted);
      const attachedAfter = await control.networksOf(container);
      if (!attachedAfter.some((attachment) => attachment.network === wanted.network)) {
        throw new StackError('rejected.undo-ineffective', `${name} is still not connected to ${network}`);
      }
      outcomes.push(addresses === '' ? `reconnected to ${network}` : `reconnected to ${network} with ${addresses}`);
    } catch (error) {
      if (!isNotFoundError(error)) throw error;
      outcomes.push(`not reconnected to ${network}, which no longer exists`); // a retry would not help
    }
  }
  return outcomes.length === 0 ? null : `${name} ${outcomes.join(', ')}`;
}

/** Whether the container is attached as wanted. Extra aliases and links are ignored, because the engine may add its own. */
const isAttachedAsWanted = (present: NetworkAttachment, wanted: NetworkAttachment): boolean =>
  present.ipv4 === wanted.ipv4 &&
  present.ipv6 === wanted.ipv6 &&
  wanted.aliases.every((name) => present.aliases.includes(name)) &&
  wanted.links.every((name) => present.links.includes(name));

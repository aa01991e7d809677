/** The faults of Docker and Podman, on one engine, several hosts or a swarm. */
import { StackError } from '../../../base/errors.ts';
import { waitUntil } from '../../../base/wait.ts';
import type { ContainerDetails, ContainerEventType } from '../../container.ts';
import type { FaultInjector, FaultRequest, PreparedFault } from '../../faults/injector.ts';
import type { EngineUndo } from '../../faults/undo-steps.ts';
import { type Platform, requireCapability } from '../../platform.ts';
import { prepareHostPartition } from './host-partition.ts';
import { type InjectionEventWatch, watchInjectionEvents } from './injection-time.ts';
import { hasNetem, type NetworkChange, networkFaultKinds, prepareNetworkChange } from './network.ts';
import { undoEngineFault } from './undo.ts';

export function createEngineFaultInjector(engine: Platform, env: NodeJS.ProcessEnv): FaultInjector {
  return {
    prepare: (request) => prepareFault(engine, request),
    async undo(step, project) {
      if (step.op === 'detach' && engine.openAttacher) return (await engine.openAttacher()).detach(step, project);
      // No engine injects Kubernetes faults or user-defined commands.
      if (step.op !== 'orchestrator' && step.op !== 'command' && step.op !== 'detach')
        return undoEngineFault(step, { platform: engine, project });
      throw new StackError('precondition.unknown-undo', `${step.name} is not on ${engine.address}`);
    },
    async setUp(kinds, project, onStep) {
      if (!networkFaultKinds.some((kind) => kinds.includes(kind))) return;
      const { ensureNettoolsImage } = await import('./nettools.ts');
      await ensureNettoolsImage({ platform: engine, env, project, onStep });
    },
    async canDelayPackets(project, plainContainers) {
      const containers = await engine.list(plainContainers ?? project);
      const running = containers.find(
        ({ container }) =>
          (plainContainers?.includes(container.name) ?? container.project === project) &&
          container.state === 'running' &&
          engine.refusal?.(container.id, 'delay') == null,
      );
      if (running === undefined) return null;
      return hasNetem(requireCapability(engine, 'control'), running.container.id, project);
    },
  };
}

/** A fault that the engine performs itself. It emits one of `events` when the fault begins. */
type EngineCall = {
  readonly undo: EngineUndo;
  readonly events: readonly ContainerEventType[];
  call(): Promise<void>;
  hasTakenEffect(current: ContainerDetails | null): boolean | Promise<boolean>;
};

async function prepareFault(engine: Platform, request: FaultRequest): Promise<PreparedFault> {
  const { fault, target, signal } = request;
  const details = await engine.inspect(target.containerId);
  if (details?.container.state !== 'running') {
    const state = details?.container.state ?? 'missing';
    throw new StackError('precondition.container-not-running', `${target.name} is not running (${state})`);
  }

  const refusal = engine.refusal?.(target.containerId, fault.kind);
  if (refusal != null) throw new StackError('precondition.swarm-unsupported', refusal);

  const change = await planChange(engine, details, request);
  // Each engine timestamps its faults with its own clock.
  const watch = watchInjectionEvents(engine.hosts?.of(target.containerId) ?? engine, signal);
  await watch.ready;
  const inject = 'apply' in change ? () => applyRules(change, watch) : () => callEngine(engine, target, change, watch);
  return { undo: [change.undo], inject };
}

async function planChange(
  engine: Platform,
  details: ContainerDetails,
  request: FaultRequest,
): Promise<EngineCall | NetworkChange> {
  const control = requireCapability(engine, 'control');
  const { fault } = request;
  const { name, containerId: container } = request.target;
  switch (fault.kind) {
    case 'kill':
    case 'stop':
    case 'restart': {
      const { kind } = fault;
      return {
        undo: { op: 'start', container, name },
        events: ['signalled', 'stopped', 'restarted', 'exited'],
        call: () => control[kind](container),
        hasTakenEffect: (current) =>
          current?.container.state !== 'running' || current.container.startedAt !== details.container.startedAt,
      };
    }
    case 'pause':
      return {
        undo: { op: 'unpause', container, name },
        events: ['paused'],
        call: () => control.pause(container),
        hasTakenEffect: (current) => current?.container.state === 'paused',
      };
    case 'isolate': {
      const networks = await control.networksOf(container);
      if (networks.length === 0)
        throw new StackError('precondition.no-own-network', `cannot isolate ${name}: it has no network of its own`);
      return {
        undo: { op: 'connect', container, name, networks },
        events: ['network-disconnected'],
        async call() {
          for (const { network } of networks) await control.disconnect(container, network);
        },
        hasTakenEffect: async () => (await control.networksOf(container)).length === 0,
      };
    }
    case 'partition':
      if (fault.host !== undefined) return prepareHostPartition(engine, fault.host, request);
      return prepareNetworkChange(control, details, { ...request, fault });
    case 'blackhole':
    case 'delay':
    case 'loss':
    case 'rate':
      return prepareNetworkChange(control, details, { ...request, fault });
    default:
      throw new StackError('precondition.unknown-fault', `unknown fault "${fault.kind}"`);
  }
}

/**
 * Installs a network fault's rules. It needs no separate confirmation, because `apply` fails unless they are in place.
 */
async function applyRules({ apply }: NetworkChange, watch: InjectionEventWatch): ReturnType<PreparedFault['inject']> {
  const engineTime = await apply();
  const at = engineTime === null ? Date.now() : engineTime - watch.skewMs();
  return { at, source: 'paws-top', confirmed: Promise.resolve() };
}

const eventWaitMs = 3_000;
/** The engine may answer a request a moment before it reports the new state. */
const confirmTimeoutMs = 3_000;

async function callEngine(
  engine: Platform,
  target: FaultRequest['target'],
  { call, events, hasTakenEffect }: EngineCall,
  watch: InjectionEventWatch,
): ReturnType<PreparedFault['inject']> {
  const requestedAt = Date.now();
  const done = call();
  // A graceful stop can take arbitrarily long, but the engine emits an event as soon as it begins.
  const event = watch.timeOf(target.containerId, events, requestedAt, eventWaitMs);
  // Waits for the event, but rejects at once if the call fails.
  const eventAt = await Promise.race([event, done.then(() => event)]);
  if (eventAt !== null) return { at: eventAt - watch.skewMs(), source: 'docker', confirmed: done };

  // No event arrived in time, so inspect the container to confirm the fault, and date it from the request.
  await done;
  const isEffective = async (): Promise<boolean> => hasTakenEffect(await engine.inspect(target.containerId));
  if (await waitUntil(isEffective, { intervalMs: 100, timeoutMs: confirmTimeoutMs }))
    return { at: requestedAt, source: 'paws-top', confirmed: done };
  const message = `the engine accepted the fault on ${target.name}, but the container did not change; check the engine's log`;
  throw new StackError('rejected.fault-ineffective', message);
}

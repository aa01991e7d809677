import { PassThrough, Readable } from 'node:stream';
import type { ContainerDetails, ContainerEvent, ContainerEventType } from '../../source/platform/container.ts';
import { withEngineFaults } from '../../source/platform/docker/connect.ts';
import { createPublishedPortResolver } from '../../source/platform/docker/machine.ts';
import { resolveContainerEndpoint } from '../../source/platform/endpoints.ts';
import type { ContainerControl, ContainerPlatform } from '../../source/platform/platform.ts';
import { noControl } from './fake-control.ts';

/** A scripted engine for timing tests: containers come and go, the event stream is lost, the engine hangs. */
export type FakeEngine = {
  connect: () => Promise<ContainerPlatform>;
  /** Adds or replaces a container without emitting an event. */
  put(details: ContainerDetails): void;
  remove(id: string): void;
  /** Sends an event to every open event stream. */
  emit(event: Partial<ContainerEvent> & { containerId: string; type: ContainerEventType }): void;
  /** Sets how far the engine's clock is ahead of the local one, starting with the next connection. */
  setClockSkew(ms: number): void;
  /** Sets the past events that the engine returns. */
  setPastEvents(events: readonly ContainerEvent[]): void;
  /** Tells every event stream's reader that it is open again, after a gap. */
  reopen(): void;
  /** Ends all streams; connecting fails until `restore`. */
  lose(): void;
  restore(): void;
  /** Holds the next inspect call so that the test can resolve or reject it. */
  holdInspect(): { requested: Promise<void>; answer(details: ContainerDetails): void; fail(error: Error): void };
  /** Holds the next list call until it is released. It returns the state from when it was called. */
  holdList(): { requested: Promise<void>; release(): void };
  readonly calls: { connect: number; list: number; inspect: number };
};

type Hold = { requested: PromiseWithResolvers<void>; answer: PromiseWithResolvers<ContainerDetails | null> };

export function fakeEngine(
  initial: readonly ContainerDetails[],
  control: ContainerControl = noControl,
  logs: ContainerPlatform['logs'] = async () => ({
    stream: Readable.from([]),
    framed: true,
    timestampsEachPart: false,
  }),
): FakeEngine {
  const containers = new Map(initial.map((details) => [details.container.id, details]));
  const streams = new Set<{ push(event: ContainerEvent): void; end(error: Error): void; opened(): void }>();
  const calls = { connect: 0, list: 0, inspect: 0 };
  let lost = false;
  let held: Hold | null = null;
  let heldList: { requested: PromiseWithResolvers<void>; released: PromiseWithResolvers<void> } | null = null;
  let past: readonly ContainerEvent[] = [];
  let aheadMs = 0;

  async function* events(signal: AbortSignal, opened: () => void): AsyncGenerator<ContainerEvent> {
    const queue: ContainerEvent[] = [];
    let wake = Promise.withResolvers<void>();
    const stream = {
      opened,
      push(event: ContainerEvent) {
        queue.push(event);
        wake.resolve();
      },
      end(error: Error) {
        wake.reject(error);
      },
    };
    streams.add(stream);
    signal.addEventListener('abort', () => stream.end(new Error('aborted')));
    opened();
    while (true) {
      await wake.promise;
      wake = Promise.withResolvers();
      yield* queue.splice(0);
    }
  }

  const engine: ContainerPlatform = {
    address: 'fake:',
    local: false,
    machine: {
      name: 'elsewhere',
      addresses: [],
      controlPort: null,
      resolveEndpoint: createPublishedPortResolver('127.0.0.1'),
    },
    clientEnvironment: async () => ({}),
    version: async () => 'Docker 99',
    skew: async () => ({ ms: aheadMs, halfTripMs: 0 }),
    ping: async () => {},
    list: async () => {
      calls.list += 1;
      const list = [...containers.values()];
      const hold = heldList;
      heldList = null;
      hold?.requested.resolve();
      await hold?.released.promise;
      return list;
    },
    inspect: async (id) => {
      calls.inspect += 1;
      const hold = held;
      held = null;
      if (hold !== null) {
        hold.requested.resolve();
        return hold.answer.promise;
      }
      return containers.get(id) ?? null;
    },
    events,
    pastEvents: async (since, until) => past.filter(({ at }) => at >= since && at <= until),
    exec: async () => new PassThrough(),
    processes: async () => [],
    listeningPorts: async () => [],
    peers: async () => [],
    endpoint: (details, port) => resolveContainerEndpoint(engine, details, port),
    readFile: async () => '',
    listFolder: async () => [],
    logs,
    usage: () => ({ sample: async () => new Map() }),
    control,
    close: () => {},
  };

  const withFaults = withEngineFaults(engine, {});

  return {
    calls,
    async connect() {
      calls.connect += 1;
      if (lost) throw new Error('connection refused');
      return withFaults;
    },
    put: (details) => containers.set(details.container.id, details),
    remove: (id) => containers.delete(id),
    emit(event) {
      for (const stream of streams) {
        stream.push({ name: `paws-${event.containerId}-1`, project: null, at: 0, ...event });
      }
    },
    setClockSkew(ms) {
      aheadMs = ms;
    },
    setPastEvents(events) {
      past = events;
    },
    reopen() {
      for (const stream of streams) stream.opened();
    },
    lose() {
      lost = true;
      for (const stream of streams) stream.end(new Error('socket closed'));
      streams.clear();
    },
    restore() {
      lost = false;
    },
    holdList() {
      heldList = { requested: Promise.withResolvers(), released: Promise.withResolvers() };
      return { requested: heldList.requested.promise, release: heldList.released.resolve };
    },
    holdInspect() {
      const hold: Hold = { requested: Promise.withResolvers(), answer: Promise.withResolvers() };
      held = hold;
      return { requested: hold.requested.promise, answer: hold.answer.resolve, fail: hold.answer.reject };
    },
  };
}

/** Builds the engine's details for a container, which is running by default. */
export function details(id: string, state: ContainerDetails['container']['state'] = 'running'): ContainerDetails {
  return {
    container: {
      id,
      name: `paws-${id}-1`, // Compose's naming, so it differs from the service name
      service: id,
      project: 'paws',
      image: 'test',
      state,
      health: 'none',
      restarts: 0,
      exitCode: state === 'exited' ? 137 : null,
      startedAt: 0,
      memoryLimitBytes: null,
    },
    argv: [],
    env: {},
    labels: {},
    origin: {},
    hostname: id,
    pid: null,
    ports: [],
    networks: [],
  };
}

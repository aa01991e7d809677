import type {
  Action,
  ActionController,
  ActionPreview,
  ActionProgress,
  ActionTarget,
} from '../../../source/systems/contract/actions/types.ts';
import { now } from '../../helpers/snapshots.ts';

export const target = (name: string): ActionTarget => ({
  name,
  system: (['etcd', 'patroni', 'redis', 'sentinel'] as const).find((system) => name.startsWith(system)) ?? null,
  member: name,
  container: `paws-${name}-1`,
});

const unused = async (): Promise<never> => {
  throw new Error('fake actions cannot be previewed or run directly');
};

export const action = (change: Partial<Action> & Pick<Action, 'id' | 'label' | 'description'>): Action => ({
  scope: 'container',
  system: null,
  danger: 'disrupts',
  acceptsMultiple: false,
  prompt: null,
  unavailable: () => null,
  preview: unused,
  run: unused,
  ...change,
});

const stateOf = (target: ActionTarget, stackState: Parameters<Action['unavailable']>[1]) =>
  stackState.report.containers.find(({ name }) => name === target.container)?.state ?? 'missing';

export const restart = action({
  id: 'container.restart',
  label: 'Restart',
  description: 'Stops the container gracefully and starts it again.',
  acceptsMultiple: true,
  unavailable: (target, stackState) =>
    stateOf(target, stackState) === 'running' ? null : 'the container is not running',
});
const stop = action({
  id: 'container.stop',
  label: 'Stop',
  description: 'Stops the container gracefully and leaves it stopped.',
  acceptsMultiple: true,
  unavailable: (target, stackState) =>
    stateOf(target, stackState) === 'running' ? null : 'the container is not running',
});
const start = action({
  id: 'container.start',
  label: 'Start',
  description: 'Starts the container.',
  danger: 'safe',
  acceptsMultiple: true,
  unavailable: (target, stackState) =>
    stateOf(target, stackState) === 'exited' ? null : 'the container is not stopped',
});
export const remove = action({
  id: 'container.remove',
  label: 'Remove',
  description: 'Stops the container and removes it; volumes are kept.',
  danger: 'destroys',
  acceptsMultiple: true,
});
export const reinitialise = action({
  id: 'patroni.reinitialise',
  label: 'Reinitialise',
  description: 'Deletes the data of a replica and copies it again from the leader.',
  scope: 'member',
  system: 'patroni',
  danger: 'destroys',
  unavailable: (target, stackState) =>
    stackState.report.patroni?.leader === target.name ? 'the member is the leader' : null,
});
export const setting = action({
  id: 'patroni.setting',
  label: 'Edit a setting',
  description: 'Changes one setting of PostgreSQL or Patroni on all members.',
  scope: 'cluster',
  system: 'patroni',
  prompt: { label: 'Setting and value', hint: 'max_connections=100', initial: '' },
});
export const rolling = action({
  id: 'patroni.rolling',
  label: 'Rolling restart',
  description: 'Restarts the members one by one, the leader last, waiting for each to be healthy.',
  scope: 'cluster',
  system: 'patroni',
});
const sentinelReset = action({
  id: 'sentinel.reset',
  label: 'Reset',
  description: 'Removes unreachable members from the state of the Sentinels.',
  scope: 'cluster',
  system: 'sentinel',
});
const pauseStack = action({
  id: 'stack.pause',
  label: 'Pause everything',
  description: 'Freezes every container of the stack.',
  scope: 'stack',
});
const down = action({
  id: 'stack.down',
  label: 'Down',
  description: 'Stops and removes every container; volumes are kept.',
  scope: 'stack',
  danger: 'destroys',
});
const core = ['etcd1', 'etcd2', 'etcd3', 'patroni1', 'redis1'];
const others = ['backend', 'patroni2', 'patroni3', 'redis2', 'redis3', 'sentinel1', 'sentinel2', 'sentinel3'];
const profile = (name: string, services: readonly string[]): Action =>
  action({
    id: `profile.${name}`,
    label: `profile ${name}`,
    description: `Switches to ${services.length} services without data loss: moves the leaders, then starts and stops containers.`,
    scope: 'profile',
    services,
    unavailable: (_, stackState) => (stackState.report.profile === name ? 'this profile is already active' : null),
  });
const profiles = [
  profile('minimal', core),
  profile('backend', [...core, 'backend']),
  profile('full', [...core, ...others]),
];

const table = [restart, stop, start, remove, reinitialise, setting, rolling, sentinelReset, pauseStack, down];

export const preview = (change: Partial<ActionPreview> = {}): ActionPreview => ({
  effects: ['patroni1 is a replica: clients are not affected, and patroni3 confirms commits.'],
  commands: ['POST /containers/paws-patroni1-1/restart?t=10'],
  diff: [],
  choices: [{ id: 'go', label: 'restart it' }],
  refused: null,
  ...change,
});

export const leaderPreview = preview({
  effects: [
    'patroni2 is the leader: expect about 3 s of downtime, or less than 2 s with a switchover.',
    'patroni1 is the failover candidate.',
  ],
  commands: [
    'POST http://172.28.2.2:8008/switchover {"leader":"patroni2","candidate":"patroni1"}',
    'POST /containers/paws-patroni2-1/restart?t=10',
  ],
  choices: [
    { id: 'switchover', label: 'switch over first, then restart' },
    { id: 'anyway', label: 'restart now' },
    { id: 'leave', label: 'cancel' },
  ],
});

export const settingPreview = preview({
  effects: ['Applies to all three members and takes effect after their next restart.'],
  commands: ['PATCH http://172.28.2.2:8008/config {"postgresql":{"parameters":{"max_connections":100}}}'],
  diff: [
    { sign: ' ', text: 'postgresql.parameters:' },
    { sign: '-', text: '  max_connections: 50' },
    { sign: '+', text: '  max_connections: 100' },
  ],
  choices: [{ id: 'go', label: 'send it' }],
});

export const planPreview = preview({
  effects: [
    'patroni1 takes over from patroni2: writes to Postgres stop for about 1.5 s.',
    'redis1 takes over from redis3: writes to Redis wait for about 0.8 s, none is lost.',
    'Afterwards there is one database and one Redis: neither has a replica.',
    'Frees about 380M of memory; this host has 18G.',
  ],
  commands: [
    '1. patroni1 is made sync standby: PATCH /config {"synchronous_node_count":2}',
    '2. patroni1 takes over from patroni2: POST /switchover {"leader":"patroni2","candidate":"patroni1"}',
    '3. redis1 takes over from redis3: CONFIG SET replica-priority 1; SENTINEL FAILOVER paws-redis-master',
    ...['sentinel1', 'sentinel2', 'sentinel3', 'redis2', 'redis3', 'patroni2', 'patroni3', 'backend'].map(
      (name, index) => `${index + 4}. ${name} is stopped and removed: docker rm -f paws-${name}-1`,
    ),
    '12. patroni1 forgets patroni2 and patroni3: PATCH /config {"synchronous_node_count":1}',
    '13. wait until the verdict is ok',
  ],
  choices: [{ id: 'go', label: 'change to minimal' }],
});

/** Returns the progress of a running action that started `sinceMs` ago. */
export const progress = (change: Partial<ActionProgress> = {}, sinceMs = 12_300): ActionProgress => {
  const startedAt = now - sinceMs;
  return {
    action: { id: 'profile.minimal', label: 'profile minimal', danger: 'disrupts' },
    targets: [{ name: 'paws', system: null, member: null, container: null }],
    commands: [],
    startedAt,
    steps: [
      { at: startedAt + 20, text: 'patroni1 is made sync standby' },
      { at: startedAt + 4_100, text: 'patroni1 takes over from patroni2' },
      { at: startedAt + 6_000, text: 'patroni1 is the new leader' },
      { at: startedAt + 6_200, text: 'redis1 takes over from redis3' },
      { at: startedAt + 7_400, text: 'redis1 is master; priorities are restored' },
      ...['sentinel1', 'sentinel2', 'sentinel3', 'redis2', 'redis3', 'patroni2', 'patroni3'].map((name, index) => ({
        at: startedAt + 8_000 + index * 600,
        text: `${name} is stopped and removed`,
      })),
    ],
    stage: 'running',
    endedAt: null,
    result: null,
    ...change,
  };
};

export const done = (change: Partial<ActionProgress> = {}): ActionProgress =>
  progress({
    stage: 'done',
    endedAt: now - 300,
    result: 'minimal is running with 5 healthy containers. Downtime: PostgreSQL 1.4 s, Redis 0.8 s.',
    ...change,
  });

export type FakeActions = ActionController & {
  /** The calls received so far: `refresh`, `preview container.restart patroni2`, `start container.restart patroni2: go`. */
  readonly calls: readonly string[];
  setProgress(progress: ActionProgress | null): void;
  /** Sets the result of later previews. A promise is awaited. */
  setPreview(next: ActionPreview | Promise<ActionPreview>): void;
  /** Makes later calls to `start` throw this error. */
  failStartWith(error: Error): void;
  /** Lets a pending `stop` call resolve. */
  resolveStop(): void;
};

/** Creates a fake actions service that the test controls. */
export function fakeActions(): FakeActions {
  const calls: string[] = [];
  const listeners = new Set<() => void>();
  let all: readonly Action[] = table;
  let current: ActionProgress | null = null;
  let nextPreview: ActionPreview | Promise<ActionPreview> = preview();
  let startError: Error | null = null;
  const stopping = Promise.withResolvers<void>();
  const setProgress = (next: ActionProgress | null): void => {
    current = next;
    for (const listener of listeners) listener();
  };
  const describeCall = ({ id }: Action, targets: readonly ActionTarget[], input: string) =>
    [id, ...targets.map(({ name }) => name), ...(input === '' ? [] : [`"${input}"`])].join(' ');
  return {
    list: () => all,
    async refresh() {
      calls.push('refresh');
      all = [...table, ...profiles];
    },
    async preview(chosen, targets, input) {
      calls.push(`preview ${describeCall(chosen, targets, input)}`);
      return nextPreview;
    },
    progress: {
      get: () => current,
      subscribe(listener) {
        listeners.add(listener);
        return () => listeners.delete(listener);
      },
    },
    start(chosen, { targets, input, choice, preview: { commands } }) {
      if (startError !== null) throw startError;
      calls.push(`start ${describeCall(chosen, targets, input)}: ${choice}`);
      const { id, label, danger } = chosen;
      setProgress(progress({ action: { id, label, danger }, targets, commands, steps: [] }, 0));
    },
    async stop() {
      calls.push('stop');
      if (current !== null) setProgress({ ...current, stage: 'stopping' });
      await stopping.promise;
    },
    dismiss() {
      calls.push('dismiss');
      setProgress(null);
    },
    calls,
    setProgress,
    setPreview(next) {
      nextPreview = next;
    },
    failStartWith(error) {
      startError = error;
    },
    resolveStop: () => stopping.resolve(),
  };
}

import { randomUUID } from 'node:crypto';
import { rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { StackError } from '../../source/base/errors.ts';
import type { RunSubprocess } from '../../source/base/process/run.ts';
import type { Reading } from '../../source/base/reading.ts';
import type { SystemName } from '../../source/base/topology.ts';
import type { MemberAccess } from '../../source/model/access.ts';
import type { Snapshot } from '../../source/model/snapshot.ts';
import type { StackState } from '../../source/model/view.ts';
import type { ComposeFile } from '../../source/platform/compose/compose-file.ts';
import type { ContainerDetails } from '../../source/platform/container.ts';
import { describeEngineStorage } from '../../source/platform/docker/storage.ts';
import type { ContainerControl, Platform } from '../../source/platform/platform.ts';
import { assessSnapshot } from '../../source/stack/assess.ts';
import type {
  ActionDependencies,
  ActionRunContext,
  ActionTarget,
} from '../../source/systems/contract/actions/types.ts';
import { answerComposeQuestion, includedProjectWith } from '../helpers/fake-compose.ts';
import { fakeControl } from '../helpers/fake-control.ts';

export const stateFromSnapshot = (snapshot: Snapshot): StackState => ({ snapshot, report: assessSnapshot(snapshot) });

/** Returns the snapshot as if every healthy member had just responded. */
function withFreshReadings(snapshot: Snapshot): Snapshot {
  const at = Date.now() + 1;
  const fresh = <T>(reading: Reading<T>): Reading<T> => (reading.status === 'ok' ? { ...reading, at } : reading);
  const rows = <R extends { readonly reading: Reading<unknown> }>(all: readonly R[] | null) =>
    all?.map((row) => ({ ...row, reading: fresh(row.reading) })) ?? null;
  return {
    ...snapshot,
    at,
    etcd: rows(snapshot.etcd),
    patroni: rows(snapshot.patroni)?.map((row) => ({ ...row, postgres: fresh(row.postgres) })) ?? null,
    redis: rows(snapshot.redis),
    sentinel: rows(snapshot.sentinel),
  } as Snapshot;
}

const stateHome = join(tmpdir(), `paws-top-actions-${process.pid}`);
process.once('exit', () => rmSync(stateHome, { recursive: true, force: true }));

const storage = (details: ContainerDetails) => describeEngineStorage(details, async () => false);
const fakeFileAccess = { readFile: async () => '', listeningPorts: async () => [] };

type Parts = {
  readonly control?: Partial<ContainerControl>;
  readonly access?: readonly MemberAccess[];
  readonly composeFile?: ComposeFile | null;
  readonly containers?: readonly ContainerDetails[];
};

/** Fake action dependencies backed by a snapshot that refreshes constantly. `change` replaces it; calls are recorded. */
export function fakeActionDependencies(
  snapshot: Snapshot,
  { control: parts = {}, access = [], composeFile = null, containers = [] }: Parts = {},
) {
  let world = stateFromSnapshot(snapshot);
  const waiters = new Set<() => void>();
  const { control, calls } = fakeControl(parts);
  const refuse = async (): Promise<never> => {
    throw new StackError('precondition', 'this test has no Compose');
  };
  const project = composeFile && includedProjectWith(composeFile);
  // The engine agrees with the snapshot on the containers' states.
  const list = async () =>
    containers
      .map((details) => {
        const { state } =
          world.snapshot.containers.find(({ name }) => name === details.container.name) ?? details.container;
        return { ...details, container: { ...details.container, project: 'paws', state } };
      })
      .filter(({ container }) => container.state !== 'missing');
  const platform = {
    ...fakeFileAccess,
    address: 'fake:',
    control,
    list,
    storage,
    machine: {},
    local: true,
    skew: async () => ({ ms: 0 }),
    pastEvents: async () => [],
  } as unknown as Platform;
  const cli: RunSubprocess = async (argv) => {
    calls.push(`cli ${argv.join(' ')}`);
    return { exitCode: 0, stdout: '', stderr: '' };
  };
  const run: RunSubprocess = async (argv) => {
    const stdout = project && answerComposeQuestion(argv, project, await list());
    return stdout === null ? cli(argv) : { exitCode: 0, stdout, stderr: '' };
  };
  const findCompose = async () => ({ command: ['compose'], version: '2.26.1' });
  const dependencies: ActionDependencies = {
    platform,
    // The developer's own state may know a project of this name.
    engine: {
      platform,
      env: { XDG_STATE_HOME: join(stateHome, randomUUID()) },
      run,
      cli,
      compose: findCompose,
      mayFetch: false,
    },
    env: {},
    project: 'paws',
    access: async () => access,
    containers: list,
    stackState: () => world,
    refresh: async () => {},
    waitUntil: (fulfilled, { timeoutMs, what, signal }) =>
      new Promise((resolve, reject) => {
        const check = () => {
          if (fulfilled(world)) settle(() => resolve(world));
        };
        const settle = (finish: () => void) => {
          clearTimeout(timer);
          clearInterval(answers);
          waiters.delete(check);
          signal?.removeEventListener('abort', aborted);
          finish();
        };
        const aborted = () => settle(() => reject(signal?.reason));
        const message = `timed out after ${timeoutMs / 1_000} s waiting until ${what}`;
        const late = () => settle(() => reject(new StackError('timeout.condition', message)));
        const answers = setInterval(() => {
          world = stateFromSnapshot(withFreshReadings(world.snapshot));
          check();
        }, 5);
        const timer = setTimeout(late, Math.min(timeoutMs, 300));
        signal?.addEventListener('abort', aborted);
        waiters.add(check);
        check();
      }),
    compose: async () => (project === null ? refuse() : { project, containers: await list(), files: 'given' }),
    composeProject: async () => project ?? refuse(),
    cli,
    assertMayChange: async () => {},
    pendingChanges: async () => [],
    undoLeftovers: async () => {},
    journalUndo: async (what, undo) => {
      if (undo.length > 0) calls.push(`keep ${what}`);
      return async () => {};
    },
  };
  return {
    dependencies,
    /** Every call made to the engine, Compose and the journal. */
    calls,
    change(next: Snapshot) {
      world = stateFromSnapshot(next);
      for (const check of waiters) check();
    },
    /** Builds the argument of an action's `run`. */
    runContext(
      targets: readonly ActionTarget[],
      more: Partial<ActionRunContext> = {},
    ): ActionRunContext & { readonly logged: string[] } {
      const logged: string[] = [];
      const log = (text: string) => logged.push(text);
      const signal = new AbortController().signal;
      return { targets, input: '', stackState: world, dependencies, choice: 'go', log, signal, logged, ...more };
    },
  };
}

/** The action target for a service's container, as a menu row would provide it. */
export const serviceTarget = (name: string): ActionTarget => {
  const system = /^(etcd|patroni|redis|sentinel|haproxy|pgbouncer)/.exec(name)?.[0] as SystemName | undefined;
  return { name, system: system ?? null, member: system === undefined ? null : name, container: `paws-${name}-1` };
};

export const clusterTarget = (system: SystemName): ActionTarget => ({
  name: system,
  system,
  member: null,
  container: null,
});

import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import { readProcessIdentity } from '../../source/base/process/identity.ts';
import { healCommand } from '../../source/commands/stack/heal.ts';
import { takeUndoRecords } from '../../source/journal/healed-log.ts';
import { openJournal } from '../../source/journal/journal.ts';
import { createUndoHandler } from '../../source/journal/undo-dispatcher.ts';
import { connectEngines } from '../../source/platform/docker/connect.ts';
import { helperContainerLabel } from '../../source/platform/docker/details.ts';
import { clearNetworkFaults } from '../../source/platform/docker/faults/network.ts';
import type { ContainerPlatform } from '../../source/platform/platform.ts';
import type { Fault } from '../../source/systems/contract/drills/types.ts';
import { reserveAddresses } from '../helpers/addresses.ts';
import { docker, eventually } from '../helpers/stack.ts';
import { expectWithinMs } from '../helpers/time-limits.ts';
import type { CrashScenario } from './crashing-drill.ts';

// These tests mostly wait, including for their turn and alongside other tests.
vi.setConfig({ maxConcurrency: 40, testTimeout: 240_000 });

const block = await reserveAddresses();
/** Names this file's containers and network. Leftovers of an earlier run are removed by this name. */
const name = `${block.project}-crashing`;
const state = mkdtempSync(join(tmpdir(), 'paws-top-crashing-'));
const env = { ...process.env, XDG_STATE_HOME: state };
const subnet = `${block.subnetPrefix}.0`;
const running = new Set<ChildProcess>();
let engine: ContainerPlatform;
let addresses = 10;

beforeAll(async () => {
  engine = await connectEngines({ host: null, env });
  await removeAll();
  const IPAM = { Driver: 'default', Config: [{ Subnet: `${subnet}.0/24` }] };
  await docker.createNetwork({ Name: name, IPAM, Labels: { [name]: '' } });
  await container('peer');
});

afterAll(async () => {
  for (const child of running) child.kill('SIGKILL');
  await removeAll();
  engine.close();
  rmSync(state, { recursive: true, force: true });
});

async function removeAll(): Promise<void> {
  const label = [name];
  const old = await docker.listContainers({ all: true, filters: { label } });
  await Promise.all(old.map(({ Id }) => docker.getContainer(Id).remove({ force: true, v: true })));
  // A container that was just removed may stay attached for a moment.
  for (const { Id } of await docker.listNetworks({ filters: { label } })) {
    await eventually(async () => {
      await docker.getNetwork(Id).remove();
      return true;
    }, 10_000).catch(async (error) => {
      // Docker can miscount endpoints, and then keeps an empty network until it restarts (moby/moby#42119).
      if (!String(error).includes('has active endpoints')) throw error;
      expect((await docker.getNetwork(Id).inspect()).Containers).toEqual({});
    });
  }
}

/** A stand-in process named postgres, whose death also ends its container. No real stack is at risk. */
const script = 'cp /bin/sleep /tmp/postgres && /tmp/postgres 1000; sleep 1; exit 1';

async function container(what: string, stopS = 1): Promise<string> {
  const IPv4Address = `${subnet}.${addresses++}`;
  const made = await docker.createContainer({
    name: `${name}-${what}`,
    Image: 'paws-top/redis:latest',
    User: '0',
    Entrypoint: ['sh', '-c', script],
    Cmd: [],
    Healthcheck: { Test: ['NONE'] },
    Labels: { [name]: '' },
    StopTimeout: stopS,
    HostConfig: { NetworkMode: name },
    NetworkingConfig: { EndpointsConfig: { [name]: { IPAMConfig: { IPv4Address }, Aliases: [what] } } },
  });
  await made.start();
  return made.id;
}

type ContainerView = { readonly state: string | undefined; readonly networks: unknown };

async function inspectContainer(id: string): Promise<ContainerView> {
  return { state: (await engine.inspect(id))?.container.state, networks: await engine.control.networksOf(id) };
}

/** Limits concurrent starts, which are CPU-heavy. Waiting is not. */
const maxConcurrentStarts = 2;
const queue: (() => void)[] = [];
let busy = 0;

async function inTurn<T>(work: () => Promise<T>): Promise<T> {
  if (busy >= maxConcurrentStarts) await new Promise<void>((resolve) => queue.push(resolve));
  else busy++;
  return work().finally(() => {
    const next = queue.shift();
    if (next === undefined) busy--;
    else next();
  });
}

/** Injects a fault into a new container from a child process. Resolves once that process has died or is measuring. */
async function startCrashScenario(what: string, fault: Fault, dies: CrashScenario['dies'], timeoutMs = 120_000) {
  const id = await container(what, dies === 'injecting' ? 5 : 1);
  const before = await inspectContainer(id);
  const project = `${name}-${what}`;
  const target = { name: what, system: 'redis', container: `${name}-${what}`, containerId: id } as const;
  const peer = { name: 'peer', system: 'etcd', container: `${name}-peer` } as const;
  const scenario: CrashScenario = { project, target, peer, fault, dies, timeoutMs };
  const child = spawn(process.execPath, [join(import.meta.dirname, 'crashing-drill.ts'), JSON.stringify(scenario)], {
    env,
    stdio: ['ignore', 'pipe', 'inherit'],
  });
  running.add(child);
  const lines = createInterface({ input: child.stdout });
  const exited = once(child, 'exit');
  const output: string[] = [];
  lines.on('line', (line) => output.push(line));
  if (dies === 'measuring') await eventually(() => (output.includes('measuring') ? true : null), 60_000);
  else expect((await exited)[1]).toBe('SIGKILL');
  const watchdogPid = Number(output[0]);
  expect(watchdogPid).toBeGreaterThan(0);
  const journal = openJournal({ env, project });
  const entry = (await journal.list()).entries[0];
  const undone = async (withinMs: number) => {
    const begun = performance.now();
    await eventually(async () => ((await journal.list()).entries.length === 0 ? true : null), withinMs);
    return performance.now() - begun;
  };
  return { id, before, project, child, exited, watchdogPid, entry, undone };
}

/** Waits for a process to exit. Polls, because its parent may be unable to reap it. */
const waitForExit = (pid: number) =>
  eventually(async () => ((await readProcessIdentity(pid)) === null ? true : null), 30_000);

const faults: readonly Fault[] = [
  { kind: 'restart' },
  { kind: 'kill' },
  { kind: 'stop' },
  { kind: 'crash' },
  { kind: 'pause' },
  { kind: 'partition', from: 'all' },
  { kind: 'isolate' },
  { kind: 'loss', percent: 50 },
  { kind: 'rate', kbit: 100 },
];
const faultsOf = (...kinds: readonly Fault['kind'][]) => faults.filter(({ kind }) => kinds.includes(kind));
const dying = (dies: CrashScenario['dies'], some: readonly Fault[]) =>
  some.map((fault) => ({ dies, fault, kind: fault.kind }));
const cases = [
  // Before the injection only the undo step matters, so one fault stands for all that have the same step.
  ...dying('before', faultsOf('kill', 'pause', 'partition', 'isolate')),
  // These are slow enough for the owner to die while the engine is still applying them.
  ...dying('injecting', faultsOf('stop', 'partition')),
  ...dying('after', faults),
];

const network: ReadonlySet<Fault['kind']> = new Set(['partition', 'loss', 'rate'] as const);

/** The watchdog's expected log message for each fault. A restart needs no undo. */
const expectedMessages: Partial<Record<Fault['kind'], RegExp>> = {
  kill: / started$/,
  stop: / started$/,
  crash: / started$/,
  pause: / unpaused$/,
  isolate: / reconnected to network /,
  partition: / network rules removed$/,
  loss: / network rules removed$/,
  rate: / network rules removed$/,
};

test.concurrent.each(cases)(
  'after kill -9 at moment $dies of $kind, the watchdog undoes the fault and leaves nothing behind',
  async ({ dies, fault, kind }) => {
    const { id, before, project, watchdogPid, entry, undone } = await inTurn(() =>
      startCrashScenario(`${kind}-${dies}`, fault, dies),
    );
    if (entry === undefined) throw new Error('nothing was in the journal');
    const ms = await undone(60_000);
    // If the owner died during the injection, healing has to wait for a pending fault.
    if (dies === 'after') expectWithinMs(ms, 15_000);
    expect(Date.now()).toBeLessThan(entry.deadlineAt);
    expect(await inspectContainer(id)).toEqual(before);
    if (network.has(kind)) expect(await clearNetworkFaults(engine.control, id, project)).toBeNull();
    await waitForExit(watchdogPid);
    const logged = (await takeUndoRecords(env, project)).map(({ text }) => text);
    const expectedMessage = expectedMessages[kind];
    // Whether the helper had already started is a race. The checks above confirm that nothing is left.
    const byChance = dies === 'injecting' && network.has(kind) && logged.length === 0;
    if (dies === 'before' || expectedMessage === undefined || byChance) expect(logged).toEqual([]);
    else expect(logged).toEqual([expect.stringMatching(expectedMessage)]);
    expect(await runHeal(project)).toEqual(['nothing to heal\n']);
    const label = [`${helperContainerLabel}=${project}`];
    await eventually(
      async () => ((await docker.listContainers({ all: true, filters: { label } })).length === 0 ? true : null),
      20_000, // a helper's removal may still be in progress
    );
  },
);

test.concurrent('a fault is undone only once when two heal commands race with the watchdog', async () => {
  const { id, before, project, child, exited, watchdogPid } = await inTurn(() =>
    startCrashScenario('thrice', { kind: 'pause' }, 'measuring'),
  );
  child.kill('SIGKILL');
  await exited;
  const both = (await Promise.all([runHeal(project), runHeal(project)])).flat();
  await waitForExit(watchdogPid);
  const all = [...both, ...(await takeUndoRecords(env, project)).map(({ text }) => text)];
  const undos = all.filter((text) => text !== 'nothing to heal\n' && text !== `project: ${project}\n`);
  expect(undos).toEqual([expect.stringMatching(/^thrice unpaused\n?$/)]);
  expect(await inspectContainer(id)).toEqual(before);
});

async function runHeal(project: string): Promise<readonly string[]> {
  const out: string[] = [];
  const code = await healCommand({
    selectStack: async () => undefined,
    env,
    project,
    connect: () => connectEngines({ host: null, env }),
    applyUndo: createUndoHandler(async () => []),
    write: async (text) => void out.push(text),
    stderr: { write: (text: string) => out.push(text) },
  });
  expect(code).toBe(0);
  return out;
}

test.concurrent('the fault of a hanging owner is undone at its deadline', async () => {
  const { id, child, watchdogPid, entry, undone } = await inTurn(() =>
    startCrashScenario('hung', { kind: 'pause' }, 'measuring', 6_000),
  );
  child.kill('SIGSTOP');
  if (entry === undefined) throw new Error('nothing was in the journal');
  expect(await inspectContainer(id)).toMatchObject({ state: 'paused' });
  await undone(30_000);
  expect(Date.now()).toBeGreaterThanOrEqual(entry.deadlineAt);
  expect(await inspectContainer(id)).toMatchObject({ state: 'running' });
  await waitForExit(watchdogPid);
});

test.concurrent('while its owner is alive, the watchdog idles in its own session with almost no CPU use', async () => {
  const { project, child, watchdogPid } = await inTurn(() =>
    startCrashScenario('idle', { kind: 'pause' }, 'measuring'),
  );
  expect(processOf(watchdogPid).session).toBe(watchdogPid);
  // Wait until it has finished loading, and then for a window of several polls in which it stays below 2.5 % of a core.
  const samples: { readonly at: number; readonly cpuMs: number }[] = [];
  await eventually(() => {
    const now = { at: performance.now(), cpuMs: processOf(watchdogPid).cpuMs };
    samples.push(now);
    const start = samples.findLast(({ at }) => now.at - at >= 4_000);
    return start !== undefined && now.cpuMs - start.cpuMs < 100 ? true : null;
  }, 30_000);
  expect(readdirSync(join(state, 'paws-top', project, 'faults'))).toHaveLength(1);
  child.kill('SIGKILL');
  await waitForExit(watchdogPid);
});

/** proc_pid_stat(5): field 6 is the session; 14 and 15 are the CPU ticks used, at 100 per second. */
function processOf(pid: number): { session: number; cpuMs: number } {
  const stat = readFileSync(`/proc/${pid}/stat`, 'utf8');
  const fields = stat
    .slice(stat.lastIndexOf(')') + 2)
    .split(' ')
    .map(Number);
  return { session: fields[3] ?? 0, cpuMs: ((fields[11] ?? 0) + (fields[12] ?? 0)) * 10 };
}

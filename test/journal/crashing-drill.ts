/**
 * Injects a fault like a drill, then dies at the configured moment, killing itself if the timing must be exact. argv[2]
 * is a `CrashScenario` as JSON. Prints the watchdog's pid, then `measuring` if it reaches that stage.
 */

import { flushCompileCache } from 'node:module';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { currentProcessIdentity } from '../../source/base/process/identity.ts';
import type { Member } from '../../source/base/topology.ts';
import { openJournal } from '../../source/journal/journal.ts';
import { startWatchdog } from '../../source/journal/watchdog.ts';
import { connectPlatform } from '../../source/platform/connect.ts';
import type { DrillTarget, Fault } from '../../source/systems/contract/drills/types.ts';
import { prepareTestFault } from '../drills/inject/prepare.ts';

export type CrashScenario = {
  readonly project: string;
  readonly target: DrillTarget;
  /** The member that a partition separates the target from. */
  readonly peer: Pick<Member, 'name' | 'system' | 'container'>;
  readonly fault: Fault;
  /** `injecting` means that the request was sent to the engine and has not been answered yet. */
  readonly dies: 'before' | 'injecting' | 'after' | 'measuring';
  readonly timeoutMs: number;
};

// Node.js would save the compiled modules on exit, which this process never reaches.
flushCompileCache();

const scenario = JSON.parse(process.argv[2] ?? '') as CrashScenario;
const { project, target, fault, dies } = scenario;
const { env } = process;
const die = () => process.kill(process.pid, 'SIGKILL');
const engine = await connectPlatform({ host: null, env });
const owner = await currentProcessIdentity();
const cli = join(import.meta.dirname, '..', '..', 'dist', 'cli.js');
const argv = [process.execPath, cli, 'heal', '--dead-man'];
const { pid } = await startWatchdog({ args: { project, owner }, argv, env });
process.stdout.write(`${pid}\n`);
const access = [{ member: { aliases: [], ...scenario.peer } as unknown as Member }];
const { signal } = new AbortController();
const { undo, inject } = await prepareTestFault(fault, target, { platform: engine, project, access, signal });
const now = Date.now();
// If the container is running, healing waits until the entry is 35 s old, in case a stop is pending. Shorten that wait.
const isRunningAtDeath = dies === 'before' || fault.kind === 'restart';
const ageMs = isRunningAtDeath && undo.some(({ op }) => op === 'start') ? 28_000 : 0;
await openJournal({ env, project }).write({
  schema: 1,
  id: `${fault.kind}-${dies}`,
  project,
  host: null,
  engine: engine.address,
  drill: 'crashing',
  what: `${fault.kind} of ${target.name}`,
  createdAt: now - ageMs,
  deadlineAt: now + scenario.timeoutMs,
  undo,
  owner,
});
if (dies === 'before') die();
const injected = inject();
if (dies === 'injecting') {
  await sleep(fault.kind === 'stop' ? 1_000 : 150); // a stop has a 5 s grace period; network rules take half a second
  die();
}
await injected;
if (dies === 'after') die();
process.stdout.write('measuring\n');
await sleep(120_000);

/** The time from a save to the application's new answer, alternating with `docker compose watch` alone. */

import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { pollUntilTrue } from '../../source/base/wait.ts';
import { createWatchedProject, serverCode } from '../compose-watch/watched-project.ts';
import { openTerminal, type PtyTerminal } from '../helpers/pty.ts';
import { quantile } from './quantile.ts';

const rounds = 2;
const saves = { sync: 5, rebuild: 2 };
const goalMs = 300;
const timeoutMs = 120_000;

const project = await createWatchedProject();
const env = { PAWS_PROJECT: undefined, XDG_STATE_HOME: join(project.folder, '..', 'state') };
const samples = new Map<string, number[]>();
const current = { version: 'v1', greeting: 'hello' };

async function startCompose(): Promise<PtyTerminal> {
  const terminal = openTerminal({ command: 'docker', args: ['compose', 'watch'], cwd: project.folder });
  await terminal.waitFor(/Watch enabled/, timeoutMs);
  return terminal;
}

async function startScreen(): Promise<PtyTerminal> {
  const terminal = openTerminal({ cwd: project.folder, env });
  await terminal.waitFor(/api +running.*watch off/, timeoutMs);
  for (const [key, expected] of [
    ['W', /› watch/],
    ['Enter', /Done after/],
    ['Esc', /api +running.*(watching|rebuilt)/],
  ] as const) {
    terminal.press(key);
    await terminal.waitFor(expected, timeoutMs);
  }
  return terminal;
}

async function waitForCurrentAnswer(): Promise<void> {
  const answer = `${current.version} ${current.greeting}`;
  const options = { intervalMs: 10, timeoutMs, what: `the application answers "${answer}"` };
  await pollUntilTrue(async () => (await project.ask()) === answer, options);
}

async function timeSave(kind: keyof typeof saves, tool: string): Promise<void> {
  await waitForCurrentAnswer();
  // Neither tool is still busy with the previous save.
  await sleep(1_000);
  const startedAt = Date.now();
  if (kind === 'sync') {
    current.greeting = String(startedAt);
    project.write('src/greeting', current.greeting);
  } else {
    current.version = String(startedAt);
    project.write('server.js', serverCode(current.version));
  }
  await waitForCurrentAnswer();
  samples.set(`${kind} ${tool}`, [...(samples.get(`${kind} ${tool}`) ?? []), Date.now() - startedAt]);
}

const tools = { compose: startCompose, 'paws-top': startScreen };
const kinds = ['sync', 'rebuild'] as const;

try {
  await project.compose('up -d');
  for (let round = 0; round < rounds; round++) {
    for (const [tool, start] of Object.entries(tools)) {
      const terminal = await start();
      try {
        for (const kind of kinds) for (let save = 0; save < saves[kind]; save++) await timeSave(kind, tool);
      } finally {
        await terminal.quit();
      }
    }
  }
} finally {
  await project.remove();
}

for (const kind of kinds) {
  const medianOf = (tool: string): number => quantile(samples.get(`${kind} ${tool}`) ?? [], 0.5) ?? Number.NaN;
  for (const tool of Object.keys(tools)) {
    const name = `${kind} ${tool}`;
    process.stdout.write(`${name.padEnd(18)} median ${medianOf(tool)} ms of ${samples.get(name)?.join(', ')}\n`);
  }
  const addedMs = medianOf('paws-top') - medianOf('compose');
  process.stdout.write(`${kind}: paws-top adds ${addedMs} ms; the goal is at most ${goalMs} ms\n`);
  if (!(addedMs <= goalMs)) process.exitCode = 1;
}

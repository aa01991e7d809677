/** The time from a key to its plan, and of a rebuild, each alternating with Compose alone. */

import { chmodSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import Docker from 'dockerode';
import { execa } from 'execa';
import { createProject, server } from '../changes/compose/own-project.ts';
import { database, dockerfile } from '../changes/compose/shop.ts';
import { openTerminal } from '../helpers/pty.ts';

const rounds = 3;
const idleMs = 20_000;

async function measure(serviceCount: number): Promise<void> {
  const others = Array.from({ length: serviceCount - 2 }, (_, index) => [
    `worker${index}`,
    { ...server, network_mode: 'none' },
  ]);
  const web = { build: '.', depends_on: { db: { condition: 'service_healthy' } } };
  const { stdout: docker } = await execa('which', ['docker']);
  const project = createProject({
    'compose.yaml': { services: { db: await database(), web, ...Object.fromEntries(others) }, volumes: { data: null } },
    'compose.override.yaml': { services: {} },
    Dockerfile: dockerfile,
    version: '',
    'bin/docker': `#!/bin/sh\necho >>"$0.calls"\nexec ${docker} "$@"`,
    'bin/docker.calls': '',
  });
  chmodSync(join(project.folder, 'bin/docker'), 0o755);
  const countCalls = (): number => readFileSync(join(project.folder, 'bin/docker.calls')).length;
  const env = { XDG_STATE_HOME: join(project.folder, 'state'), PATH: `${project.folder}/bin:${process.env.PATH}` };

  const samples = new Map<string, number[]>();
  async function time(name: string, work: () => Promise<unknown>): Promise<void> {
    const add = (label: string, ms: number) => samples.set(label, [...(samples.get(label) ?? []), ms]);
    const startedAt = Date.now();
    await work();
    add(name, Date.now() - startedAt);

    // Compose alone does not wait for the new container's health, so its start is the fair end of a rebuild.
    const { State } = await new Docker().getContainer(`${project.name}-web-1`).inspect();
    const untilStartMs = Date.parse(State.StartedAt) - startedAt;
    if (untilStartMs > 0) add(`${name}: web starts`, untilStartMs);
  }

  await project.compose('up -d');
  const screen = openTerminal({ cwd: project.folder, env });
  async function press(keys: string, expected: RegExp): Promise<void> {
    screen.press(keys);
    await screen.waitFor(expected, 120_000);
  }
  const close = () => press('Esc', /^(?![\s\S]*(› apply|Done after))/);
  // After an edit or a replacement, the screen compares the files by itself, which would slow the next measurement.
  const rest = () => sleep(4_000);

  try {
    await screen.waitFor(/web +running/, 60_000);
    screen.press('/');
    await press('web', /\/ ?web/);
    screen.press('Enter');
    for (let round = 0; round < rounds; round++) {
      project.write('compose.override.yaml', { services: { web: { environment: { ROUND: round } } } });
      await rest();
      await time('compose --dry-run up -d', () => project.compose('--dry-run up -d'));
      await time('U, until the plan', () => press('U', /› apply/));
      await close();

      project.write('version', `${project.name} keys ${round}`);
      await time('B, until the plan', () => press('B', /› rebuild/));
      await time('Enter, until rebuilt', () => press('Enter', /Done after/));
      await close();
      await rest();
      project.write('version', `${project.name} command ${round}`);
      await time('up . --build --service web', async () => {
        const { code, stderr } = await project.paws('up . --build --service web --yes', env);
        if (code !== 0) throw new Error(stderr);
      });
      await rest();
      project.write('version', `${project.name} alone ${round}`);
      await time('compose up -d --build web', () => project.compose('up -d --build web'));
    }

    await rest();
    const callsBefore = countCalls();
    await sleep(idleMs);
    process.stdout.write(
      `${serviceCount} services; ${countCalls() - callsBefore} Docker or Compose processes in ${idleMs / 1_000} idle seconds\n`,
    );
    for (const [name, values] of samples) {
      const median = values.toSorted((a, b) => a - b)[Math.floor(rounds / 2)];
      process.stdout.write(`  ${name.padEnd(40)} median ${median} ms of ${values.join(', ')}\n`);
    }
  } finally {
    await screen.quit();
    await project.remove();
  }
}

for (const serviceCount of [6, 60]) await measure(serviceCount);

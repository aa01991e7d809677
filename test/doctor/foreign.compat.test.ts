import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { createSubprocessRunner } from '../../source/engine/run.ts';
import { appendSystemDirsToPath } from '../../source/engine/setup/setup-machine.ts';
import type { Diagnosis } from '../../source/systems/kit/check.ts';
import { runCli } from '../helpers/cli.ts';
import { docker, eventually } from '../helpers/stack.ts';

// A custom stack that also uses the paws-top label to declare a member's system.

const project = 'foreign';
const folder = mkdtempSync(join(tmpdir(), 'paws-top-foreign-'));
const run = createSubprocessRunner(appendSystemDirsToPath(process.env));
const compose = async (...args: string[]): Promise<void> => {
  const argv = ['docker', 'compose', '--project-name', project, ...args];
  const { exitCode, stderr } = await run(argv, { cwd: folder, timeoutMs: 60_000 });
  if (exitCode !== 0) throw new Error(stderr);
};

const cache = 'image: paws-top/redis, command: redis-server --protected-mode no';
const composeFile = `
services:
  cache: { ${cache}, env_file: cache.env, environment: { ALLOW_EMPTY_PASSWORD: "yes" } }
  beside: { ${cache} --port 6380, network_mode: "service:cache", labels: { paws-top.system: redis } }
  broken:
    image: paws-top/redis
    restart: always
    ports: ["127.0.0.1:21862:6432"]
    command: [sh, -c, "echo upstream is not configured; exit 127"]
`;

beforeAll(async () => {
  writeFileSync(join(folder, 'cache.env'), 'TZ=UTC');
  writeFileSync(join(folder, 'compose.yaml'), composeFile);
  // Several Compose files must be checked in their merged form.
  writeFileSync(join(folder, 'compose.override.yaml'), 'services: { cache: { labels: { from: override } } }');
  await compose('up', '--detach');
});
afterAll(async () => {
  await compose('down', '--volumes', '--timeout', '0');
  rmSync(folder, { recursive: true });
});

test('the doctor explains a restart loop, reports no false drift, and does not mention the included stack’s files', async () => {
  const { findings } = await eventually(async () => {
    const { stdout } = await runCli(['doctor', '--json', '--project', project]);
    const diagnosis = JSON.parse(stdout) as Diagnosis;
    // A busy engine may have left some facts unread.
    const isComplete = diagnosis.unread.every((what) => what.startsWith('Settings of'));
    return isComplete && diagnosis.findings.some(({ check }) => check === 'containers.restart-loop') ? diagnosis : null;
  }, 100_000);
  expect(findings.map(({ check, subject, text, how }) => [check, subject, text, how])).toEqual([
    [
      'containers.restart-loop',
      `${project}-broken-1`,
      expect.stringMatching(/\(\d+ restarts?\)/),
      expect.stringMatching(/: upstream is not configured$/),
    ],
    [
      'containers.default-passwords',
      `${project}-cache-1`,
      expect.stringMatching(/^ALLOW_EMPTY_PASSWORD /),
      `docker inspect ${project}-cache-1: Config.Env`,
    ],
  ]);
  expect(JSON.stringify(findings)).not.toMatch(/compose\/\.env|PAWS_|paws-top (up|profile)/);
});

test('connecting and disconnecting a second network produces only info events', async () => {
  const name = `${project}-debug`;
  const network = await docker.createNetwork({ Name: name });
  onTestFinished(() => network.remove());
  const Container = `${project}-cache-1`;
  await network.connect({ Container });
  await network.disconnect({ Container });
  const { stdout } = await runCli(['events', '--since', '2m', '--json', '--project', project]);
  const events = stdout
    .trim()
    .split('\n')
    .map((line) => JSON.parse(line) as { level: string; code: string; subject: string | null; text: string });
  const networkEvents = events.filter(({ code }) => code.includes('network'));
  expect(networkEvents).toMatchObject([
    { level: 'info', code: 'container.network-attached', subject: 'cache', text: expect.stringContaining(name) },
    { level: 'info', code: 'container.network-detached', subject: 'cache', text: expect.stringContaining(name) },
  ]);
});

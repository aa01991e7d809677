import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { createSubprocessRunner } from '../../../source/base/process/run.ts';
import { appendSystemDirsToPath } from '../../../source/platform/programs.ts';
import type { Diagnosis } from '../../../source/systems/contract/diagnosis/check.ts';
import { reserveAddresses } from '../../helpers/addresses.ts';
import { runCli } from '../../helpers/cli.ts';
import { waitForHealthyReport } from '../../helpers/foreign-stack.ts';
import { eventually, status } from '../../helpers/stack.ts';

// A multi-file project that uses include, extends, !reset and !override. Its `.env` sets the name, files and profiles.

const project = 'foreign-multi-file';
const { firstPort } = await reserveAddresses();
const folder = mkdtempSync(join(tmpdir(), 'paws-top-ways-'));
const files = {
  '.env': `COMPOSE_PROJECT_NAME=${project}\nCOMPOSE_FILE=main.yaml:more.yaml\nCOMPOSE_PROFILES=copies,spare\nPORT=${firstPort}\n`,
  'main.yaml': `
include: [parts/cache.yaml]
services:
  copy:
    extends: { file: parts/base.yaml, service: node }
    command: redis-server --replicaof cache 6379 --protected-mode no
    profiles: [copies]
    ports: ["127.0.0.1:1:6379"]
  spare: { extends: { service: copy } }
`,
  'more.yaml': `
services:
  copy: { ports: !override ["127.0.0.1:\${PORT}:6379"] }
  spare: { ports: !reset [], profiles: !override [spare] }
`,
  'parts/cache.yaml':
    'services: { cache: { image: paws-top/redis, command: redis-server --protected-mode no --repl-diskless-sync-delay 0 } }',
  'parts/base.yaml': 'services: { node: { image: paws-top/redis, mem_limit: 64m } }',
};

const run = createSubprocessRunner(appendSystemDirsToPath(process.env));
const compose = async (...args: string[]): Promise<void> => {
  const { exitCode, stderr } = await run(['docker', 'compose', ...args], { cwd: folder, timeoutMs: 60_000 });
  if (exitCode !== 0) throw new Error(stderr);
};

beforeAll(async () => {
  mkdirSync(join(folder, 'parts'));
  for (const [name, text] of Object.entries(files)) writeFileSync(join(folder, name), text);
  await compose('down', '--volumes', '--timeout', '0'); // the leftovers of a killed run
  await compose('up', '--detach');
});
afterAll(async () => {
  await compose('down', '--volumes', '--timeout', '0');
  rmSync(folder, { recursive: true });
});

test('the project is read as Compose reads it: no drift is reported, and a removed container is shown as missing', async () => {
  await waitForHealthyReport(project);
  const { findings, unread } = await eventually(async () => {
    const { stdout } = await runCli(['doctor', '--json', '--project', project]);
    const diagnosis = JSON.parse(stdout) as Diagnosis;
    const wasBusy = diagnosis.verdict !== 'ok' || diagnosis.unread.some((what) => /answer within/.test(what));
    return wasBusy ? null : diagnosis;
  }, 60_000);
  expect({ findings, unread }).toEqual({ findings: [], unread: [] });

  await compose('rm', '--stop', '--force', 'spare');
  const { containers } = (await status(project)).report;
  expect(containers.map(({ service, state }) => [service, state])).toEqual([
    ['cache', 'running'],
    ['copy', 'running'],
    ['spare', 'missing'],
  ]);
});

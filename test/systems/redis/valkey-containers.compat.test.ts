import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { beforeAll, expect, onTestFinished, test } from 'vitest';
import type { Report } from '../../../source/model/report.ts';
import type { DrillReport } from '../../../source/systems/kit/drills/types.ts';
import { runCli } from '../../helpers/cli.ts';
import { buildAlternativeImage, runOrThrow } from '../../helpers/other-image.ts';
import { eventually } from '../../helpers/stack.ts';

const sentinelFile = ['resolve-hostnames yes', 'monitor main one 6379 2', 'down-after-milliseconds main 2000']
  .map((line) => `sentinel ${line}\\n`)
  .join('');

const image = 'paws-test/valkey';
const composeFile = `
services:
  one: { image: ${image}, command: valkey-server --protected-mode no }
  two: { image: ${image}, command: valkey-server --protected-mode no --replicaof one 6379, depends_on: [one] }
  watch1: &watch
    image: ${image}
    depends_on: [one, two]
    command: [sh, -c, "printf '${sentinelFile}' > /tmp/s.conf; exec valkey-server /tmp/s.conf --sentinel --protected-mode no"]
  watch2: *watch
  watch3: *watch
`;

beforeAll(async () => {
  await buildAlternativeImage(image, join(import.meta.dirname, 'valkey.Dockerfile'));
});

// test/versions covers each version by address. This covers discovery in containers, with Sentinels that use host names.
test('Valkey is discovered and switches over without data loss', async () => {
  const project = 'paws-test-valkey';
  const folder = mkdtempSync(join(tmpdir(), `${project}-`));
  writeFileSync(join(folder, 'compose.yaml'), composeFile);
  const compose = (...args: string[]) =>
    runOrThrow('docker', 'compose', '--project-name', project, '--project-directory', folder, ...args);
  onTestFinished(async () => {
    await compose('down', '--volumes', '--timeout', '0');
    await runOrThrow('docker', 'image', 'rm', image);
    rmSync(folder, { recursive: true });
  }, 60_000);
  await compose('up', '--detach');

  const { redis } = await eventually(async () => {
    const { stdout } = await runCli(['status', '--json', '--project', project]);
    const report = JSON.parse(stdout) as Report;
    return report.verdict.level === 'ok' && report.redis?.canLose === 1 ? report : null;
  }, 60_000);
  expect(redis).toMatchObject({ master: 'one', canLose: 1 });

  const argv = ['drill', 'redis-switchover', '--yes', '--json', '--project', project];
  const { stdout, stderr } = await runCli(argv, { timeoutMs: 100_000 });
  if (stdout === '') throw new Error(stderr);
  const { verdict, why, systems } = JSON.parse(stdout) as DrillReport;
  expect({ verdict, why }).toMatchObject({ verdict: 'passed' });
  expect(systems[0]).toMatchObject({ writes: { lost: 0 } });
});

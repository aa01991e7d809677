import { join } from 'node:path';
import { beforeAll, expect, test } from 'vitest';
import type { DrillReport } from '../../../source/model/drills/report.ts';
import { runCli } from '../../helpers/cli.ts';
import { foreignStack, waitForReport } from '../../helpers/foreign-stack.ts';
import { buildAlternativeImage } from '../../helpers/other-image.ts';

const sentinelFile = ['resolve-hostnames yes', 'monitor main one 6379 2', 'down-after-milliseconds main 2000']
  .map((line) => `sentinel ${line}\\n`)
  .join('');

const image = 'paws-test/valkey';
const composeFile = `
services:
  one: { image: ${image}, command: valkey-server --protected-mode no --repl-diskless-sync-delay 0 }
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

// test/systems/versions covers each version by address. This covers discovery in containers, with Sentinels that use host names.
test('Valkey is discovered and switches over without data loss', async () => {
  const project = 'paws-test-valkey';
  await foreignStack(project, { 'compose.yaml': composeFile });
  const { redis } = await waitForReport(
    project,
    ({ verdict, redis }) => verdict.level === 'ok' && redis?.canLoseAtBest === 1,
  );
  expect(redis).toMatchObject({ master: 'one', canLose: 0 });

  const argv = ['drill', 'redis-switchover', '--yes', '--json', '--project', project];
  const { stdout, stderr } = await runCli(argv, { timeoutMs: 100_000 });
  if (stdout === '') throw new Error(stderr);
  const { verdict, why, systems } = JSON.parse(stdout) as DrillReport;
  expect({ verdict, why }).toMatchObject({ verdict: 'passed' });
  expect(systems[0]).toMatchObject({ writes: { lost: 0 } });
});

import { globSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeAll, expect, test } from 'vitest';
import type { DrillReport } from '../../../source/model/drills/report.ts';
import { runCli } from '../../helpers/cli.ts';
import { usePrivateStateDir } from '../../helpers/drill.ts';
import { ensureStack, projectArgs } from '../../helpers/stack.ts';

beforeAll(ensureStack);

test('a drill that violates its `expect` is shown as failed in every output', async () => {
  const folder = usePrivateStateDir();
  const pawsTop = (...args: readonly string[]) =>
    runCli([...args, ...projectArgs], { cwd: folder, timeoutMs: 150_000 });
  writeFileSync(join(folder, 'strict.yaml'), 'steps: [{ drill: etcd-move-leader, expect: { etcd: { outage: 1ms } } }]');
  const run = await pawsTop(
    'drill',
    '--file',
    'strict.yaml',
    '--yes',
    '--json',
    '--junit',
    'junit.xml',
    '--html',
    'page.html',
  );
  const report = JSON.parse(run.stdout) as DrillReport;
  expect([run.code, report.verdict], report.why).toEqual([1, 'failed']);
  expect(report.codes).toContain('drill.limit-downtime');
  expect(readFileSync(join(folder, 'junit.xml'), 'utf8')).toMatch(/<testcase name="etcd".*\n *<failure/);
  expect(readFileSync(join(folder, 'page.html'), 'utf8')).toContain('etcd-move-leader: failed</title>');
  expect((await pawsTop('drill', '--history')).stdout).toMatch(/^FAILED {2}etcd-move-leader/);
  expect((await pawsTop('events')).stdout).toContain('drill etcd-move-leader failed');
  // Metrics and recordings are made from the stored report.
  const [stored = ''] = globSync(join(folder, '**/etcd-move-leader/*.json'));
  expect(JSON.parse(readFileSync(stored, 'utf8'))).toEqual(report);
  expect(report.hostLoad).toMatchObject({ eventLoopDelayMs: expect.any(Number) });
});

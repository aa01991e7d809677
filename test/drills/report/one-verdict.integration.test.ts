import { globSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { afterAll, expect, test } from 'vitest';
import type { DrillReport } from '../../../source/systems/kit/drills/types.ts';
import { runCli } from '../../helpers/cli.ts';
import { etcdService, foreignStackForFile, patroniFile } from '../../helpers/foreign-stack.ts';
import { eventually } from '../../helpers/stack.ts';

const project = 'verdict';
const members = ['pg1', 'pg2'];
const service = (name: string) => `
  ${name}:
    image: paws-top/patroni
    init: true
    entrypoint: [patroni, /etc/member.yml]
    volumes: ["./${name}.yml:/etc/member.yml:ro"]`;
const config = (name: string): string =>
  patroniFile({ name })
    .replace(
      'loop_wait: 1',
      'loop_wait: 1, ttl: 20, retry_timeout: 5, synchronous_mode: true, postgresql: { use_pg_rewind: true }',
    )
    .replace('pg_hba: [', 'pg_hba: [ host replication all all md5,')
    .replace('restapi: {', 'restapi: { listen: "0.0.0.0:8008",')
    .replace('  parameters:', '  basebackup: { checkpoint: fast }\n  parameters:');
const stack = foreignStackForFile(project, {
  'compose.yaml': `services:${etcdService}${members.map(service).join('')}\n`,
  ...Object.fromEntries(members.map((name) => [`${name}.yml`, config(name)])),
});

const folder = mkdtempSync(join(tmpdir(), 'paws-top-verdict-'));
afterAll(() => rmSync(folder, { recursive: true }));
const pawsTop = (...args: readonly string[]) =>
  runCli([...args, '--project', project], { env: { XDG_STATE_HOME: folder }, cwd: folder, timeoutMs: 200_000 });
const leader = async (): Promise<string> => {
  const { patroni } = await stack.waitForReport(
    ({ verdict, patroni }) => verdict.level === 'ok' && patroni?.members.length === 2,
    100_000,
  );
  return patroni?.leader ?? '';
};

test('a drill that violates its `expect` is shown as failed in every output', async () => {
  await leader();
  writeFileSync(
    join(folder, 'strict.yaml'),
    'steps: [{ drill: patroni-switchover, expect: { patroni: { outage: 1ms } } }]',
  );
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
  expect(readFileSync(join(folder, 'junit.xml'), 'utf8')).toMatch(/<testcase name="patroni".*\n *<failure/);
  expect(readFileSync(join(folder, 'page.html'), 'utf8')).toContain('patroni-switchover: failed</title>');
  expect((await pawsTop('drill', '--history')).stdout).toMatch(/^FAILED {2}patroni-switchover/);
  expect((await pawsTop('events')).stdout).toContain('drill patroni-switchover failed');
  // Metrics and recordings are made from the stored report.
  const [stored = ''] = globSync(join(folder, '**/patroni-switchover/*.json'));
  expect(JSON.parse(readFileSync(stored, 'utf8'))).toEqual(report);
  expect(report.hostLoad).toMatchObject({ eventLoopDelayMs: expect.any(Number) });
}, 240_000);

test('a killed leader stays down during a failover that is slower than predicted', async () => {
  const old = await leader();
  const replica = members.find((name) => name !== old) ?? '';
  const run = pawsTop('drill', 'patroni-leader-kill', '--yes', '--json');
  await eventually(
    async () => (await stack.compose('ps', '--services', '--status', 'exited')).includes(old) || null,
    60_000,
  );
  // Pause the only failover candidate until well past the predicted maximum of 25 s.
  await stack.compose('pause', replica);
  await sleep(29_000);
  await stack.compose('unpause', replica);
  const { code, stdout } = await run;
  const report = JSON.parse(stdout) as DrillReport;
  expect(report, report.why).toMatchObject({
    verdict: 'passed',
    systems: [{ leaderBefore: old, leaderAfter: replica, asPredicted: false }],
  });
  expect(report.healedMs).toBeGreaterThan(report.systems[0]?.phases.writableMs ?? Number.NaN);
  expect(code).toBe(0);
}, 300_000);

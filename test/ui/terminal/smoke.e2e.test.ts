// @module-tag slow

import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeAll, expect, onTestFinished, test } from 'vitest';
import type { Report } from '../../../source/model/report.ts';
import type { Diagnosis } from '../../../source/systems/contract/diagnosis/check.ts';
import { runCli } from '../../helpers/cli.ts';
import { now, openTerminal } from '../../helpers/pty.ts';
import {
  containerOf,
  engineEvents,
  ensureStack,
  eventually,
  okReport,
  project,
  projectArgs,
} from '../../helpers/stack.ts';
import { createTestFolder } from '../../helpers/temporary-folder.ts';
import { checkSpeedGoal } from '../../helpers/time-limits.ts';
import { expectCleanQuit } from './clean-quit.ts';
import { confirmAction, openScreen, readPasswords } from './live-screen.ts';

let report: Report;

beforeAll(async () => {
  await ensureStack();
  report = await okReport();
});

test('status --json reports the healthy full stack', () => {
  expect(report).toMatchObject({ schema: 1, stack: project, profile: 'full' });
  expect(report.containers.filter(({ state }) => state === 'running')).toHaveLength(13);

  const { etcd, patroni, redis, sentinel } = report;
  expect(etcd?.quorum).toEqual({ size: 3, needed: 2, healthy: 3, canLose: 1 });
  expect(etcd?.members.filter(({ leader }) => leader)).toHaveLength(1);
  expect(new Set(etcd?.members.map(({ term }) => term))).toEqual(new Set([etcd?.term]));

  expect(patroni?.writable).toBe(true);
  expect(patroni?.members.map(({ role }) => role).sort()).toEqual(['leader', 'replica', 'sync_standby']);

  expect(redis?.members.map(({ role }) => role).sort()).toEqual(['master', 'slave', 'slave']);

  expect(sentinel?.quorum).toMatchObject({ size: 3, healthy: 3 });
  expect(new Set(sentinel?.members.map(({ masterSeen }) => masterSeen))).toEqual(new Set([redis?.master]));

  const readings = [etcd, patroni, redis, sentinel].flatMap((system) => system?.members.map((row) => row.reading));
  expect(readings).toEqual(Array(12).fill('ok'));
});

test("beside the running included stack, status and the screen mean the folder's project, which is down", async () => {
  const cwd = createTestFolder();
  writeFileSync(join(cwd, 'compose.yaml'), 'name: smoke-shop\nservices: { db: { image: redis } }');
  expect(await runCli(['status', '--line'], { cwd })).toMatchObject({
    code: 3,
    stdout: expect.stringContaining('smoke-shop'),
  });

  const terminal = openTerminal({ cwd });
  onTestFinished(() => terminal.close());
  await terminal.waitFor(/STOPPED +smoke-shop/, 60_000);
});

test('the doctor reads everything and finds no problem, and neither it nor status prints a password', async () => {
  // On a busy machine a member may time out, which is a finding.
  const doctor = await eventually(async () => {
    const ended = await runCli(['doctor', '--json', ...projectArgs]);
    expect(JSON.parse(ended.stdout)).toMatchObject({ schema: 1, verdict: 'ok', unread: [] });
    return ended;
  }, 60_000);
  const text = await runCli(['status', '--verbose', ...projectArgs]);
  const { stack, checks, findings } = JSON.parse(doctor.stdout) as Diagnosis;
  expect(stack).toBe(project);
  expect(checks).toBeGreaterThan(50);
  // The disk of a machine that is busy with tests may really be slow.
  expect(findings.filter(({ check }) => check !== 'etcd.slow-disk')).toEqual([]);
  expect(doctor.code).toBe(findings.length === 0 ? 0 : 1);
  checkSpeedGoal('doctor on a healthy stack', doctor.ms, 3_000);

  const secrets = await readPasswords();
  expect(secrets.length).toBeGreaterThan(4);
  expect(text.stdout).toContain('patroni1');
  const printed = [JSON.stringify(report), doctor.stdout, doctor.stderr, text.stdout, text.stderr].join();
  for (const secret of secrets) expect(printed).not.toContain(secret);
});

/** Whether the screen is one complete frame without remnants: full height, footer last and all borders closed. */
function isTidy(screen: string, rows: number): boolean {
  const lines = screen.split('\n');
  const count = (character: string) => screen.split(character).length - 1;
  return (
    lines.length === rows &&
    /q quit$/.test(lines.at(-1) ?? '') &&
    count('q quit') === 1 &&
    count('╭') === count('╮') &&
    count('╰') === count('╯') &&
    lines.every((line) => !/[╮╯]/.test(line) || /[╮╯│]$/.test(line))
  );
}

/** Returns a pattern for each member's row: its name, a star if it leads, and its role (a Sentinel's master). */
function memberRows({ etcd, patroni, redis, sentinel }: Report): readonly RegExp[] {
  const labels: Record<string, string> = { slave: 'replica', sync_standby: 'sync standby' };
  const row = (name: string, role: string | null) =>
    new RegExp(`│ ${name}${role === 'leader' || role === 'master' ? ' ★' : ''} +${labels[role ?? ''] ?? role} `);
  return [
    ...(etcd?.members ?? []).map(({ name, leader }) => row(name, leader ? 'leader' : 'follower')),
    ...[...(patroni?.members ?? []), ...(redis?.members ?? [])].map(({ name, role }) => row(name, role)),
    ...(sentinel?.members ?? []).map(({ name }) => row(name, redis?.master ?? null)),
  ];
}

test('the screen shows every member with its role, redraws after each resize, and q restores the terminal', async () => {
  const terminal = await openScreen(/● OK/, { columns: 120, rows: 40 });
  const rows = memberRows(report);
  expect(rows).toHaveLength(12);
  for (const row of rows) await terminal.waitFor(row);

  const hasEverySystem = (screen: string) =>
    ['etcd1', 'patroni1', 'redis1', 'sentinel1'].every((name) => screen.includes(name));
  await terminal.waitFor((screen) => isTidy(screen, 40));
  terminal.resize(80, 24);
  await terminal.waitFor((screen) => hasEverySystem(screen) && isTidy(screen, 24));
  terminal.resize(60, 15);
  await terminal.waitFor(
    (screen) => /leader etcd\d.*leader patroni\d.*master redis\d/s.test(screen) && isTidy(screen, 15),
  );
  terminal.resize(50, 10);
  await terminal.waitFor((screen) => /60\s?[×x]\s?15/.test(screen) && !/[╭╰]|etcd1/.test(screen));
  terminal.resize(120, 40);
  await terminal.waitFor((screen) => hasEverySystem(screen) && isTidy(screen, 40));

  await expectCleanQuit(terminal, 'q');
});

/** The manual cites the median of ten kills. */
const kills = process.env.PAWS_TEST_SPEED_GOALS === '1' ? 10 : 1;

test('a killed replica appears on the screen and in status, recovers, and can be restarted through its dialog', async () => {
  const members = report.redis?.members ?? [];
  const index = members.findIndex(({ role }) => role === 'slave');
  const name = members[index]?.name ?? '';
  const container = await containerOf(name);
  const events = await engineEvents(name);
  onTestFinished(async () => {
    events.close();
    if (!(await container.inspect()).State.Running) await container.start();
  });
  const terminal = await openScreen(/● OK/);
  const recovered = new RegExp(`● OK.*─ 13 running.*│ ${name} +replica +up`, 's');
  const readHealth = async () => (await container.inspect()).State.Health?.Status;

  const delays: number[] = [];
  while (delays.length < kills) {
    const [shownAt] = await Promise.all([
      terminal.waitFor(new RegExp(`│ ${name} +replica +✖ exited`)),
      container.kill(),
    ]);
    // The event's time is by the engine's clock, from which `now` may have drifted.
    delays.push(shownAt - (now() - Date.now()) - (await events.next('kill')));
    await terminal.waitFor(new RegExp(`DEGRADED.*\\n.*${name}`));
    const degraded = await runCli(['status', ...projectArgs]);
    expect(degraded).toMatchObject({ code: 1, stdout: expect.stringMatching(new RegExp(`${name}.* is stopped`)) });
    checkSpeedGoal('status with a killed replica', degraded.ms, 2_000);
    await container.start();
    await expect.poll(readHealth, { timeout: 45_000 }).toBe('healthy');
    await terminal.waitFor(recovered, 45_000);
  }
  const median = delays.toSorted((a, b) => a - b)[Math.floor(kills / 2)];
  checkSpeedGoal("from the engine's kill event to the screen", median, 150);

  const startedAt = async () => (await container.inspect()).State.StartedAt;
  const before = await startedAt();
  terminal.press(`4g${'j'.repeat(index)}r`);
  await terminal.waitFor(new RegExp(`Restart ── ${name} \\(`));
  expect(await startedAt()).toBe(before);
  expect(await confirmAction(terminal, 'restart')).toMatch(new RegExp(`✔ Done after .*: ${name} restarted`));
  expect(await startedAt()).not.toBe(before);
  await terminal.waitFor(recovered, 45_000);
});

// @module-tag smoke
import { mkdtemp, readFile, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { beforeAll, expect, onTestFinished, test } from 'vitest';
import type { Report } from '../../source/model/report.ts';
import type { Diagnosis } from '../../source/systems/kit/check.ts';
import { runCli } from '../helpers/cli.ts';
import { generatedLinePattern, startGenerator } from '../helpers/log-generator.ts';
import { now, type PtyTerminal } from '../helpers/pty.ts';
import { selectService } from '../helpers/select-service.ts';
import { containerOf, engineEvents, ensureStack, okReport, project, projectArgs } from '../helpers/stack.ts';
import { checkSpeedGoal, expectWithinMs } from '../helpers/time-limits.ts';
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

test('the doctor finds no problem in the stack, and neither it nor status prints a password', async () => {
  const [doctor, text] = await Promise.all([
    runCli(['doctor', '--json', ...projectArgs]),
    runCli(['status', ...projectArgs]),
  ]);
  const { stack, checks, findings } = JSON.parse(doctor.stdout) as Diagnosis;
  expect(stack).toBe(project);
  expect(checks).toBeGreaterThan(50);
  // The disk of a machine that is busy with tests may really be slow.
  expect(findings.filter(({ check }) => check !== 'etcd.slow-disk')).toEqual([]);
  expect(doctor.code).toBe(findings.length === 0 ? 0 : 1);

  const secrets = await readPasswords();
  expect(secrets.length).toBeGreaterThan(4);
  expect(text.stdout).toContain('patroni1');
  const printed = [JSON.stringify(report), doctor.stdout, doctor.stderr, text.stdout, text.stderr].join();
  for (const secret of secrets) expect(printed).not.toContain(secret);
});

async function expectCleanQuit(terminal: PtyTerminal, key: string): Promise<void> {
  expect(terminal.leftovers()).toContain('alternate screen');
  const quitAt = terminal.press(key);
  const exit = await terminal.exit;
  expect(exit).toMatchObject({ code: 0, signal: null });
  expectWithinMs(exit.at - quitAt, 1_000);
  expect(terminal.leftovers()).toEqual([]);
  // No terminal reply is left unread to appear at the shell prompt.
  expect(terminal.unread()).toBe('');
}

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
  await terminal.waitFor((screen) => /etcd1/.test(screen) && isTidy(screen, 15));
  terminal.resize(50, 10);
  await terminal.waitFor((screen) => /60\s?[×x]\s?15/.test(screen) && !/[╭╰]|etcd1/.test(screen));
  terminal.resize(120, 40);
  await terminal.waitFor((screen) => hasEverySystem(screen) && isTidy(screen, 40));

  await expectCleanQuit(terminal, 'q');
});

/** The manual cites the median of ten kills. */
const kills = process.env.PAWS_TEST_SPEED_GOALS === '1' ? 10 : 1;

test('a killed replica appears and recovers, and can be restarted through its dialog', async () => {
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
  const recovered = new RegExp(`● OK.*│ ${name} +running +healthy.*│ ${name} +replica +up`, 's');

  const delays: number[] = [];
  while (delays.length < kills) {
    const [shownAt] = await Promise.all([terminal.waitFor(new RegExp(`│ ${name} +exited`)), container.kill()]);
    // The event's time is by the engine's clock, from which `now` may have drifted.
    delays.push(shownAt - (now() - Date.now()) - (await events.next('kill')));
    await terminal.waitFor(new RegExp(`DEGRADED.*\\n.*${name}`));
    await container.start();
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

/** Returns the sequence numbers of the generator's lines as they appear in the text. */
const numbersIn = (text: string): number[] =>
  [...text.matchAll(new RegExp(generatedLinePattern, 'g'))].map(([, number]) => Number(number));
const newestIn = (screen: string): number => Math.max(-1, ...numbersIn(screen));
const newCount = (screen: string): number => Number(/paused · ([\d ,]+) new/.exec(screen)?.[1]?.replace(/\D/g, ''));
const isContiguous = (numbers: readonly number[]): boolean =>
  numbers.every((number, index) => index === 0 || number === (numbers[index - 1] ?? Number.NaN) + 1);

test('a log of 2,000 lines per second can be followed, searched, paused and saved, and Ctrl+C quits', async () => {
  const generator = await startGenerator({ project, service: 'flood-t', rate: 2_000, seconds: 90 });
  onTestFinished(generator.remove);
  const folder = await mkdtemp(join(tmpdir(), 'paws-logs-'));
  onTestFinished(() => rm(folder, { recursive: true }));
  const terminal = await selectService(generator.service, { args: projectArgs, cwd: folder });
  onTestFinished(() => terminal.close());
  terminal.press('l');

  // The log shows the newest line at the bottom and keeps following.
  await terminal.waitFor((screen) => numbersIn(screen).length > 20);
  const first = newestIn(terminal.screen());
  // A frame arrives in several chunks, so wait for a complete one. In between, part of the previous frame still shows.
  const later = await terminal.waitFor((screen) => {
    const numbers = numbersIn(screen);
    return newestIn(screen) > first + 4_000 && numbers.length > 20 && isContiguous(numbers);
  });
  const [, , at] = [...terminal.screen().matchAll(new RegExp(generatedLinePattern, 'g'))].at(-1) ?? [];
  checkSpeedGoal('from a line in a flood to the screen', later - Number(at), 1_000);

  // Every thousandth line is an error.
  terminal.press('/');
  terminal.press('ERROR');
  await terminal.waitFor(/\/ERROR [1-9]\d* match/);
  terminal.press('Enter');
  terminal.press('F');
  await terminal.waitFor((screen) => {
    const numbers = numbersIn(screen);
    return /only matches/.test(screen) && numbers.length > 1 && numbers.every((number) => number % 1_000 === 999);
  });
  terminal.press('Esc');
  await terminal.waitFor((screen) => !screen.includes('ERROR') && numbersIn(screen).length > 20);

  // While paused, the screen does not change and new lines are counted.
  terminal.press('f');
  await terminal.waitFor(/paused · [1-9][\d ,]* new/);
  const held = numbersIn(terminal.screen());
  const before = newCount(terminal.screen());
  await terminal.waitFor((screen) => newCount(screen) > before + 1_000);
  expect(numbersIn(terminal.screen())).toEqual(held);

  terminal.press('^S');
  await terminal.waitFor(/paws-logs-/);
  terminal.press('Enter');
  await terminal.waitFor(/saved [\d ,]+ lines to/);
  const path = /saved .* lines to (\S+)/.exec(terminal.screen())?.[1] ?? '';
  expect(path.startsWith(folder)).toBe(true);
  const saved = numbersIn(await readFile(path, 'utf8'));
  expect(saved.length).toBeGreaterThan(5_000);
  expect(saved[0]).toBe(0);
  expect(isContiguous(saved)).toBe(true);

  await expectCleanQuit(terminal, '^C');
});

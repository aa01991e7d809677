import { beforeAll, describe, expect, test } from 'vitest';
import { commandLines } from '../../helpers/command-lines.ts';
import { now, type PtyTerminal } from '../../helpers/pty.ts';
import { ensureStack, eventually, injectFaultForTest } from '../../helpers/stack.ts';
import { expectWithinMs } from '../../helpers/time-limits.ts';
import { openScreen, readPasswords } from './live-screen.ts';

beforeAll(ensureStack);

const times = 3;
/** Opening a console runs discovery, two docker commands and an exec, one after another. */
const openMs = 45_000;

/** Starts paws-top and waits until every pane shows data. */
const startWithData = (): Promise<PtyTerminal> => openScreen(/● OK.*· writable · TL.*│ redis\d +replica +up/s);

const modes = [
  'alternate screen',
  'hidden cursor',
  'no line wrap',
  'mouse reports',
  'focus reports',
  'bracketed paste',
];
const withoutAlive = (terminal: PtyTerminal) => terminal.leftovers().filter((what) => what !== 'still running');

/** Returns the parts of a frame that do not depend on the stack's state: the panes' titles, the names and the footer. */
function skeleton(frame: string): string {
  const lines = frame.split('\n');
  // The log's and the timeline's rows change by themselves.
  const [fixedPanes = ''] = frame.split(/(?<=╭l Log)/);
  const parts = fixedPanes.match(/╭\w \w+|│ (backend|etcd|patroni|redis|sentinel)\d? |[╮╰╯]/g) ?? [];
  return [lines.length, ...parts, frame.includes('v Timeline'), lines.at(-1)].join();
}

const waitForUiModes = (terminal: PtyTerminal) =>
  eventually(() => expect(withoutAlive(terminal)).toEqual(modes), 10_000);

test('opening a shell and psql repeatedly works, and the screen and terminal modes are restored each time', async () => {
  const secrets = await readPasswords();
  expect(secrets.length).toBeGreaterThan(4);
  const terminal = await startWithData();
  terminal.press('3');
  // Take the frame to compare with in `waitFor`, which never sees a partly drawn one.
  const row = () => terminal.screen().split('\n')[terminal.inverseRow(70)] ?? '';
  let before = '';
  await terminal.waitFor((screen) => {
    before = skeleton(screen);
    return /● OK/.test(screen) && /│ patroni1 /.test(row());
  }, 30_000);
  const expectScreenRestored = async () => {
    await terminal.waitFor((screen) => skeleton(screen) === before, 30_000);
    await waitForUiModes(terminal);
  };
  for (let time = 1; time <= times; time += 1) {
    terminal.press('e');
    await terminal.waitFor(/bash on patroni1; .*Ctrl\+D.*\n[^\n]*\$$/, openMs);
    // Type the command in one burst, to check that no keys are lost.
    terminal.press(`echo $((${time} * 1111))\r`);
    await terminal.waitFor(new RegExp(`\\n${time * 1111}\\n[^\\n]*\\$$`)); // also wait for the next prompt, so that it receives Ctrl+D
    terminal.press('^D');
    await expectScreenRestored();
    terminal.press('E');
    await terminal.waitFor(/psql on patroni1; .*\\q[^$]*paws=#$/, openMs);
    terminal.press(`select ${time} * 1001 as answer;\r`);
    await terminal.waitFor(new RegExp(`answer *\n-+\n +${time * 1001}\n[^$]*paws=#$`));
    if (time === 1) {
      const running = commandLines().join('\n');
      expect(running).toMatch(/exec -it .* -e PGPASSWORD .*patroni1[\s\S]* psql/);
      for (const secret of secrets) expect(running).not.toContain(secret);
    }
    terminal.press('\\q\r');
    await expectScreenRestored();
  }
  const quitAt = terminal.press('q');
  const exit = await terminal.exit;
  expect(exit.code).toBe(0);
  expectWithinMs(exit.at - quitAt, 1_000);
  expect(terminal.leftovers()).toEqual([]);
  expect(terminal.unread()).toBe('');
  for (const secret of secrets) expect(terminal.sent()).not.toContain(secret);
});

test('the consoles of the other systems show their initial output, and connection strings hide their passwords', async () => {
  const secrets = await readPasswords();
  const terminal = await startWithData();
  const open = async (keys: string, answer: RegExp, leave: string) => {
    terminal.press(keys);
    await terminal.waitFor(answer, openMs);
    const running = commandLines().join('\n');
    for (const secret of secrets) expect(running).not.toContain(secret);
    terminal.press(leave);
    await terminal.waitFor(/\? help/);
  };
  await open('2E', /etcdctl on etcd1[\s\S]*IS LEADER[\s\S]*PEER ADDRS[\s\S]*\$$/, '^D');
  await open('4E', /redis-cli on redis1[\s\S]*6379>$/, '^D');
  await open('1zjjjjE', /Cluster: paws[\s\S]*Leader[\s\S]*\$$/, '^D');
  terminal.press('o');
  await terminal.waitFor(/postgresql:\/\/paws:…@127\.0\.0\.1:\d+,127\.0\.0\.1:\d+,/);
  terminal.press('Enter');
  await terminal.waitFor(/copied psql, libpq: writes, .*password/);
  for (const secret of secrets) expect(terminal.sent()).not.toContain(secret);
});

test('if the container dies while its console is open, the screen is restored and shows why', async () => {
  const terminal = await startWithData();
  terminal.press('e');
  await terminal.waitFor(/bash on backend[\s\S]*\$$/, openMs);
  // Also enable the modes that a killed editor would leave on.
  terminal.press("printf '\\033[?1002h\\033[?1h\\033[?1004h'\r");
  await eventually(() => (terminal.leftovers().includes('mouse reports') ? true : null), 10_000);
  const undo = await injectFaultForTest('kill', 'backend');
  await terminal.waitFor(/bash on backend ended: the container .* 137/);
  expect(terminal.screen()).toMatch(/ Containers ──[\s\S]*q quit/);
  await waitForUiModes(terminal);
  terminal.press('e');
  await terminal.waitFor(/backend is stopped; press S/);
  await undo();
});

describe('a signal while a console is open ends the console and restores the terminal', () => {
  for (const [name, code] of [
    ['SIGTERM', 143],
    ['SIGHUP', 129],
  ] as const) {
    test(name, async () => {
      const terminal = await startWithData();
      terminal.press('3E');
      await terminal.waitFor(/paws=#$/, openMs);
      const quitAt = now();
      terminal.signal(name);
      const exit = await terminal.exit;
      expect(exit.code).toBe(code);
      expectWithinMs(exit.at - quitAt, 1_500);
      expect(terminal.leftovers()).toEqual([]);
    });
  }
});

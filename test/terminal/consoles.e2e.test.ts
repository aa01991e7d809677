import { beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { commandLines } from '../helpers/command-lines.ts';
import { now, openTerminal, type PtyTerminal } from '../helpers/pty.ts';
import { containerOf, ensureStack, eventually, injectFaultForTest, projectArgs } from '../helpers/stack.ts';
import { expectWithinMs } from '../helpers/time-limits.ts';

beforeAll(ensureStack);

const times = 10;

/** Starts paws-top and waits until the panes show data. */
async function startWithData(): Promise<PtyTerminal> {
  const terminal = openTerminal({ args: projectArgs });
  onTestFinished(() => terminal.close());
  await terminal.waitFor(/patroni\d ★ +leader +running/, 15_000);
  return terminal;
}

const modes = ['alternate screen', 'hidden cursor', 'no line wrap', 'mouse reports', 'bracketed paste'];
const withoutAlive = (terminal: PtyTerminal) => terminal.leftovers().filter((what) => what !== 'still running');

/** Strips the changing parts from a frame: events, numbers with their units, sparklines and the spaces between them. */
function skeleton(frame: string): string {
  const lines = frame.split('\n');
  const timeline = lines.findIndex((line) => line.includes('5 Timeline'));
  return [...lines.slice(0, timeline), `${'·'.repeat(lines.length)} lines`, ...lines.slice(-2)]
    .join('\n')
    .replace(/\d[\d.,]*( ?\d{3})*(ms|kB|[kMGBsmhd%])?/g, '')
    .replace(/[▁-█– ─]/g, '');
}

async function passwords(): Promise<readonly string[]> {
  const all = await Promise.all(
    ['patroni1', 'redis1'].map(async (service) => (await (await containerOf(service)).inspect()).Config.Env),
  );
  return [...new Set(all.flat().flatMap((entry) => /PASSWORD=(.+)/.exec(entry)?.[1] ?? []))];
}

test('opening a shell and psql repeatedly works, and the screen and terminal modes are restored each time', async () => {
  const secrets = await passwords();
  expect(secrets.length).toBeGreaterThan(4);
  const terminal = await startWithData();
  terminal.press('3');
  const known = [/● OK/, /· writable · TL/, /│ redis\d +replica +up/]; // PostgreSQL responds last
  await terminal.waitFor((screen) => known.every((part) => part.test(screen)), 15_000);
  let before = '';
  /** Records the screen just before each console opens, because roles may change between two consoles. */
  const open = (key: string) => {
    before = skeleton(terminal.screen());
    terminal.press(key);
  };
  const expectScreenRestored = async () => {
    const isBack = terminal.waitFor((screen) => skeleton(screen) === before, 5_000);
    // If something such as a role changed in the meantime, compare with a second instance of the UI instead.
    await isBack.catch(async () => {
      const other = await startWithData();
      other.press('3');
      await eventually(() => expect(skeleton(terminal.screen())).toBe(skeleton(other.screen())), 10_000);
      await other.close();
    });
    await eventually(() => (withoutAlive(terminal).join() === modes.join() ? true : null), 1_000);
  };
  for (let time = 1; time <= times; time += 1) {
    open('e');
    await terminal.waitFor(/bash on patroni1; .*Ctrl\+D.*\n[^\n]*\$$/);
    // Type the command in one burst, to check that no keys are lost.
    terminal.press(`echo $((${time} * 1111))\r`);
    await terminal.waitFor(new RegExp(`\\n${time * 1111}\\n[^\\n]*\\$$`)); // also wait for the next prompt, so that it receives Ctrl+D
    terminal.press('^D');
    await expectScreenRestored();
    open('E');
    await terminal.waitFor(/psql on patroni1; .*\\q[^$]*postgres=#$/);
    terminal.press(`select ${time} * 1001 as answer;\r`);
    await terminal.waitFor(new RegExp(`answer *\n-+\n +${time * 1001}\n`));
    if (time === 1) {
      const running = commandLines().join('\n');
      expect(running).toMatch(/exec -it .* -e PGPASSWORD .*patroni1.* psql/);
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
  const secrets = await passwords();
  const terminal = await startWithData();
  const open = async (keys: string, answer: RegExp, leave: string) => {
    terminal.press(keys);
    await terminal.waitFor(answer);
    const running = commandLines().join('\n');
    for (const secret of secrets) expect(running).not.toContain(secret);
    terminal.press(leave);
    await terminal.waitFor(/q quit/);
  };
  await open('2E', /etcdctl on etcd1[\s\S]*IS LEADER[\s\S]*PEER ADDRS[\s\S]*\$$/, '^D');
  await open('4E', /redis-cli on redis1[\s\S]*6379>$/, '^D');
  await open('1jjjjE', /Cluster: paws[\s\S]*Leader[\s\S]*\$$/, '^D');
  terminal.press('o');
  await terminal.waitFor(/postgresql:\/\/paws:…@127\.0\.0\.1:\d+,127\.0\.0\.1:\d+,/);
  terminal.press('Enter');
  await terminal.waitFor(/copied psql, libpq: writes, .*password/);
  for (const secret of secrets) expect(terminal.sent()).not.toContain(secret);
});

test('if the container dies while its console is open, the screen is restored and shows why', async () => {
  const terminal = await startWithData();
  terminal.press('e');
  await terminal.waitFor(/bash on backend[\s\S]*\$$/);
  // Also enable the modes that a killed editor would leave on.
  terminal.press("printf '\\033[?1002h\\033[?1h\\033[?1004h'\r");
  await eventually(() => (terminal.leftovers().includes('mouse reports') ? true : null), 2_000);
  const undo = await injectFaultForTest('kill', 'backend');
  await terminal.waitFor(/bash on backend ended: the container .* 137/);
  expect(terminal.screen()).toMatch(/ Containers ──[\s\S]*q quit/);
  await eventually(() => (withoutAlive(terminal).join() === modes.join() ? true : null), 1_000);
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
      await terminal.waitFor(/postgres=#$/);
      const quitAt = now();
      terminal.signal(name);
      const exit = await terminal.exit;
      expect(exit.code).toBe(code);
      expectWithinMs(exit.at - quitAt, 1_500);
      expect(terminal.leftovers()).toEqual([]);
    });
  }
});

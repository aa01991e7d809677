import { expect, onTestFinished, test } from 'vitest';
import { cli, openTerminal, type PtyTerminal } from '../../helpers/pty.ts';

/** Replays the demo, which needs no engine, in a terminal where a dead program left mouse and focus reports enabled. */
async function startReplay(...flags: readonly string[]): Promise<PtyTerminal> {
  const enableReports = String.raw`printf '\033[?1003h\033[?1006h\033[?1004h'; exec "$0" "$@"`;
  const terminal = openTerminal({
    command: 'sh',
    args: ['-c', enableReports, process.execPath, cli, 'replay', 'demo', ...flags],
    env: { DOCKER_HOST: 'unix:///nowhere/docker.sock' },
  });
  onTestFinished(() => terminal.close());
  await terminal.waitFor(/REPLAY demo[\s\S]*patroni\d ★/);
  // Pause playback, so that only input changes the screen from here on.
  terminal.press('p');
  await terminal.waitFor(/REPLAY .*paused/);
  return terminal;
}

/** Whether the screen shows the panes as before, with no layer or message on top. */
const isUnchangedFrom = (before: string) => (screen: string) => {
  const lines = screen.split('\n');
  return (
    lines[0] === before.split('\n')[0] && /^╭1 Containers/.test(lines[2] ?? '') && /^ ,\. /.test(lines.at(-1) ?? '')
  );
};

/** Returns the report for a click or wheel step (64 up, 65 down) at the first occurrence of the text. */
function mouseAt(terminal: PtyTerminal, text: RegExp, button = 0): string {
  const lines = terminal.screen().split('\n');
  const row = lines.findIndex((line) => text.test(line));
  expect(row, `${text} is on the screen`).toBeGreaterThan(0);
  const place = `${button};${(lines[row]?.search(text) ?? 0) + 1};${row + 1}`;
  return button === 0 ? `\x1b[<${place}M\x1b[<${place}m` : `\x1b[<${place}M`;
}

test.each([
  { flags: [], reported: ['mouse reports'] },
  { flags: ['--no-mouse'], reported: [] },
])(
  'leftover reporting modes are disabled unless they are needed, and all are off after exit: $flags',
  async ({ flags, reported }) => {
    const terminal = await startReplay(...flags);
    expect(terminal.leftovers().filter((what) => what.includes('reports'))).toEqual(reported);
    terminal.press('q');
    expect((await terminal.exit).code).toBe(0);
    expect(terminal.leftovers()).toEqual([]);
    expect(terminal.unread()).toBe('');
  },
);

test('clicks select and the wheel scrolls, whether reports arrive whole, split or mixed with keys', async () => {
  const terminal = await startReplay();
  const before = terminal.screen();
  terminal.press(`${mouseAt(terminal, /etcd3 +follower/)}\r`);
  await terminal.waitFor(/etcd3 ── /);
  terminal.press(mouseAt(terminal, /etcd3 ── /, 65));
  await terminal.waitFor(/─ 4–\d+ of \d+/);
  terminal.press('Esc');
  await terminal.waitFor(isUnchangedFrom(before));
  const [click = '', ...rest] = mouseAt(terminal, /patroni2 +replica/).match(/.{1,4}/gs) ?? [];
  for (const piece of [click, ...rest, mouseAt(terminal, /patroni2 +replica/, 65), '\r']) {
    terminal.press(piece);
    await new Promise((resolve) => setImmediate(resolve));
  }
  await terminal.waitFor(/patroni3 ── /);
});

/** One report of each kind. If read as keys, they would stop or restart a member, open a shell, move in time or quit. */
const reports = [
  '\x1b]11;rgb:1e1e/e5e5/eeee\x1b\\',
  '\x1b[M SX\x1b[M#SX',
  '\x1b[32;83;5M',
  '\x1b[I\x1b[O',
  '\x1b[12;40R',
  '\x1b[?62;22c',
  '\x1bP>|tmux 3.5a!q\x1b\\',
];

test('unsolicited terminal reports are ignored, whether they arrive whole, split or mixed with keys', async () => {
  const terminal = await startReplay();
  const before = terminal.screen();
  /** Once later keys have taken effect, everything sent before them has been read. */
  const unchanged = async (): Promise<void> => {
    terminal.press('?');
    await terminal.waitFor(/Keys/);
    terminal.press('?');
    await terminal.waitFor(isUnchangedFrom(before));
  };
  for (const report of reports) terminal.press(report);
  await unchanged();
  for (const report of reports) {
    for (const piece of report.match(/.{1,3}/gs) ?? []) {
      terminal.press(piece);
      await new Promise((resolve) => setImmediate(resolve));
    }
  }
  await unchanged();
  terminal.press(`${reports.join('')}:${reports.join('')}quit${reports.join('')}`);
  await terminal.waitFor(/: quit▏/);
  terminal.press(`${reports.join('\x1b')}`);
  await unchanged();
});

test('a paste is text in a prompt and nothing elsewhere, also directly after Esc', async () => {
  const terminal = await startReplay();
  const before = terminal.screen();
  const paste = (text: string): string => `\x1b[200~${text}\x1b[201~`;
  expect(terminal.leftovers()).toContain('bracketed paste');
  terminal.press(`\x1b${paste('q')}${paste('r\r]\x03')}\x1b\x1b${paste('?')}:${paste('quit\r')}`);
  await terminal.waitFor(/: quit ?▏/);
  terminal.press(`\x1b${paste('q')}`);
  await terminal.waitFor(isUnchangedFrom(before));
  terminal.press('?');
  await terminal.waitFor(/Keys/);
});

test('mouse reports that are still in flight on exit do not reach the shell', async () => {
  const terminal = await startReplay();
  // Simulate the inertial scrolling of a trackpad.
  const step = mouseAt(terminal, /etcd2 +follower/, 65);
  const wheel = setInterval(() => {
    if (terminal.leftovers().includes('mouse reports')) terminal.press(step);
  }, 1);
  onTestFinished(() => clearInterval(wheel));
  await terminal.waitFor(() => terminal.inverseRow() > 5);
  terminal.press('q');
  expect((await terminal.exit).code).toBe(0);
  expect(terminal.unread()).toBe('');
});

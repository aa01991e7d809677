import { expect, onTestFinished, test } from 'vitest';
import { openTerminal, type PtyTerminal } from '../../helpers/pty.ts';
import { expectSuspended, isAtPrompt, listChildren, pawsTop, readProcessState, runInShell } from './shell.ts';

const env = { DOCKER_HOST: 'unix:///nowhere/docker.sock' };
const replay = `${pawsTop} replay demo`;
const overview = /REPLAY demo[\s\S]*patroni\d ★/;

async function startJob(command = replay): Promise<{ shell: PtyTerminal; pid: number }> {
  const shell = await runInShell(command, env);
  await shell.waitFor(overview);
  const [pid = Number.NaN] = listChildren(shell.pid);
  return { shell, pid };
}

async function resume(shell: PtyTerminal): Promise<void> {
  shell.press('fg\r');
  await shell.waitFor(overview);
}

/** Shows that keys arrive, quits, and checks what the shell gets back. */
async function expectToWorkAndQuit(shell: PtyTerminal): Promise<void> {
  shell.press('?');
  await shell.waitFor(/Keys/);
  shell.press('^C');
  await shell.waitFor(isAtPrompt);
  shell.press('echo "status $?"\r');
  await shell.waitFor(/\nstatus 0\n/);
}

test('Ctrl+Z returns to the shell with its own terminal settings, and fg redraws, again and again', async () => {
  const { shell } = await startJob();
  const modes = [
    'alternate screen',
    'hidden cursor',
    'no line wrap',
    'mouse reports',
    'bracketed paste',
    'still running',
  ];
  // One more mode is on while a frame arrives.
  await expect.poll(shell.leftovers).toEqual(modes);
  for (let round = 0; round < 3; round += 1) {
    shell.press('^Z');
    await expectSuspended(shell);
    expect(shell.screen()).not.toMatch(/REPLAY|\[\d*[nIO]/);
    await resume(shell);
    await expect.poll(shell.leftovers).toEqual(modes);
  }
  await expectToWorkAndQuit(shell);
});

test('SIGTSTP from outside suspends as cleanly', async () => {
  const { shell, pid } = await startJob();
  process.kill(pid, 'SIGTSTP');
  await expectSuspended(shell);
  await resume(shell);
  await expectToWorkAndQuit(shell);
});

test('a parent that waits for paws-top, as npm does, is stopped with it', async () => {
  const { shell } = await startJob(`sh -c "${replay}; exit"`);
  shell.press('^Z');
  await expectSuspended(shell);
  await resume(shell);
  await expectToWorkAndQuit(shell);
});

test('after fg, the screen has the size that the terminal got meanwhile, and keeps what was typed', async () => {
  const { shell } = await startJob();
  shell.press(':leg');
  await shell.waitFor(/: leg▏/);
  shell.press('^Z');
  await expectSuspended(shell);
  shell.resize(140, 30);
  shell.press('fg\r');
  await shell.waitFor((screen) => /^─{140}$/m.test(screen) && /: leg▏/.test(screen));
});

test('bg leaves the terminal to the shell, and the job stops again', async () => {
  const { shell, pid } = await startJob();
  shell.press('^Z');
  await expectSuspended(shell);
  shell.press('bg; wait %1; echo "waited $?"\r');
  await shell.waitFor((screen) => /waited 148/.test(screen) && isAtPrompt(screen));
  expect(readProcessState(pid)).toBe('T');
  expect(shell.leftovers()).not.toContain('alternate screen');
  await resume(shell);
  await expectToWorkAndQuit(shell);
});

test('kill ends a suspended job, which leaves the terminal alone', async () => {
  const { shell } = await startJob();
  shell.press('^Z');
  await expectSuspended(shell);
  const modes = shell.leftovers();
  shell.press('echo marker; kill %1\r');
  await expect.poll(() => listChildren(shell.pid)).toEqual([]);
  shell.press('\r');
  await shell.waitFor((screen) => /Terminated/.test(screen) && isAtPrompt(screen));
  expect(shell.leftovers()).toEqual(modes);
  expect(shell.sent().split('marker').at(-1)).not.toContain('\x1b[?1049');
});

test('without a shell that could continue it, the screen comes back at once', async () => {
  const terminal = openTerminal({ args: ['replay', 'demo'], env });
  onTestFinished(() => terminal.close());
  await terminal.waitFor(overview);
  terminal.press('^Z');
  await terminal.waitFor((screen) => terminal.sent().includes('\x1b[?1049l') && overview.test(screen));
  terminal.press('q');
  expect((await terminal.exit).code).toBe(0);
  expect(terminal.leftovers()).toEqual([]);
});

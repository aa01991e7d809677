/** A job that outlives its console must not pass to a PostgreSQL that is PID 1, which would take its failure for a crash. */
import { afterAll, beforeAll, beforeEach, describe, expect, onTestFinished, test } from 'vitest';
import { connectPlatform } from '../../source/platform/connect.ts';
import type { ConsoleUndo } from '../../source/platform/faults/undo-steps.ts';
import { endTerminalSession, superviseCommand } from '../../source/platform/terminal-session.ts';
import type { OwnProject } from '../changes/compose/own-project.ts';
import { openTerminal, type PtyTerminal } from '../helpers/pty.ts';
import { selectRows } from '../setup/long-scenarios.ts';
import { createServers, type Tools } from './servers.ts';
import { Witness } from './witness.ts';

const jobScript = 'echo $$ >/tmp/pid; read -r _ </tmp/release; exit 3';
const prompt = /\$\s*$/;

describe.each(selectRows<Tools>(['perl', 'bash', 'busybox']))('with %s', (tools) => {
  const shell = [tools === 'busybox' ? 'ash' : 'bash'];
  let project: OwnProject;
  let witness: Witness;
  let session: ConsoleUndo;
  const run = (script: string) => project.exec('db', 'sh', '-c', script);

  beforeAll(async () => {
    project = await createServers(tools);
    witness = new Witness(project);
    const container = `${project.name}-db-1`;
    const adoptsOrphans = tools === 'perl';
    session = { op: 'end-console', container, name: 'shell', token: 'a', shell, adoptsOrphans, mayFinish: false };
    await project.compose('up --detach db cache');
    await run(`mkfifo /tmp/release; echo '${jobScript}' >/tmp/job`);
  });
  afterAll(async () => {
    await witness.close();
    await project.remove();
  });
  beforeEach(async () => {
    await run(': >/tmp/pid');
    await witness.seed();
    await witness.begin();
  });

  function openConsole(argv: readonly string[]): PtyTerminal {
    const args = ['exec', '-it', '-w', '/tmp', session.container, ...superviseCommand(session, argv)];
    const terminal = openTerminal({ command: 'docker', args });
    onTestFinished(terminal.close);
    return terminal;
  }

  async function startJob(line: string, argv = shell): Promise<PtyTerminal> {
    const terminal = openConsole(argv);
    await terminal.waitFor(prompt);
    terminal.press(`${line}\r`);
    await expect.poll(() => run('cat /tmp/pid')).not.toBe('');
    return terminal;
  }

  async function cleanUp(): Promise<string | null> {
    const platform = await connectPlatform({ host: null, env: process.env });
    return endTerminalSession(platform, session).finally(() => platform.close());
  }

  /** Fails if the job has not survived until now. */
  async function expectHarmlessFailure(fail = 'echo >/tmp/release'): Promise<void> {
    await run(`read -r job </tmp/pid && kill -0 $job && ${fail}`);
    await expect.poll(() => witness.listProcesses('db')).toEqual([]);
    expect(await witness.listChanges()).toEqual([]);
  }

  test('a nohup job fails after the shell was left', async () => {
    const terminal = await startJob('sleep 1000 & nohup sh job &');
    terminal.press('PATH=/nowhere; exit 5\r');
    await terminal.exit;
    expect(await cleanUp()).toBeNull();
    await expectHarmlessFailure();
  });

  test('a nohup job is killed after the terminal was lost', async () => {
    const terminal = await startJob('nohup sh job & cat');
    await terminal.close();
    expect(await cleanUp()).toBe('shell ended');
    await expectHarmlessFailure('kill -KILL $job');
  });

  test('a nohup job fails after the terminal was lost at the prompt', async () => {
    const terminal = await startJob('nohup sh job &');
    await terminal.close();
    expect(await cleanUp()).toBe('shell ended');
    await expectHarmlessFailure();
  });

  test('the nohup job of a nested shell fails', async () => {
    const terminal = await startJob('nohup sh job &', [...shell, '-c', `${shell}; true`]);
    terminal.press('exit\r');
    await (tools === 'perl' ? terminal.exit : terminal.waitFor(/waiting for/));
    await expectHarmlessFailure();
  });

  test('a shell warns if it cannot adopt daemons, and keeps its exit status', async () => {
    const terminal = openConsole(shell);
    await terminal.waitFor(prompt);
    expect(terminal.screen().includes('PID 1')).toBe(tools !== 'perl');
    terminal.press('exit 5\r');
    expect((await terminal.exit).code).toBe(5);
    expect(await witness.listChanges()).toEqual([]);
  });

  if (tools === 'perl') {
    test("a command's daemon fails, and the command keeps its exit status", async () => {
      const daemon = `perl -MPOSIX -e 'fork and exit; setsid; exec qw(sh job)' </dev/null >/dev/null 2>&1`;
      const terminal = openConsole(['sh', '-c', `${daemon}; until [ -s pid ]; do sleep 0.1; done; exit 7`]);
      expect((await terminal.exit).code).toBe(7);
      await expectHarmlessFailure();
    });
  }
});

// Redis and Sentinel run as daemons on the loopback, and a members file has its own commands for them.
import { execFileSync } from 'node:child_process';
import { existsSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { afterAll, beforeAll, beforeEach, expect, onTestFinished, test } from 'vitest';
import { openJournal } from '../../../source/journal/journal.ts';
import { runCli } from '../../helpers/cli.ts';
import { ensureDebianPackages } from '../../helpers/programs.ts';
import { openTerminal } from '../../helpers/pty.ts';
import { eventually } from '../../helpers/stack.ts';
import { entryWith } from '../../journal/journal-entries.ts';
import { runsLongScenarios } from '../../setup/long-scenarios.ts';
import { createServers, freePorts, membersAt } from '../../systems/versions/servers.ts';

const files = createServers();
const pathOf = (name: string): string => join(files.folder, name);
const env = { HOME: files.folder, XDG_STATE_HOME: pathOf('state') };
const config = pathOf('members.yaml');
const journal = openJournal({ env, project: 'members' });
const paws = (...args: string[]) => runCli([...args, '--config', config], { env, timeoutMs: 150_000 });
let nodes: number[] = [];
let sentinels: number[] = [];

const script = `echo "$*" >>calls
case $1 in
start) redis-server "$2.conf" $(grep -q '^sentinel' "$2.conf" && echo --sentinel) ;;
*) kill -s "$1" "$(cat "$2.pid")" ;;
esac`;
const readCalls = (): string => (existsSync(pathOf('calls')) ? readFileSync(pathOf('calls'), 'utf8') : '');
const control = (verb: string, port: number) =>
  execFileSync('sh', ['member.sh', verb, `${port}`], { cwd: files.folder });
const writeDrill = (step: object): string => files.write('step.yaml', JSON.stringify({ steps: [step] }));
const freezeStep = {
  run: 'sh member.sh STOP {port}',
  undo: 'sh member.sh CONT {port}',
  target: 'cache3',
  hold: '1s',
};

beforeAll(async () => {
  await ensureDebianPackages('redis-server');
  nodes = await freePorts(3);
  sentinels = await freePorts(3);
  files.write('member.sh', script);
  for (const port of [...nodes, ...sentinels]) {
    const replication = ['repl-diskless-sync-delay 0', 'save ""', `dbfilename ${port}.rdb`];
    if (port !== nodes[0]) replication.push(`replicaof 127.0.0.1 ${nodes[0]}`);
    const known = nodes.slice(1).map((replica) => `sentinel known-replica shop 127.0.0.1 ${replica}`);
    const lines = nodes.includes(port) ? replication : [`sentinel monitor shop 127.0.0.1 ${nodes[0]} 2`, ...known];
    const daemon = ['bind 127.0.0.1', `port ${port}`, 'daemonize yes', `pidfile ${pathOf(`${port}.pid`)}`];
    files.write(`${port}.conf`, [...daemon, ...lines].join('\n'));
    control('start', port);
  }

  const signals = { kill: 'KILL', stop: 'TERM', start: 'start', freeze: 'STOP', thaw: 'CONT' };
  const faults = Object.entries(signals).map(([name, verb]) => [name, `sh member.sh ${verb} {port}`]);
  const members = {
    redis: { members: membersAt('cache', nodes) },
    sentinel: { members: membersAt('watcher', sentinels) },
  };
  files.write('members.yaml', JSON.stringify({ ...members, faults: Object.fromEntries(faults) }));
});

beforeEach(async () => {
  await eventually(async () => (await paws('status')).code === 0 || null, 100_000);
  rmSync(pathOf('calls'), { force: true });
});

afterAll(async () => {
  for (const port of [...nodes, ...sentinels]) if (existsSync(pathOf(`${port}.pid`))) control('KILL', port);
  await files.stop();
});

test('looking and planning show the commands and run none, and the guard protects a master without persistence', async () => {
  await paws('status');
  await paws('doctor');
  const listed = JSON.parse((await paws('drill', '--list', '--json')).stdout);
  const planned = await paws('drill', '--file', writeDrill(freezeStep), '--dry-run');
  const unconfirmed = await paws('drill', 'sentinel-kill');

  const codesOf = (drill: string) => listed.find(({ id }: { id: string }) => id === drill).missingCodes;
  expect(codesOf('redis-master-pause')).toEqual(['precondition.split-brain']);
  expect(codesOf('redis-master-kill')).toContain('precondition.volatile-data');
  expect(codesOf('redis-master-partition')).toEqual(['precondition.unsupported']);
  expect(planned.stdout).toMatch(new RegExp(`member.sh STOP ${nodes[2]}\n.*member.sh CONT ${nodes[2]}\n`));
  expect(unconfirmed.code).toBe(64);
  expect(readCalls()).toBe('');
});

test('a run step is shown before the confirmation, injected, measured and undone', async () => {
  const args = ['drill', '--file', writeDrill(freezeStep), '--config', config];
  const terminal = openTerminal({ args, env, columns: 120, rows: 100 });
  onTestFinished(() => terminal.close());
  await terminal.waitFor(/member\.sh STOP[\s\S]*member\.sh CONT[\s\S]*Type members/, 60_000);
  expect(readCalls()).toBe('');

  terminal.press('members');
  terminal.press('Enter');

  expect((await terminal.exit).code, terminal.screen()).toBe(0);
  expect(readCalls()).toBe(`STOP ${nodes[2]}\nCONT ${nodes[2]}\n`);
  expect((await journal.list()).entries).toEqual([]);
});

if (runsLongScenarios()) {
  test('a member that stalls just before the fault delays the drill, and does not refuse it', async () => {
    const args = ['drill', '--file', writeDrill(freezeStep), '--yes-remote', '--config', config];
    const terminal = openTerminal({ args, env, columns: 120, rows: 100 });
    onTestFinished(() => terminal.close());
    await terminal.waitFor(/writing: waiting/, 60_000);

    control('STOP', nodes[1] ?? 0);
    await sleep(7_000); // the length of the stall
    control('CONT', nodes[1] ?? 0);

    expect((await terminal.exit).code, terminal.screen()).toBe(0);
    expect(readCalls()).toContain(`STOP ${nodes[2]}\n`);
  });
}

test('break shows the commands and holds their fault', async () => {
  const args = ['break', 'pause', 'cache3', '--yes-remote', '--config', config, '--', 'cat', pathOf('calls')];
  const { code, stdout, stderr } = await runCli(args, { env, timeoutMs: 150_000 });

  expect(code, stderr).toBe(0);
  expect(stderr).toContain(`member.sh STOP ${nodes[2]}`);
  expect(stdout).toMatch(new RegExp(`STOP ${nodes[2]}\\n$`));
  expect(readCalls()).toBe(`STOP ${nodes[2]}\nCONT ${nodes[2]}\n`);
});

if (runsLongScenarios()) {
  test('a command that succeeds without any effect is no pass', async () => {
    const file = writeDrill({ ...freezeStep, run: 'true', timeout: '4s' });
    const { code, stdout } = await paws('drill', '--file', file, '--yes-remote', '--json');

    expect(code).not.toBe(0);
    expect(stdout).toContain('rejected.fault-ineffective');
    expect((await journal.list()).entries).toEqual([]);
  });
}

test('a command that is left in the journal is run by heal, and not by status', async () => {
  const port = nodes[2] ?? 0;
  const argv = ['sh', 'member.sh', 'CONT', `${port}`];
  const sign = { ports: [{ host: '127.0.0.1', port }] };
  const undo = [{ op: 'command', name: 'cache3', argv, folder: files.folder, timeoutMs: 60_000, sign }] as const;
  await journal.write(entryWith({ id: 'left', project: 'members', host: `members:${config}`, undo }));

  expect((await paws('status')).stderr).toContain('paws-top heal');
  expect(readCalls()).toBe('');

  control('STOP', port);
  expect(await paws('heal')).toMatchObject({ code: 0, stderr: expect.stringContaining(argv.join(' ')) });
  expect(readCalls()).toBe(`STOP ${port}\nCONT ${port}\n`);
});

if (runsLongScenarios()) {
  test("the screen's keys show the command, and then stop, start, restart and unpause a member", async () => {
    // With a long interval, a busy machine does not make the member look frozen.
    const terminal = openTerminal({ args: ['--config', config, '--interval', '3000'], env, columns: 140, rows: 40 });
    onTestFinished(() => terminal.close());
    const waitFor = (pattern: RegExp) => terminal.waitFor(pattern, 60_000);
    const port = nodes[2];
    await waitFor(/cache3.*replica/);
    const isSelected = (screen: string) => screen.split('\n')[terminal.inverseRow()]?.includes('cache3') === true;
    terminal.press('/');
    terminal.press('cache3');
    terminal.press('Enter');
    await terminal.waitFor(isSelected, 60_000);

    async function act(key: string, verb: string, result: RegExp): Promise<void> {
      const before = readCalls();
      terminal.press(key);
      await waitFor(new RegExp(`request sh member.sh ${verb} ${port}`));
      expect(readCalls()).toBe(before);
      // Servers that are given by address count as remote, so taking one down needs the stack's name.
      if (verb === 'TERM') {
        await waitFor(/Type members/);
        terminal.press('members');
      }
      terminal.press('Enter');
      await waitFor(result);
      terminal.press('Esc');
      await terminal.waitFor((screen) => isSelected(screen) && !screen.includes('Esc close'), 60_000);
    }
    await act('S', 'TERM', /Done.*cache3 stopped/);
    await waitFor(/cache3 .*no answer/);
    await act('S', 'start', /Done.*cache3 started and healthy/);
    // The keys follow the screen's own poll, which may lag behind an action's.
    await waitFor(/● OK.*cache3 +replica +up/s);
    await act('r', 'TERM', /Done.*cache3 restarted/);
    await waitFor(/● OK.*cache3 +replica +up/s);

    expect(readCalls()).toBe(`TERM ${port}\nstart ${port}\n`.repeat(2));

    control('STOP', port ?? 0);
    await waitFor(/cache3 .*no answer/);
    await act('S', 'CONT', /Done.*cache3 unpaused/);
  });
}

test("the screen's drill dialog shows the commands, and runs none before the confirmation", async () => {
  const terminal = openTerminal({ args: ['--config', config], env, columns: 140, rows: 40 });
  onTestFinished(() => terminal.close());
  await terminal.waitFor(/cache3.*replica/, 60_000);

  terminal.press('!');
  await terminal.waitFor(/kill Sentinel.*yes/, 60_000);
  // It would leave two masters.
  expect(terminal.screen()).toMatch(/pause master.*✖ no/);
  terminal.press('kills a sentinel');
  await terminal.waitFor(/: kills a sentinel▏[\s\S]*Kills a Sentinel/, 60_000);
  terminal.press('Enter');

  await terminal.waitFor(
    new RegExp(`member.sh KILL ${sentinels[0]}[^]*member.sh start ${sentinels[0]}[^]*Type members`),
    60_000,
  );
  expect(readCalls()).toBe('');
});

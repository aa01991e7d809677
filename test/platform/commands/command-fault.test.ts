import { existsSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { isProcessRunning } from '../../../source/base/process/is-running.ts';
import { formatCommand } from '../../../source/base/redact/arguments.ts';
import { openJournal } from '../../../source/journal/journal.ts';
import { listUndoCommands, parseJournalEntry } from '../../../source/journal/journal-entry.ts';
import {
  type FaultCommands,
  prepareCommandFault,
  undoCommandFault,
} from '../../../source/platform/commands/command-fault.ts';
import { runCommand } from '../../../source/platform/commands/run-command.ts';
import { errorWithCode } from '../../helpers/code-matchers.ts';
import { createTestFolder } from '../../helpers/temporary-folder.ts';
import { entryWith } from '../../journal/journal-entries.ts';

/** The fault is a file. */
function setUp(changes: Partial<FaultCommands> = {}) {
  const folder = createTestFolder();
  const commands: FaultCommands = {
    name: 'cache1',
    run: ['touch', 'broken'],
    undo: ['rm', '-f', 'broken'],
    sign: { check: ['test', '-e', 'broken'] },
    folder,
    timeoutMs: 15_000,
    ...changes,
  };
  const undo = () => undoCommandFault({ ...commands, argv: commands.undo });
  return { commands, folder, undo, marker: join(folder, 'broken') };
}
const shortTimeoutMs = 3_000;

test('preparing changes nothing, and the undo works from the journal, also twice', async () => {
  const { commands, marker } = setUp();
  const { undo, inject } = await prepareCommandFault(commands);
  expect(existsSync(marker)).toBe(false);

  await (await inject()).confirmed;
  expect(existsSync(marker)).toBe(true);

  expect(parseJournalEntry(JSON.stringify(entryWith({ id: 'a', undo })))).toMatchObject({ undo });
  for (const step of undo) expect(await undoCommandFault(step)).toContain('rm -f broken');
  for (const step of undo) expect(await undoCommandFault(step)).toBeNull();
  expect(existsSync(marker)).toBe(false);
});

test('a password in an undo is stored only for its owner, is never shown, and still reaches the command', async () => {
  const script = 'echo "$1"; [ "$1" = --password=hush-hush ] && rm broken';
  const { commands, folder, marker } = setUp({ undo: ['sh', 'undo.sh', '--password=hush-hush'] });
  const { undo, inject } = await prepareCommandFault(commands);
  const journal = openJournal({ env: { XDG_STATE_HOME: folder }, project: 'shop' });
  await journal.write(entryWith({ id: 'a', project: 'shop', undo }));
  for (const path of ['faults', 'faults/a.json'])
    expect(statSync(join(folder, 'paws-top/shop', path)).mode & 0o077).toBe(0);

  await inject();
  const { entries } = await journal.list();
  const [step] = entries.flatMap((entry) => entry.undo).filter((stored) => stored.op === 'command');
  if (step === undefined) throw new Error('the journal has no command');
  writeFileSync(join(folder, 'undo.sh'), 'echo "$1"; exit 1');
  const failure = await undoCommandFault(step).catch(String);
  writeFileSync(join(folder, 'undo.sh'), script);
  const shown = [...entries.flatMap(listUndoCommands), failure, await undoCommandFault(step)];
  expect(shown).toEqual(Array(3).fill(expect.stringContaining('--password=')));
  expect(shown.join()).not.toContain('hush');
  expect(existsSync(marker)).toBe(false);
});

test('a password that a program hides from ps is in no other process', async () => {
  const { commands, folder } = setUp();
  // Like mysql, it overwrites its arguments.
  const script = `const [secret] = process.argv.slice(2); process.title = 'client';
    const list = require('node:child_process').execFileSync('ps', ['-Aww', '-o', 'args'], { encoding: 'utf8' });
    console.log(list.includes(secret) ? 'shown' : 'hidden');`;
  writeFileSync(join(folder, 'client.cjs'), script);
  expect(await runCommand([process.execPath, 'client.cjs', crypto.randomUUID()], commands)).toEqual({
    exitCode: 0,
    lastLine: 'hidden',
  });
});

test.for([{ argv: [] }, { argv: 'rm -f broken' }, { sign: {} }])(
  'a journal entry with %j is invalid',
  async (change) => {
    const [step] = (await prepareCommandFault(setUp().commands)).undo;
    const entry = { ...entryWith({ id: 'a' }), undo: [{ ...step, ...change }] };
    expect(parseJournalEntry(JSON.stringify(entry))).toBeTypeOf('string');
  },
);

test('a fault that shows only after its command has ended is waited for', async () => {
  const { commands, marker } = setUp({ run: ['sh', '-c', '(sleep 1; touch broken) >/dev/null 2>&1 &'] });
  await (await prepareCommandFault(commands)).inject();
  expect(existsSync(marker)).toBe(true);
});

test.for([
  [['true'], 'rejected.fault-ineffective', 'cache1'],
  [['sh', '-c', 'echo no route >&2; exit 3'], 'rejected.command-failed', '3: no route'],
  [['no-such-program'], 'rejected.command-failed', '127'],
  [['sleep', '60'], 'timeout.command', 'sleep 60'],
] as const)('%j injects no fault', async ([run, code, text]) => {
  const { inject } = await prepareCommandFault(setUp({ run, timeoutMs: shortTimeoutMs }).commands);
  await expect(inject()).rejects.toMatchObject(errorWithCode(code, text));
});

test.for([
  [['true'], 'rejected.undo-ineffective'],
  [['false'], 'rejected.command-failed'],
] as const)('%j undoes no fault', async ([argv, code]) => {
  const { undo, marker } = setUp({ undo: argv, timeoutMs: shortTimeoutMs });
  writeFileSync(marker, '');
  await expect(undo()).rejects.toMatchObject({ code });
});

test('a check that cannot tell at first is asked again after the undo', async () => {
  const check = ['sh', '-c', '[ -e asked ] && exit 1; touch asked; exit 255'];
  expect(await setUp({ sign: { check } }).undo()).toContain('rm -f broken');
});

test('a failed undo has nothing to report if the fault was never injected', async () => {
  expect(await undoCommandFault({ ...setUp().commands, argv: ['false'], wasNeverInjected: true })).toBeNull();
});

test('an expired login, which makes both the undo and the check exit with 1, is no proof', async () => {
  const { undo } = setUp({ undo: ['false'], sign: { check: ['false'] } });
  await expect(undo()).rejects.toMatchObject({ code: 'rejected.command-failed' });
});

test('after its folder is gone, an undo works unless it needs the folder', async () => {
  const { commands, folder, marker } = setUp();
  writeFileSync(marker, '');
  const relative = { ...commands, folder: join(folder, 'gone'), argv: commands.undo };
  const absolute = { ...relative, argv: ['rm', marker], sign: { check: ['test', '-e', marker] } };
  const error = errorWithCode('precondition.command-not-started', relative.folder);

  await expect(undoCommandFault(relative)).rejects.toMatchObject(error);
  await expect(undoCommandFault({ ...absolute, argv: ['./undo.sh'] })).rejects.toMatchObject(error);
  await undoCommandFault(absolute);
  expect(existsSync(marker)).toBe(false);
});

test("a command's output does not repeat the password in its arguments", async () => {
  const argv = ['sh', '-c', 'echo "rejected $2"', 'redis-cli', '-a', 'hunter2'];
  expect(await runCommand(argv, setUp().commands)).toMatchObject({ lastLine: 'rejected ***' });
});

test.for<[Partial<FaultCommands>, string]>([
  [{ sign: { check: ['true'] } }, 'precondition.fault-unobservable'],
  [{ sign: { check: ['sh', '-c', 'exit 255'] } }, 'rejected.command-failed'],
  [{ preflight: { argv: ['false'], hint: 'log in' } }, 'precondition.command-failed'],
  [{ folder: '/nonexistent' }, 'precondition.command-not-started'],
])('a fault with %j is not prepared', async ([changes, code]) => {
  await expect(prepareCommandFault(setUp(changes).commands)).rejects.toMatchObject({ code });
});

test('arguments arrive as they are', async () => {
  const { commands, folder } = setUp();
  await runCommand(['touch', '--', '$(touch a); b', '*'], commands);
  expect(['$(touch a); b', '*', 'a'].map((name) => existsSync(join(folder, name)))).toEqual([true, true, false]);
});

test('an interrupt ends the command', async () => {
  const { commands, folder } = setUp({ run: ['sh', '-c', 'echo $$ >new; mv new pid; exec sleep 60'] });
  const interrupt = new AbortController();
  const injected = (await prepareCommandFault(commands)).inject(interrupt.signal);
  await expect.poll(() => existsSync(join(folder, 'pid'))).toBe(true);

  interrupt.abort(new Error('stopped'));

  await expect(injected).rejects.toThrow('stopped');
  await expect.poll(() => isProcessRunning(Number(readFileSync(join(folder, 'pid'), 'utf8')))).toBe(false);
});

test.for([
  [['sh', '-c', 'redis-cli --pass hunter2 shutdown'], 'shutdown'],
  [['sh', '-c', 'PGPASSWORD=hunter2 pg_ctl stop'], 'pg_ctl stop'],
  [['ssh', 'db1', 'curl -H "Authorization: Bearer hunter2" localhost/stop'], 'localhost/stop'],
] as const)('the script %j is shown without its secret', ([argv, rest]) => {
  expect(formatCommand(argv)).toContain(rest);
  expect(formatCommand(argv)).not.toContain('hunter2');
});

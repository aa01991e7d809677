import { mkdirSync, realpathSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { StackError, toProblem } from '../../source/base/errors.ts';
import { redirectWarnings } from '../../source/base/warnings.ts';
import { resolveEngineHosts } from '../../source/commands/hosts.ts';
import { createHealDependencies } from '../../source/commands/stack/heal-dependencies.ts';
import { openJournal } from '../../source/journal/journal.ts';
import type { MemberAccess } from '../../source/model/access.ts';
import type { JournalEntry, UndoStep } from '../../source/systems/contract/drills/types.ts';
import { details, fakeEngine } from '../helpers/fake-engine.ts';
import { defaultScreenFlags } from '../helpers/flags.ts';
import { createTestFolder } from '../helpers/temporary-folder.ts';
import { labelled } from '../platform/containers.ts';

// The undo reports the password that it would use for redis1.
vi.mock('../../source/systems/redis/actions/switchover-cleanup.ts', async (original) => ({
  ...(await original<object>()),
  undoRedisSwitchover: async (_: unknown, { access }: { access: readonly MemberAccess[] }) =>
    access.find(({ member }) => member.name === 'redis1')?.credentials.password,
}));

const start = process.cwd();
let root: string;
let warnings: string[] = [];
redirectWarnings((text) => warnings.push(text));

beforeEach(() => {
  root = realpathSync(createTestFolder());
  warnings = [];
});
afterEach(() => {
  process.chdir(start);
  vi.restoreAllMocks();
  vi.unstubAllEnvs();
});

/** Changes to a new directory, and writes the file there if `text` is given. */
function enter(folder: string, text?: string, name = '.paws-top.yaml'): void {
  mkdirSync(join(root, folder), { recursive: true });
  process.chdir(join(root, folder));
  if (text !== undefined) writeFileSync(name, text);
}

const undo: UndoStep = { op: 'redis-settle', name: 'replica-priority', priorities: [] };
const entry: JournalEntry = {
  ...{ schema: 1, id: 'one', project: 'paws', host: null, drill: 'redis-switchover', what: 'switchover' },
  ...{ createdAt: 0, deadlineAt: 0, undo: [undo], owner: { pid: 1, startedAt: 'never' } },
};
const journal = () => openJournal({ env: { XDG_STATE_HOME: root }, project: 'paws' });
const shipped = { 'paws-top.system': 'redis', 'paws-top.context': 'x' };

async function heal(labels: Record<string, string>): Promise<string | null> {
  const redis = { ...details('redis1'), argv: ['redis-server'], env: { REDIS_PASSWORD: 'found' }, ...labelled(labels) };
  const engine = await fakeEngine([{ ...redis, container: { ...redis.container, project: 'paws' } }]).connect();
  const [stored = entry] = (await journal().list()).entries;
  return createHealDependencies({}).applyUndo(undo, stored, engine);
}

test.each(['services: {', 'services: { redis1: none }'])('heal ignores an unrelated project file: %s', async (text) => {
  enter('empty');
  await journal().write(entry);
  enter('unrelated', text);
  await journal().recordFailure(entry, 'timeout');
  expect([await heal(shipped), await heal({})]).toEqual(['found', 'found']);
});

test('heal reads the project file that the fault was injected with, from any directory', async () => {
  enter('own', 'services: { redis1: { password: mine } }');
  await journal().write(entry);
  enter('empty');
  await journal().recordFailure(entry, 'timeout');
  expect([await heal(shipped), await heal({})]).toEqual(['mine', 'mine']);
});

/** An engine that lists one container of `project`, and cannot inspect it. */
async function connectWithUninspected(project: string) {
  const error = new StackError('timeout', 'the engine did not answer');
  const { container, labels, origin, networks } = details('redis1');
  const listed = { container: { ...container, project }, labels, origin, networks, failure: toProblem(error) };
  return { ...(await fakeEngine([]).connect()), listAll: async () => [listed], inspect: () => Promise.reject(error) };
}

const testWrites: UndoStep = { op: 'clean-ledger', name: 'test writes', system: 'redis', run: 'r1' };

test.for([undo, testWrites])('$name stays in the journal while a member cannot be inspected', async (step) => {
  enter('empty');
  const { applyUndo } = createHealDependencies({});
  await expect(applyUndo(step, entry, await connectWithUninspected('paws'))).rejects.toMatchObject({
    code: 'precondition.container-not-inspected',
  });
  expect(await applyUndo(step, entry, await connectWithUninspected('other'))).toContain('skipped');
});

test('an undo stays in the journal while the members of its project file are not trusted', async () => {
  enter('own', 'redis: { members: ["127.0.0.1:1"] }');
  await journal().write(entry);
  await expect(heal({})).rejects.toMatchObject({ code: 'usage.untrusted-file' });
});

test('if that file has become invalid, only the included stack is healed without it', async () => {
  enter('own', 'services: {');
  await journal().write(entry);
  expect(await heal(shipped)).toBe('found');
  expect(warnings).toEqual([expect.stringContaining('.paws-top.yaml, line 1')]);
  await expect(heal({})).rejects.toMatchObject({ code: 'usage.invalid-yaml' });
});

test('an invalid list of hosts stops other commands, but not heal', async () => {
  enter('own', 'hosts: [');
  await expect(resolveEngineHosts(defaultScreenFlags, 'status', {})).rejects.toMatchObject({
    code: 'usage.invalid-yaml',
  });
  expect((await resolveEngineHosts(defaultScreenFlags, 'heal', {})).host).toBeUndefined();
});

test('down names the settings that it takes from ./.env', async () => {
  enter('own', 'PAWS_PROJECT=shop\nPAWS_BACKEND_RATE=1\n', '.env');
  const write = vi.spyOn(process.stderr, 'write').mockReturnValue(true);
  await resolveEngineHosts(defaultScreenFlags, 'down', { PAWS_BACKEND_RATE: '0' });
  expect(write.mock.calls).toEqual([[`using PAWS_PROJECT from ${join(root, 'own', '.env')}\n`]]);
});

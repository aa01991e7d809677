/** What every released build has stored must still open. fixtures/releases/README.md says how the files were made. */

import { cpSync, globSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { readJobAnswers } from '../../source/changes/jobs/answers.ts';
import { readDrillHistory } from '../../source/drills/report/history.ts';
import { readLastRun } from '../../source/guard/last-run.ts';
import { openJournal } from '../../source/journal/journal.ts';
import type { ComposeProject } from '../../source/platform/compose/compose.ts';
import { readLastStart } from '../../source/platform/compose/project/last-start.ts';
import type { Platform } from '../../source/platform/platform.ts';
import { readAnswer } from '../../source/trust/answers.ts';
import { runCli } from '../helpers/cli.ts';
import { printHistory } from '../helpers/print-reports.ts';
import { tempStateEnv } from '../journal/journal-entries.ts';
import { openTestRecording } from '../monitor/recordings.ts';

const releases = join(import.meta.dirname, '..', 'fixtures', 'releases');
const commits = readdirSync(releases).filter((name) => name !== 'README.md');
const project = 'package-shop';
const patroniDrill = { system: 'patroni', drill: 'patroni-postgres-crash' };
const redisDrill = { system: 'redis', drill: 'redis-pause-1' };
const commitsWithoutRedis = ['5582621', 'dd43d4f', '5e054b7', 'e33fae5'];

const readJson = (path: string) => JSON.parse(readFileSync(path, 'utf8'));

/** Leaves out the text, which may be reworded. */
function parseEvents(jsonLines: string): object[] {
  const events = jsonLines
    .trim()
    .split('\n')
    .map((line) => JSON.parse(line));
  return events.map(({ id, at, source, subject, level }) => ({ id, at, source, subject, level }));
}

describe.each(commits)('written by %s', (commit) => {
  const folder = join(releases, commit);
  const drills = commitsWithoutRedis.includes(commit) ? [patroniDrill] : [patroniDrill, redisDrill];
  const recording = join(folder, 'recording.paws');
  const readStored = (pattern: string) =>
    globSync(`state/**/${pattern}`, { cwd: folder })
      .sort()
      .map((path) => readJson(join(folder, path)));

  function copyState(): NodeJS.ProcessEnv {
    const env = tempStateEnv();
    cpSync(join(folder, 'state'), env.XDG_STATE_HOME as string, { recursive: true });
    return env;
  }

  test('the recording opens whole, with the verdict and the events that its own build printed', async () => {
    expect(openTestRecording(recording).notes).toEqual([]);

    const status = await runCli(['status', '--json', '--from', recording]);
    const { at, verdict, redis } = readJson(join(folder, 'status.json'));
    expect(status.stderr).toBe('');
    expect(JSON.parse(status.stdout)).toMatchObject({ at, stack: project, verdict: { level: verdict.level } });
    expect(JSON.parse(status.stdout).redis?.members).toEqual(redis?.members);

    const events = await runCli(['events', '--json', '--from', recording]);
    expect(parseEvents(events.stdout)).toEqual(parseEvents(readFileSync(join(folder, 'events.jsonl'), 'utf8')));

    const report = await runCli(['drill', '--from', recording]);
    expect(report).toMatchObject({ stdout: expect.stringContaining(patroniDrill.drill), stderr: '' });
  });

  test.each(drills)('the history of $drill has every report', async ({ system, drill }) => {
    const history = await readDrillHistory(copyState(), project, drill);
    expect(history).toMatchObject({ reports: readStored(`drills/${drill}/*.json`), notes: [] });
    expect(history.reports.at(-1)?.systems).toMatchObject([{ system }]);
    expect(printHistory(drill, history, { color: false, width: 120 })).not.toMatch(/undefined|NaN/);
  });

  test('the journal has every undo step', async () => {
    const { entries, unreadable } = await openJournal({ env: copyState(), project }).list();
    expect({ entries, unreadable }).toEqual({ entries: readStored('faults/*.json'), unreadable: [] });
    expect(entries.flatMap(({ undo }) => undo.map(({ op }) => op))).toEqual([
      ...drills.map(() => 'clean-ledger'),
      ...drills.map(() => 'unpause'),
    ]);
  });
});

const stateOf = (commit: string) => ({ XDG_STATE_HOME: join(releases, commit, 'state') });

test.each(['53f9495', '0a3201f', '9e1332c', 'b567347'])(
  "a project's last start, as %s stored it, has its files, its scale, its shell's variable and its job's exit",
  (commit) => {
    const lastStart = readLastStart(stateOf(commit), 'package-books');
    expect(lastStart?.files).toMatchObject({ path: '/srv/bookshop/compose.yaml', folder: '/srv/bookshop' });
    expect(Object.fromEntries(lastStart?.services.map((service) => [service.name, service]) ?? [])).toMatchObject({
      web: { scale: 2, declaredScale: 1, shellVariables: ['FLAG'], volumes: ['package-books_uploads'] },
      migrate: { exit: { cause: 'ended-by-itself' } },
    });
  },
);

test.each(['0a3201f', '9e1332c', 'b567347'])(
  'the cleanup that a killed %s left in the journal opens',
  async (commit) => {
    const journal = openJournal({ env: stateOf(commit), project, section: 'cleanups' });
    expect(await journal.list()).toMatchObject({ entries: [{ undo: [{ op: 'remove-heartbeat' }] }], unreadable: [] });
  },
);

test.each([
  ['0a3201f', 1_799_090_914_271],
  ['9e1332c', 1_799_174_075_607],
  ['b567347', 1_799_506_697_231],
])("a removed server's last run, as %s stored it, says how it kept its data", async (commit, startedAt) => {
  const previous = process.env.XDG_STATE_HOME;
  vi.stubEnv('XDG_STATE_HOME', stateOf(commit).XDG_STATE_HOME);
  onTestFinished(() => void vi.stubEnv('XDG_STATE_HOME', previous));

  const container = { project: 'package-books', name: 'package-books-cache-1' };
  const lastRun = await readLastRun({} as Platform, container, undefined);
  expect(lastRun).toMatchObject({ wasAppendOnly: false, startedAt });
});

test.each(['9e1332c', 'b567347'])(
  'the answers about a file and a certificate that %s stored are found',
  async (commit) => {
    const subjects = [
      { kind: 'file', name: '/srv/bookshop/.paws-top.yaml' },
      { kind: 'certificate', name: '127.0.0.1:26380' },
    ] as const;
    for (const subject of subjects) {
      const answer = await readAnswer(stateOf(commit), subject);
      expect(answer).toMatchObject({ ...subject, isAllowed: true, digests: [expect.any(String)] });
    }
  },
);

test('the answers about jobs that 9e1332c stored are found again', async () => {
  const file = { services: [{ name: 'migrate' }, { name: 'seed' }] };
  const books = { name: 'package-books', folder: '/srv/bookshop', file } as unknown as ComposeProject;
  expect(await readJobAnswers(stateOf('9e1332c'), books)).toEqual({ migrate: 'always', seed: 'always' });
});

import { existsSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { gunzipSync } from 'node:zlib';
import { beforeEach, expect, test } from 'vitest';
import { cancelledMessage } from '../../../../source/systems/contract/actions/preview.ts';
import type { Action } from '../../../../source/systems/contract/actions/types.ts';
import { isReplicationRestored } from '../../../../source/systems/patroni/leadership.ts';
import { createBackupAction } from '../../../../source/systems/postgres/actions/backup.ts';
import { createRestoreAction } from '../../../../source/systems/postgres/actions/restore.ts';
import type { DumpScope } from '../../../../source/systems/postgres/backup/dump-scope.ts';
import { clusterTarget, fakeActionDependencies } from '../../../actions/fake-dependencies.ts';
import {
  answerScopeQuery,
  type FakeProcess,
  fakeExec,
  fakePatroniMember,
  superuserScope,
} from '../../../actions/fake-exec.ts';
import { sampleDump } from '../../../actions/sample-dump.ts';
import { healthySnapshot, noLeader, withChanges } from '../../../helpers/snapshots.ts';
import { createTestFolder } from '../../../helpers/temporary-folder.ts';

const system = { name: 'patroni', title: 'Patroni', leaderRole: 'leader' } as const;
const backupAction = createBackupAction(system);
const restoreAction = createRestoreAction(system, isReplicationRestored, { isAlwaysInPlace: false });

let folder: string;
beforeEach(() => {
  folder = createTestFolder();
});

/** Sets up the healthy stack with patroni2 as leader. `act` simulates each process but the query for `scope`. */
function setUp(act: (process: FakeProcess) => void, scope: DumpScope = superuserScope) {
  const fake = fakeActionDependencies(healthySnapshot());
  const { access, details } = fakePatroniMember('patroni2');
  const dependencies = {
    ...fake.dependencies,
    platform: { ...fake.dependencies.platform, exec: fakeExec(answerScopeQuery(act, scope)) },
    access: async () => [access],
    containers: async () => [details],
  };
  const running = (file: string, choice = 'go', signal = new AbortController().signal) =>
    fake.runContext([clusterTarget('patroni')], { dependencies, input: join(folder, file), choice, signal });
  return {
    dependencies,
    running,
    change: fake.change,
    run: (action: Action, file: string) => action.run(running(file)),
  };
}
const patroni3Leads = healthySnapshot({}, { patroniLeader: 'patroni3' });

const setting = "ALTER DATABASE postgres SET work_mem TO '7MB';";
const backup = sampleDump().replace(
  '--\n-- PostgreSQL database cluster dump complete',
  `-- paws-top backup, version 1: settings of the database postgres in paws
\\connect postgres
SET default_transaction_read_only = off;
SET client_encoding = 'UTF8';
SET standard_conforming_strings = on;
${setting}

$&`,
);

const dumping = (process: FakeProcess) => {
  const isSettingsDump = process.argv.includes('pg_dump');
  process.writeStdout(isSettingsDump ? `CREATE DATABASE postgres WITH x;\n${setting}\n` : sampleDump());
  process.exit(0);
};

test('dumps the leader to a file and passes the password only through the environment', async () => {
  const processes: FakeProcess[] = [];
  const { run } = setUp((process) => {
    processes.push(process);
    dumping(process);
  });
  expect(await run(backupAction, 'x.sql')).toMatch(/^x\.sql: paws and postgres, .* of SQL, from patroni2$/);
  expect(readFileSync(join(folder, 'x.sql'), 'utf8')).toBe(backup);
  expect(readdirSync(folder)).toEqual(['x.sql']);
  expect(processes[0]?.argv.join(' ')).not.toContain('hush-hush');
  expect(processes[0]?.env).toMatchObject({ PGPASSWORD: 'hush-hush', PGUSER: 'postgres' });
});

test('a backup that would lack a database is refused, and the error names the others', async () => {
  const closed = { name: 'archive', allowsConnections: false, isReadable: true, hasSubscriptions: false };
  const { run } = setUp(dumping, { ...superuserScope, databases: [...superuserScope.databases, closed] });
  await expect(run(backupAction, 'x.sql')).rejects.toMatchObject({
    code: 'precondition.partial-backup',
    message: expect.stringMatching(/archive.*--database paws/),
  });
  expect(readdirSync(folder)).toEqual([]);
});

test('the settings of postgres are saved, also after a statement that only psql can load', async () => {
  const { run } = setUp((process) => {
    if (process.argv.includes('pg_dump')) return dumping(process);
    process.writeStdout(sampleDump().replace('\\connect', '\\echo unknown\n$&'));
    process.exit(0);
  });
  expect(await run(backupAction, 'x.sql')).toContain('Only psql can load it');
  expect(readFileSync(join(folder, 'x.sql'), 'utf8')).toContain(setting);
});

test('compresses the dump if the file name ends in .gz', async () => {
  await setUp(dumping).run(backupAction, 'x.sql.gz');
  expect(gunzipSync(readFileSync(join(folder, 'x.sql.gz'))).toString()).toBe(backup);
});

test.each([0, 30, 399, 401])('a large dump is complete if its last chunk has %i bytes', async (lastBytes) => {
  const rows = Array.from({ length: 5_000 }, (_, id) => `${id}\t${'x'.repeat(1_090)}\n`).join('');
  const enlarge = (text: string): string => text.replace('1\tä\n', rows);
  const dump = enlarge(sampleDump());
  const { run } = setUp((process) => {
    if (process.argv.includes('pg_dump')) return dumping(process);
    const chunks = [
      ...(dump.slice(0, dump.length - lastBytes).match(/.{1,1100000}/gs) ?? []),
      dump.slice(dump.length - lastBytes),
    ];
    void (async () => {
      for (const chunk of chunks) {
        process.writeStdout(chunk);
        await nextTurn();
      }
      process.exit(0);
    })();
  });
  await run(backupAction, 'x.sql.gz');
  expect(gunzipSync(readFileSync(join(folder, 'x.sql.gz'))).equals(Buffer.from(enlarge(backup)))).toBe(true);
});

test.each<readonly [string, (process: FakeProcess) => void, RegExp]>([
  [
    'pg_dumpall fails',
    (process) => {
      process.writeStdout(sampleDump());
      process.writeStderr('pg_dump: error: connection to server failed: FATAL: the database system is shutting down\n');
      process.exit(1);
    },
    /patroni2 .*pg_dump: error: .*shutting down/,
  ],
  [
    'the last line is missing, although pg_dumpall exited with 0',
    (process) => {
      process.writeStdout(sampleDump().slice(0, -60));
      process.exit(0);
    },
    /patroni2 exited before/,
  ],
  [
    'the connection is lost',
    (process) => {
      process.writeStdout(sampleDump().slice(0, 100));
      process.dropConnection();
    },
    /patroni2 .*disconnected/,
  ],
])('writes no file and keeps the existing one when %s', async (_, act, message) => {
  const { running } = setUp(act);
  writeFileSync(join(folder, 'x.sql'), 'before');
  await expect(backupAction.run(running('x.sql', 'replace'))).rejects.toMatchObject({
    code: 'closed.dump-failed',
    message: expect.stringMatching(message),
  });
  expect(readdirSync(folder)).toEqual(['x.sql']);
  expect(readFileSync(join(folder, 'x.sql'), 'utf8')).toBe('before');
});

test('discards the dump if the leader changed while it was taken', async () => {
  const { run, change } = setUp((process) => {
    change(patroni3Leads);
    dumping(process);
  });
  await expect(run(backupAction, 'x.sql')).rejects.toMatchObject({
    code: 'precondition.leader-changed',
    message: expect.stringMatching(/patroni2.*patroni3/),
  });
  expect(readdirSync(folder)).toEqual([]);
});

test('keeps the dump if the leader misses a poll', async () => {
  const { run, change, dependencies } = setUp((process) => {
    change(withChanges(healthySnapshot(), noLeader));
    dumping(process);
  });
  const { waitUntil } = dependencies;
  dependencies.waitUntil = async (isMet, options) => {
    const since = Date.now();
    const waiting = waitUntil(isMet, options);
    await waitUntil(({ snapshot }) => snapshot.at > since, options);
    change(healthySnapshot());
    return waiting;
  };
  await run(backupAction, 'x.sql');
  expect(readFileSync(join(folder, 'x.sql'), 'utf8')).toBe(backup);
});

test('discards the dump if no leader answers afterwards', async () => {
  const { run, change } = setUp((process) => {
    change(withChanges(healthySnapshot(), noLeader));
    dumping(process);
  });
  await expect(run(backupAction, 'x.sql')).rejects.toMatchObject({ code: 'precondition.leader-changed' });
  expect(readdirSync(folder)).toEqual([]);
});

test('an interrupted backup leaves no partial file', async () => {
  const stop = new AbortController();
  const { running } = setUp((process) => {
    process.writeStdout(sampleDump().slice(0, 100));
    stop.abort();
  });
  await expect(backupAction.run(running('x.sql', 'go', stop.signal))).rejects.toMatchObject({
    code: 'precondition.interrupted',
  });
  expect(readdirSync(folder)).toEqual([]);
});

test('backup and restore are unavailable without Patroni', () => {
  const target = clusterTarget('patroni');
  const { stackState } = setUp(dumping).running('x.sql');
  for (const action of [backupAction, restoreAction]) {
    expect(action.unavailable(target, stackState)).toBeNull();
    const withoutPatroni = { ...stackState, report: { ...stackState.report, patroni: null } };
    expect(action.unavailable(target, withoutPatroni)).toContain('no Patroni');
  }
});

test('replaces an existing file only if the user chooses to', async () => {
  const { running } = setUp(dumping);
  writeFileSync(join(folder, 'x.sql'), 'before');
  const preview = await backupAction.preview(running('x.sql'));
  expect(preview.choices.map(({ id }) => id)).toEqual(['leave', 'replace']);
  expect(preview.effects.join(' ')).toContain('x.sql');
  expect(await backupAction.run(running('x.sql', 'leave'))).toBe(cancelledMessage);
  await expect(backupAction.run(running('x.sql', 'go'))).rejects.toMatchObject({ code: 'precondition.file-exists' });
  expect(readFileSync(join(folder, 'x.sql'), 'utf8')).toBe('before');
});

const facts = {
  version: 150_018,
  databases: ['postgres', 'template1', 'paws', 'other'],
  roles: ['postgres', 'paws', 'replicator', 'rewinder'],
  ownRoles: ['postgres', 'replicator'],
  subscriptions: [{ name: 'feed', database: 'other' }],
  login: 'postgres',
  properties: [],
  memberships: [
    ['paws', 'Odd one'],
    ['paws', 'rewinder'],
  ],
  roleSettings: [['paws', 'work_mem']],
  logicalSlots: [],
  preparedTransactions: [],
  maxWalBytes: 2 ** 30,
  leftoverBytes: 0,
  availableExtensions: ['pg_cron'],
  cronDatabase: 'postgres',
};
/** Simulates a server with `free` kilobytes of disk space. Fails the test if it receives any SQL other than a SELECT. */
const server =
  (free: number, changes: object = {}) =>
  async (process: FakeProcess) => {
    const sql = await process.stdin;
    if (sql === '') process.writeStdout(`/dev/vda 9000000 1 ${free} 1% /data\n`);
    else {
      expect(sql).toMatch(/^select/);
      process.writeStdout(`${JSON.stringify({ ...facts, ...changes })}\n${/\\echo (.*)/.exec(sql)?.[1]}\n`);
    }
    process.exit(0);
  };

test('the restore preview lists what is replaced, added and left unchanged', async () => {
  writeFileSync(join(folder, 'x.sql'), sampleDump());
  const preview = await restoreAction.preview(setUp(server(8_000_000)).running('x.sql'));
  expect(preview).toMatchObject({ refused: null, choices: [{ id: 'go' }] });
  expect(preview.effects).toMatchSnapshot();
  expect(JSON.stringify(preview)).not.toMatch(/hush-hush|SCRAM|feed/);
});

test('the restore preview names the new and the existing roles that become superusers', async () => {
  writeFileSync(join(folder, 'x.sql'), sampleDump().replaceAll('NOSUPERUSER', 'SUPERUSER'));
  const { effects } = await restoreAction.preview(setUp(server(8_000_000)).running('x.sql'));
  expect(effects).toContainEqual(expect.stringMatching(/superusers: Odd one and paws\.$/));
});

test.each([
  ['without enough disk space', sampleDump(), 100_000],
  [
    'with pg_cron',
    sampleDump().replace('CREATE SCHEMA mine', 'CREATE EXTENSION IF NOT EXISTS pg_cron WITH SCHEMA public'),
    8_000_000,
  ],
])('%s, only an in-place restore is offered, and it is not the default choice', async (_, dump, free) => {
  writeFileSync(join(folder, 'x.sql'), dump);
  const { running } = setUp(server(free));
  const { choices } = await restoreAction.preview(running('x.sql'));
  expect(choices.map(({ id }) => id)).toEqual(['leave', 'in-place']);
  expect(await restoreAction.run(running('x.sql', 'leave'))).toBe(cancelledMessage);
});

test.each([
  [{ availableExtensions: [] }, /"pg_cron".*use an image/],
  [{ cronDatabase: null }, /shared_preload_libraries/],
  [{ cronDatabase: 'other' }, /; set cron.database_name to postgres/],
])('a server with %j refuses pg_cron before anything is dropped', async (changes, remedy) => {
  const extension = 'CREATE EXTENSION IF NOT EXISTS pg_cron WITH SCHEMA public';
  writeFileSync(join(folder, 'x.sql'), sampleDump().replace('CREATE SCHEMA mine', extension));
  const { running } = setUp(server(8_000_000, changes));
  expect((await restoreAction.preview(running('x.sql'))).refused).toMatch(remedy);
  await expect(restoreAction.run(running('x.sql', 'in-place'))).rejects.toMatchObject({
    code: 'precondition.cannot-restore',
  });
});

test('rejects a truncated or missing dump before sending anything to the server', async () => {
  writeFileSync(join(folder, 'x.sql'), sampleDump().slice(0, -60));
  const { run, running } = setUp(() => expect.fail('no command may be sent to the server'));
  expect((await restoreAction.preview(running('x.sql'))).refused).toContain('truncated');
  await expect(run(restoreAction, 'x.sql')).rejects.toMatchObject({ code: 'precondition.invalid-dump' });
  await expect(run(restoreAction, 'none.sql')).rejects.toMatchObject({
    code: 'precondition.unreadable-file',
    message: expect.stringContaining('none.sql'),
  });
  expect(existsSync(join(folder, 'none.sql'))).toBe(false);
});

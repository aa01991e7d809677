import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import { mkdtemp, readdir, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { gunzipSync } from 'node:zlib';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import type { StackState } from '../../../source/model/view.ts';
import { etcdSnapshotAction } from '../../../source/systems/etcd/actions/snapshot.ts';
import { withActionDependencies } from '../../helpers/action-dependencies.ts';
import { runCli } from '../../helpers/cli.ts';
import { execInService, sql } from '../../helpers/drill.ts';
import { cli, plainEnvironment } from '../../helpers/pty.ts';
import { containerOf, ensureStack, eventually, projectArgs, status, waitUntilHealthy } from '../../helpers/stack.ts';
import { expectWithinMs } from '../../helpers/time-limits.ts';

let folder: string;
let leader: string;
let others: readonly string[];

beforeAll(async () => {
  await ensureStack();
  folder = await mkdtemp(join(tmpdir(), 'paws-top-backup-'));
  const { patroni } = (await status()).report;
  leader = patroni?.leader ?? '';
  others = (patroni?.members ?? []).map(({ name }) => name).filter((name) => name !== leader);
  await cleanUp();
});

afterAll(async () => {
  await rm(folder, { recursive: true });
  await cleanUp();
});

/** Removes the test's objects, including leftovers of an interrupted run. */
async function cleanUp(): Promise<void> {
  const statements = [
    'drop schema if exists mine, strange cascade',
    'drop extension if exists hstore',
    'drop publication if exists mine',
    'select lo_unlink(oid) from pg_largeobject_metadata where oid = 4711',
    'drop role if exists \\"Odd one\\"',
  ];
  await sql(leader, statements.join('; '));
  await inDatabase(leader, 'drop table if exists wares');
}

/** Strips the parts of a dump that always differ: tokens, salts and the application's new rows. */
const comparable = (dump: string): string =>
  dump
    .replaceAll(/^\\(un)?restrict .*$/gm, '')
    .replaceAll(/ PASSWORD 'SCRAM[^']*'/g, '')
    .replaceAll(/^COPY public\.students [\s\S]*?^\\\.$/gm, '');

/** The shell command that runs a statement in the application's database, as the superuser. */
const psqlCommand = (statement: string): string =>
  `PGPASSWORD=$PATRONI_SUPERUSER_PASSWORD psql -XAtq -h 127.0.0.1 -U "$PATRONI_SUPERUSER_USERNAME" -d paws -c "${statement}"`;
const inDatabase = (member: string, statement: string): Promise<string> =>
  execInService(member, psqlCommand(statement));
const paws = (...args: readonly string[]) => runCli([...args, ...projectArgs]);
/** Counts the exclusive table locks. */
const locks = () =>
  inDatabase(leader, "select count(*) from pg_locks where mode = 'AccessExclusiveLock' and relation is not null");
const rows = 'select count(*), md5(string_agg(name, chr(44) order by id)) from wares';

test('dropped data is restored from a backup, and replication and passwords are unchanged', async () => {
  await inDatabase(
    leader,
    'create table wares as select id, chr(9) || chr(92) || id as name from generate_series(1, 5000) id',
  );
  await sql(leader, "create schema mine; create table mine.t as select 'ä' as x");
  // Objects outside any schema, in a database that the restore empties instead of dropping.
  await sql(leader, "create publication mine for table mine.t; select lo_from_bytea(4711, 'large')");
  await sql(leader, 'create extension hstore schema mine');
  await sql(leader, 'create role \\"Odd one\\" login');
  const before = await inDatabase(leader, rows);
  const path = join(folder, 'paws.sql.gz');
  expect(await paws('backup', path)).toMatchObject({
    code: 0,
    stdout: expect.stringMatching(new RegExp(`^paws\\.sql\\.gz: paws and postgres, .* from ${leader}\n$`)),
  });
  const again = await paws('backup', path);
  expect(again).toMatchObject({ code: 64, stderr: expect.stringMatching(/paws\.sql\.gz.*--yes/) });

  await inDatabase(leader, 'drop table wares');
  await sql(leader, 'drop schema mine cascade; create schema strange');
  await sql(leader, 'drop role \\"Odd one\\"');
  // Simulate a dump from a stack with other passwords. Restoring them would break replication and the application.
  const text = gunzipSync(readFileSync(path)).toString();
  const other = text.replaceAll(/PASSWORD 'SCRAM[^']*'/g, "PASSWORD 'another'");
  expect(other).not.toBe(text);
  writeFileSync(join(folder, 'other.sql'), other);

  const unconfirmed = await paws('restore', path);
  expect(unconfirmed).toMatchObject({ code: 64, stderr: expect.stringContaining('--yes') });
  const restored = await paws('restore', join(folder, 'other.sql'), '--yes');
  expect(restored).toMatchObject({ code: 0, stdout: expect.stringMatching(/^Roles.*: Odd one\.$/m) });
  expect(restored.stdout + restored.stderr).not.toContain('another');

  expect(await inDatabase(leader, rows)).toBe(before);
  expect(await sql(leader, 'select x from mine.t')).toBe('ä');
  expect(await sql(leader, "select convert_from(lo_get(4711), 'utf8')")).toBe('large');
  expect(await sql(leader, "select count(*) from pg_namespace where nspname = 'strange'")).toBe('0');
  for (const replica of others) {
    await eventually(async () => ((await inDatabase(replica, rows)) === before ? true : null), 30_000);
  }
  // The application can still log in from another container, and the replicas can still reconnect.
  const login = 'PGPASSWORD=$PAWS_APP_PASSWORD psql -XAtq -U paws -d paws -c "select current_user"';
  expect(await execInService(others[0] ?? '', `${login} -h ${leader}`)).toBe('paws');
  await sql(leader, 'select pg_terminate_backend(pid) from pg_stat_replication');
  await eventually(
    async () =>
      (await sql(leader, "select count(*) from pg_stat_replication where state = 'streaming'")) === '2' ? true : null,
    30_000,
  );
  const second = join(folder, 'second.sql');
  expect(await paws('backup', second)).toMatchObject({ code: 0 });
  expect(comparable(readFileSync(second, 'utf8'))).toBe(comparable(text));
  expect((await readdir(folder)).toSorted()).toEqual(['other.sql', 'paws.sql.gz', 'second.sql']);
  await waitUntilHealthy();
});

test('Ctrl+C during a backup leaves no file and no running pg_dump in the container', async () => {
  // The backup blocks on this lock, for up to the 10 s lock timeout that it passes to pg_dump.
  const hold = 'begin; lock table wares in access exclusive mode; select pg_sleep(120)';
  const holder = await (await containerOf(leader)).exec({ Cmd: ['sh', '-c', psqlCommand(hold)] });
  await holder.start({ Detach: true });
  onTestFinished(async () => {
    await sql(leader, "select pg_terminate_backend(pid) from pg_stat_activity where wait_event = 'PgSleep'");
  });
  await eventually(async () => ((await locks()) === '1' ? true : null), 30_000);
  const path = join(folder, 'interrupted.sql');
  const child = spawn(process.execPath, [cli, 'backup', path, ...projectArgs], {
    env: plainEnvironment(),
    stdio: 'ignore',
  });
  const exit = once(child, 'exit');
  const dumping = async (expected: boolean) =>
    ((await execInService(leader, 'pgrep pg_dump || true')) !== '') === expected || null;
  await eventually(() => dumping(true), 60_000);
  const interruptedAt = performance.now();
  child.kill('SIGINT');
  expect(await exit).toEqual([130, null]);
  expectWithinMs(performance.now() - interruptedAt, 1_000);
  expect((await readdir(folder)).filter((name) => name.startsWith('interrupted'))).toEqual([]);
  await eventually(() => dumping(false), 2_000);
});

test('etcdutl accepts a saved etcd snapshot', async () => {
  const path = join(folder, 'etcd.db');
  const message = await withActionDependencies(async (dependencies) => {
    const isHealthy = ({ report }: StackState) => report.etcd?.verdict === 'ok';
    const stackState = await dependencies.waitUntil(isHealthy, { timeoutMs: 20_000, what: 'etcd is ok' });
    const target = { name: 'etcd', system: 'etcd', member: null, container: null } as const;
    const given = { targets: [target], input: path, stackState, dependencies: dependencies };
    return etcdSnapshotAction.run({ ...given, choice: 'go', log: () => {}, signal: new AbortController().signal });
  });
  expect(message).toMatch(/^etcd\.db: .* checksum verified$/);
  const container = await containerOf('etcd1');
  const exec = await container.exec({ Cmd: ['sh', '-c', 'cat > /tmp/etcd.db'], AttachStdin: true, AttachStdout: true });
  const stream = await exec.start({ hijack: true, stdin: true });
  stream.resume().end(readFileSync(path));
  await new Promise((resolve) => stream.once('close', resolve));
  const status = await execInService('etcd1', 'etcdutl snapshot status /tmp/etcd.db -w json; rm /tmp/etcd.db');
  expect(JSON.parse(status)).toMatchObject({ totalKey: expect.any(Number), totalSize: expect.any(Number) });
});

/** Patroni's start order, on the data directories of real PostgreSQL servers. */
import { cpSync, mkdirSync, mkdtempSync, readFileSync, rmSync, truncateSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { execa } from 'execa';
import { afterAll, beforeAll, expect, test } from 'vitest';
import type { StoredMember } from '../../../source/systems/contract/actions/start-order.ts';
import { type PostgresServer, postgresBin, startPostgres } from '../../helpers/postgres-server.ts';
import { eventually } from '../../helpers/stack.ts';
import { describeStoppedMember, summarizeOrder, unordered } from '../../helpers/stored-member.ts';

const folder = mkdtempSync(join(tmpdir(), 'paws-top-start-order-'));
const servers: PostgresServer[] = [];
/** The segment that has the first primary's last writes, and where they end in it. */
const last = { segment: '', offset: 0 };

/** Keeps what the server has on disk. A copy of an idle server is what a crash would leave. */
function keep(name: string, server: PostgresServer): void {
  const filter = (path: string): boolean => !path.endsWith('/base');
  cpSync(join(server.folder, 'data'), join(folder, name, 'data'), { recursive: true, filter });
  writeFileSync(join(folder, name, 'data/patroni.dynamic.json'), '{"synchronous_mode": true}');
}

async function start(standbyOf?: PostgresServer): Promise<PostgresServer> {
  const server = await startPostgres({
    settings: ['autovacuum=off', 'wal_keep_size=64MB'],
    ...(standbyOf && { standbyOf }),
  });
  servers.push(server);
  return server;
}

const ask = async (server: PostgresServer, expression: string): Promise<string> =>
  String((await server.query(`select ${expression} as value`))[0]?.value);

async function write(primary: PostgresServer, ...standbys: PostgresServer[]): Promise<void> {
  await primary.query('create table if not exists kept (id int); insert into kept select generate_series(1, 1000)');
  const position = await ask(primary, 'pg_current_wal_flush_lsn()');
  for (const standby of standbys)
    await eventually(
      async () => (await ask(standby, `pg_last_wal_replay_lsn() >= '${position}'`)) === 'true' || null,
      30_000,
    );
}

beforeAll(async () => {
  const first = await start();
  const second = await start(first);
  const third = await start(first);
  await write(first, second, third);
  await third.control('stop');
  keep('stale', third);

  await first.query('select pg_switch_wal()');
  await write(first, second);
  keep('standby', second);
  await second.control('stop');

  await write(first);
  const [row] = await first.query('select * from pg_walfile_name_offset(pg_current_wal_flush_lsn())');
  Object.assign(last, { segment: `pg_wal/${row?.file_name}`, offset: row?.file_offset });
  keep('crashed', first);

  // Patroni demotes a primary by restarting it as a standby.
  await first.control('stop');
  keep('stopped', first);
  writeFileSync(join(first.folder, 'data/standby.signal'), '');
  await first.control('start');
  await first.control('stop');
  keep('demoted', first);

  // `promoted` lacks the first primary's last write, `successor` has it, and `twin` has the same timeline as both.
  for (const [name, server] of Object.entries({ promoted: second, successor: first, twin: third })) {
    await server.control('start');
    await server.control('promote');
    await write(server);
    keep(name, server);
    await server.control('stop');
  }
}, 180_000);

afterAll(async () => {
  await Promise.all(servers.map((server) => server.stop()));
  rmSync(folder, { recursive: true });
});

const direct = { env: { PATRONI_POSTGRESQL_DATA_DIR: '/data' } };
const listPatroni = (names: readonly string[], startup: Partial<StoredMember['startup']> = direct, more = {}) =>
  names.map((name, index) => describeStoppedMember(`patroni${index + 1}`, join(folder, name), startup, more));

const lostEtcd = describeStoppedMember('etcd1', join(folder, 'nothing'), {});
const keptEtcd: StoredMember = { ...lostEtcd, state: 'running', isStarted: false };
const stores = [
  ['lost', lostEtcd],
  ['kept', keptEtcd],
] as const;

/** Returns the end of the WAL according to PostgreSQL, which reports it as an error. */
async function dumpEnd(name: string): Promise<string | undefined> {
  const args = ['--quiet', join(folder, name, 'data', last.segment)];
  const { stderr } = await execa(join(postgresBin, 'pg_waldump'), args, { reject: false });
  return /invalid record length at (\w+\/\w+)/.exec(stderr)?.[1];
}

function copyWithDamage(name: string, path: string, damage: (file: string) => void): string {
  const copy = `${name}-${Math.random()}`;
  cpSync(join(folder, name), join(folder, copy), { recursive: true });
  damage(join(folder, copy, 'data', path));
  return copy;
}

const zeroAt = (offset: number) => (file: string) =>
  writeFileSync(file, readFileSync(file).fill(0, offset, offset + 200));

test.each(stores)('with its keys %s, Patroni starts from the member that has every write', async (_, etcd) => {
  const newestLast = [
    ['stale', 'demoted'],
    ['standby', 'demoted'],
    ['stale', 'standby'],
    ['standby', 'crashed'],
    ['demoted', 'stopped'],
    ['stopped', 'successor'],
    ['stale', 'promoted'],
    ['nothing', 'stale'],
  ];
  for (const names of newestLast)
    expect(await summarizeOrder([etcd, ...listPatroni(names)]), `${names}`).toEqual({
      ...unordered,
      stages: ['patroni2', 'patroni1'],
    });
});

test.each(stores)('with its keys %s, members with the same data or none start together', async (_, etcd) => {
  expect(await summarizeOrder([etcd, ...listPatroni(['standby', 'standby'])])).toEqual(unordered);
  expect(await summarizeOrder([etcd, ...listPatroni(['nothing', 'nothing'])])).toEqual(unordered);
});

test('a former primary with writes that its successor lacks needs a choice, unless Patroni remembers the failover', async () => {
  const members = listPatroni(['crashed', 'promoted', 'standby']);
  const asked = await summarizeOrder([lostEtcd, ...members]);
  expect(asked).toMatchObject({ stages: [], candidates: ['patroni1', 'patroni2', 'patroni3'] });
  expect(asked.refusal).toContain(`patroni1 was a primary, and has timeline 1 up to ${await dumpEnd('crashed')};`);
  expect(asked.refusal).toContain('patroni2 was a primary, and has timeline 2 up to');
  expect(asked.refusal).toContain(`patroni3 was a standby, and has timeline 1 up to ${await dumpEnd('standby')})`);

  expect(await summarizeOrder([lostEtcd, ...members], 'patroni1')).toEqual({
    ...unordered,
    stages: ['patroni1', 'patroni2 patroni3'],
    overwritten: ['patroni2'],
  });
  expect(await summarizeOrder([keptEtcd, ...members])).toEqual({
    ...unordered,
    stages: ['patroni2', 'patroni1 patroni3'],
    overwritten: ['patroni1'],
  });
});

test('beside a running primary, only a member with other writes is overwritten', async () => {
  const [primary, ...others] = listPatroni(['promoted', 'crashed', 'stale']);
  const running = { ...primary, state: 'running', isStarted: false } as StoredMember;
  expect(await summarizeOrder([keptEtcd, running, ...others])).toEqual({ ...unordered, overwritten: ['patroni2'] });
  expect((await summarizeOrder([keptEtcd, running, ...others], 'patroni2')).refusal).toContain('stop patroni1 first');

  const stuck = others.map((member): StoredMember => ({ ...member, state: 'running', isStarted: false }));
  expect(await summarizeOrder([keptEtcd, running, ...stuck], 'patroni1')).toMatchObject({
    refusal: '',
    overwritten: ['patroni2'],
  });
});

test.each(stores)('with its keys %s, damaged files and rival timelines need a choice', async (_, etcd) => {
  const { segment, offset } = last;
  const doubtful = [
    [copyWithDamage('crashed', segment, (file) => truncateSync(file, 8_000_000)), 'standby'],
    [copyWithDamage('crashed', segment, zeroAt(Math.floor(offset / 4))), 'standby'],
    [copyWithDamage('crashed', 'global/pg_control', zeroAt(20)), 'standby'],
    [copyWithDamage('crashed', 'global/pg_control', rmSync), 'standby'],
    [copyWithDamage('crashed', segment, zeroAt(offset - 5_000)), 'stale'],
    [copyWithDamage('stopped', segment, zeroAt(0)), 'demoted'],
    ['promoted', 'twin'],
  ];
  for (const names of doubtful) {
    const members = [etcd, ...listPatroni(names)];
    expect(await summarizeOrder(members), `${names}`).toMatchObject({
      stages: [],
      candidates: ['patroni1', 'patroni2'],
    });
    expect(await summarizeOrder(members, 'patroni2')).toEqual({
      ...unordered,
      stages: ['patroni2', 'patroni1'],
      overwritten: ['patroni1'],
    });
  }
});

test('an outdated member does not start without the newest one', async () => {
  const [stale, newest] = listPatroni(['stale', 'stopped']) as [StoredMember, StoredMember];
  const { refusal } = await summarizeOrder([lostEtcd, stale, { ...newest, isStarted: false }]);
  expect(refusal).toContain('is on patroni2, which this change does not start');
});

const scripted = { argv: ['/entrypoint.sh'], env: { PGDATA: '/var/lib/postgresql/data' } };

test('data that an entry script keeps outside PGDATA is found in the mounts', async () => {
  const members = listPatroni(['stale', 'demoted'], scripted, { mountPaths: ['/data'], run: null });
  expect((await summarizeOrder([lostEtcd, ...members])).stages).toEqual(['patroni2', 'patroni1']);
});

test('data that cannot be found needs a choice if the keys are lost, and a first start needs none', async () => {
  for (const name of ['hidden1', 'hidden2']) mkdirSync(join(folder, name, 'volume/some/where'), { recursive: true });
  const mounted = { mountPaths: ['/volume'], run: null };
  const members = listPatroni(['hidden1', 'hidden2'], scripted, mounted);
  expect(await summarizeOrder([lostEtcd, ...members])).toMatchObject({ candidates: ['patroni1', 'patroni2'] });
  expect(await summarizeOrder([keptEtcd, ...members])).toEqual(unordered);
  expect(await summarizeOrder([lostEtcd, ...listPatroni(['nothing', 'nothing'], scripted, mounted)])).toEqual(
    unordered,
  );
});

test.each([
  ['scope', 'scope: a', 'scope: b'],
  ['Citus group', 'scope: a\ncitus: { group: 0 }', 'scope: a\ncitus: { group: 1 }'],
])('clusters whose files differ in the %s each start from their own newest member', async (_, a, b) => {
  const members = listPatroni(['promoted', 'stale', 'crashed', 'nothing'], { argv: ['patroni', 'db.yml'] }).map(
    (member, index) => ({
      ...member,
      readSettings: async () => `${index < 2 ? a : b}\npostgresql: { data_dir: data }`,
    }),
  );
  expect((await summarizeOrder([lostEtcd, ...members])).stages).toEqual(['patroni1 patroni3', 'patroni2 patroni4']);
});

test('a member whose file names no cluster still waits for the others', async () => {
  const members = listPatroni(['stopped', 'nothing'], { ...direct, argv: ['patroni', '/db.yml'] }).map(
    (member, index) => ({
      ...member,
      readSettings: async () => (index === 0 ? 'scope: a' : null),
    }),
  );
  expect((await summarizeOrder([lostEtcd, ...members])).stages).toEqual(['patroni1', 'patroni2']);
});

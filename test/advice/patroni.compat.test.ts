import { execa } from 'execa';
import { beforeAll, expect } from 'vitest';
import { etcdService, foreignStackForFile, patroniFile } from '../helpers/foreign-stack.ts';
import { runAdvisedAction, testRiskyFix, waitForRepair } from './follow.ts';

const project = 'advice-patroni';
const service = (name: string): string => `
  ${name}:
    image: paws-top/patroni
    init: true
    entrypoint: [patroni, /db.yml]
    environment: { PATRONICTL_CONFIG_FILE: /db.yml }
    volumes: ["./${name}.yml:/db.yml:ro"]`;
const config = (name: string): string => `${patroniFile({ name, restapi: ', listen: "0.0.0.0:8008"' })}
  pg_hba: [local all all trust, host all all all md5, host replication all all md5]
tags: { nosync: true }`;

const { compose, waitForReport } = foreignStackForFile(project, {
  'compose.yaml': `services:${etcdService}${service('pg1')}${service('pg2')}`,
  'pg1.yml': config('pg1'),
  'pg2.yml': config('pg2'),
});

let leader = '';
let replica = '';

const runSql = (member: string, sql: string) => compose('exec', '-T', member, 'psql', '-h', '/tmp', '-Atc', sql);
const runAndConfirm = (member: string, command: string) =>
  compose('exec', '-T', member, 'sh', '-c', `yes | ${command}`);
const configure = (options: string) => runAndConfirm(leader, `patronictl edit-config ${options}`);
const listSlots = () => runSql(leader, 'select slot_name from pg_replication_slots where restart_lsn is not null');
const readOrders = (member: string) => runSql(member, 'select id from orders order by id');

async function writeWalSegments(count: number): Promise<void> {
  await runSql(leader, 'insert into orders default values; select pg_switch_wal(); checkpoint;'.repeat(count));
}

beforeAll(async () => {
  const { patroni } = await waitForReport(
    (report) => report.patroni?.members.some(({ state }) => state === 'streaming') === true,
    120_000,
  );
  leader = patroni?.leader ?? '';
  replica = leader === 'pg1' ? 'pg2' : 'pg1';
  await runSql(leader, 'create table orders (id serial); insert into orders default values');
});

testRiskyFix('patroni.dropSlot', "the unused slot goes, and the replica's stays", async (waitForFix) => {
  await configure('--set slots.reports.type=physical');
  await expect.poll(listSlots).toContain('reports');
  await writeWalSegments(6);

  const { commands } = await waitForFix('doctor', '--project', project);
  for (const command of commands) await runAndConfirm(leader, command);

  await expect.poll(listSlots).toBe(`${replica}\n`);
  await waitForRepair('--project', project);
  expect(await readOrders(replica)).toBe(await readOrders(leader));
});

testRiskyFix('patroni.reinitialise', 'a replica that lacks WAL gets every row', async (waitForFix) => {
  await configure('--set postgresql.use_slots=false --pg wal_keep_size=16MB');
  await compose('stop', replica);
  await expect.poll(listSlots).toBe('');
  await writeWalSegments(4);
  const orders = await readOrders(leader);
  await compose('start', replica);

  await runAdvisedAction(await waitForFix('status', '--project', project), project, replica);

  await waitForRepair('--project', project);
  expect(await readOrders(replica)).toBe(orders);
});

testRiskyFix('patroni.failOver', 'a replica that was never synchronous takes over', async (waitForFix) => {
  await configure('--set synchronous_mode=true');
  const readSyncKey = () => compose('exec', '-T', 'etcd', 'etcdctl', 'get', '/service/demo/sync');
  await expect.poll(readSyncKey).toContain(leader);
  const orders = await readOrders(leader);
  await compose('stop', leader);

  const { text } = await waitForFix('status', '--project', project);
  await runAndConfirm(replica, /patronictl [^.]*/.exec(text)?.[0] ?? 'false');

  await expect.poll(() => runSql(replica, 'select pg_is_in_recovery()')).toBe('f\n');
  expect(await readOrders(replica)).toBe(orders);
  await runSql(replica, 'insert into orders default values');
});

testRiskyFix('patroni.promoteSurvivor', 'the only member with data leads, and is copied', async (waitForFix) => {
  // The previous test has swapped the roles.
  [leader, replica] = [replica, leader];
  const orders = await readOrders(leader);
  await compose('start', replica);
  await expect.poll(() => readOrders(replica), { timeout: 90_000 }).toBe(orders);
  await compose('up', '--detach', '--force-recreate', leader);

  const { commands } = await waitForFix('status', '--project', project);
  expect(commands).toHaveLength(1);
  await execa('sh', ['-c', commands.join('\n')]);

  await expect.poll(() => readOrders(leader), { timeout: 90_000 }).toBe(orders);
  await runSql(replica, 'insert into orders default values');
});

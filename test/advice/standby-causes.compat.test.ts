import { execa } from 'execa';
import { expect, test } from 'vitest';
import { foreignStackForFile } from '../helpers/foreign-stack.ts';
import { waitForCause } from './first-lines.ts';
import { testRiskyFix, waitForRepair } from './follow.ts';

const project = 'paws-test-standby-causes';

const toService = (initialise: string) => `
    image: paws-top/patroni
    labels: { paws-top.system: postgres }
    dns: [127.0.0.1] # a name that the engine lacks is not asked for outside
    stop_signal: SIGINT
    environment: { PGDATA: /tmp/data, PGHOST: 127.0.0.1, PGUSER: postgres }
    entrypoint: [sh, -c, '[ -e /tmp/data/PG_VERSION ] || { ${initialise}; }; exec postgres -h 0.0.0.0 -k /tmp -F']`;
const stack = foreignStackForFile(project, {
  'compose.yaml': `
services:
  db: ${toService('initdb --no-sync -U postgres; echo host all,replication all all trust >> /tmp/data/pg_hba.conf')}
  replica: ${toService('until pg_basebackup --no-sync -h db -D /tmp/data -R -c fast; do sleep 1; done')}
`,
});

const query = async (member: string, sql: string): Promise<string> =>
  (await stack.compose('exec', '-T', member, 'psql', '-Atc', sql)).trim();

async function expectReplication(table: string): Promise<void> {
  await waitForRepair('--project', project);
  await query('db', `create table ${table} as select 7`);
  await expect.poll(() => query('replica', `table ${table}`)).toBe('7');
}

testRiskyFix('postgres.resumeReplay', 'a standby that was paused on request catches up', async (waitForFix) => {
  await expectReplication('at_start');
  await query('replica', 'select pg_wal_replay_pause()');
  await query('db', 'create table while_paused as select 7');

  const { commands } = await waitForFix('status', '--project', project);
  for (const command of commands) await query('replica', command);
  await expectReplication('after_pause');
  expect(await query('replica', 'table while_paused')).toBe('7');
});

test('status names every setting that is lower than on the primary, and raising them repairs the standby', async () => {
  await query('db', 'alter system set max_connections = 200');
  await query('db', 'alter system set max_wal_senders = 12');
  await stack.compose('restart', 'db');

  const { text, mend } = await waitForCause(project, 'postgres.setting-too-low');
  expect(text).toMatch(/max_connections\D+100\D+200.*max_wal_senders\D+10\D+12/);
  expect(mend).not.toContain('resume');
  for (const [command] of mend.matchAll(/ALTER SYSTEM SET \w+ = \d+/g)) await query('replica', command);
  await stack.compose('restart', 'replica');
  await expectReplication('after_raise');
});

test('a standby at its recovery target is not told to resume, which would promote it', async () => {
  await query('replica', "alter system set recovery_target_name = 'here'");
  await stack.compose('restart', 'replica');
  await query('db', "select pg_create_restore_point('here'), pg_switch_wal()");

  const { mend } = await waitForCause(project, 'postgres.replay-paused');
  expect(mend).toContain('recovery_target');
  expect(mend).not.toContain('resume');
  await query('replica', 'alter system reset recovery_target_name');
  await stack.compose('restart', 'replica');
  await expectReplication('after_target');
});

test('status says that the primary has lost the name that its standby uses, and the printed command restores it', async () => {
  const target = [`${project}_default`, `${project}-db-1`];
  await execa('docker', ['network', 'disconnect', ...target]);
  await execa('docker', ['network', 'connect', ...target]);
  await query('db', 'select pg_terminate_backend(pid) from pg_stat_replication');

  const { mend } = await waitForCause(project, 'postgres.network-lost');
  await execa('sh', ['-c', mend.split('\n').at(-1) ?? '']);
  await expectReplication('after_reconnect');
});

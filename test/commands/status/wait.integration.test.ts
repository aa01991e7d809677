import { expect, test } from 'vitest';
import { runCli } from '../../helpers/cli.ts';
import { etcdService, foreignStackForFile, patroniFile } from '../../helpers/foreign-stack.ts';
import { project as stackProject } from '../../helpers/stack.ts';

const project = `${stackProject}-wait`;
const names = ['db1', 'db2'];
const fileOf = (name: string) =>
  patroniFile({ name, restapi: ', listen: "0.0.0.0:8008"' })
    .replace('loop_wait: 1', 'loop_wait: 1, synchronous_mode: true')
    .replace('pg_hba: [', 'pg_hba: [ host replication all all md5,');
const serviceOf = (name: string) => `
  ${name}: { image: paws-top/patroni, command: patroni /patroni.yml, volumes: ["./${name}.yml:/patroni.yml:ro"] }`;
const stack = foreignStackForFile(project, {
  'compose.yaml': `services:${etcdService}${names.map(serviceOf).join('')}`,
  ...Object.fromEntries(names.map((name) => [`${name}.yml`, fileOf(name)])),
});

const psql = async (member: string, query: string) =>
  (await stack.compose('exec', '-T', member, 'psql', '-h', '/tmp', '-Atc', query)).trim();
const waitForOk = (seconds: number) =>
  runCli(['status', '--wait', '--timeout', String(seconds), '--heartbeat', '--json', '--project', project]);

test('status --wait and the doctor are not ok while writes hang, and status becomes ok when they are acknowledged again', async () => {
  const { patroni } = await stack.waitForReport(
    ({ verdict, patroni }) =>
      verdict.level === 'ok' && patroni?.members.some(({ role }) => role === 'sync_standby') === true,
    120_000,
  );
  const leader = patroni?.leader ?? '';
  const standby = names.find((name) => name !== leader) ?? '';
  const receiver = await psql(standby, 'select pid from pg_stat_wal_receiver');
  const signal = (name: string) => stack.compose('exec', '-T', standby, 'sh', '-c', `kill -${name} ${receiver}`);
  const hanging = "from pg_stat_activity where wait_event = 'SyncRep'";
  const countHanging = async () => Number(await psql(leader, `select count(*) ${hanging}`));

  await signal('STOP');
  expect([1, 2]).toContain((await waitForOk(7)).code);
  expect(await countHanging()).toBe(1);

  async function endHangingWrites() {
    await psql(leader, `select pg_terminate_backend(pid) ${hanging}`);
    await expect.poll(countHanging, { timeout: 30_000, interval: 700 }).toBe(0);
  }
  await endHangingWrites();
  expect((await runCli(['doctor', '--heartbeat', '--project', project])).code).not.toBe(0);
  await expect.poll(countHanging, { timeout: 30_000, interval: 700 }).toBe(1);

  await endHangingWrites();
  const recovering = waitForOk(50);
  await expect.poll(countHanging, { timeout: 30_000, interval: 700 }).toBe(1);
  await signal('CONT');
  expect((await recovering).code).toBe(0);
}, 240_000);

test('without an engine, status --wait exits with the code that its help lists', async () => {
  const env = { DOCKER_HOST: 'unix:///nonexistent/docker.sock' };
  const [{ code }, { stdout }] = await Promise.all([
    runCli(['status', '--wait', '--timeout', '1'], { env }),
    runCli(['help', 'status']),
  ]);
  expect(code).toBe(3);
  expect(stdout.replaceAll(/\s+/g, ' ')).toMatch(/3 [^\d]*no engine/);
  expect(stdout).not.toContain('69');
});

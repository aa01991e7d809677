/** `up` carries out the user's choice where the included stack's start scripts wait for one. */
import { execa } from 'execa';
import { beforeEach, expect, test } from 'vitest';
import { withActions } from '../helpers/action-driver.ts';
import { runCli } from '../helpers/cli.ts';
import { ensureStack, eventually, okReport, project, projectArgs } from '../helpers/stack.ts';
import { membersOf } from './plain-compose.ts';

const timeout = 600_000;
const withinMs = 90_000;
const nodes = membersOf('redis');
const sentinels = membersOf('sentinel');

const nameOf = (service: string): string => `${project}-${service}-1`;
const docker = (command: string, ...services: readonly string[]) =>
  execa('docker', [...command.split(' '), ...services.map(nameOf)]);
const up = (...flags: readonly string[]) =>
  runCli(['up', 'full', '--yes', ...flags, ...projectArgs], { timeoutMs: 300_000 });
const shell = async (service: string, script: string): Promise<string> =>
  (await execa('docker', ['exec', nameOf(service), 'sh', '-c', script])).stdout;
const send = (node: string, line: string) => shell(node, `REDISCLI_AUTH=$REDIS_PASSWORD redis-cli ${line}`);

async function expectOnAll(value: string): Promise<void> {
  for (const node of nodes) await eventually(async () => expect(await send(node, 'get choice')).toBe(value), withinMs);
}

async function expectUp(...flags: readonly string[]): Promise<void> {
  const { code, stderr } = await up(...flags);
  expect(code, stderr).toBe(0);
}

let master = '';
beforeEach(async () => {
  await ensureStack();
  master = (await okReport()).redis?.master ?? '';
  expect(await send(master, 'set choice old')).toBe('OK');
  await expectOnAll('old');
}, timeout);

/** Lets redis1 lead alone with an empty volume, and accept a write. redis2 then refuses to copy it. */
async function diverge(...alsoEmptied: readonly string[]): Promise<void> {
  await docker('kill', ...sentinels, ...nodes);
  const { stdout: image } = await docker('inspect --format {{.Image}}', 'redis1');
  for (const service of ['redis1', ...alsoEmptied]) {
    const helper = ['run', '--rm', '--network', 'none', '--volumes-from', nameOf(service), image];
    await execa('docker', [...helper, 'sh', '-c', 'rm -r /data/*']);
  }
  await docker('start', 'redis1');
  await eventually(async () => expect(await send('redis1', 'set choice alone')).toBe('OK'), withinMs);
  await docker('start', 'redis2');
  await eventually(() => shell('redis2', 'cat /data/diverged'), withinMs);
}

test('--leader keeps the data of a node that has refused its master', { timeout }, async () => {
  await diverge();
  expect(await up()).toMatchObject({ code: 1, stderr: expect.stringContaining('--leader NAME') });
  const { stderr } = await up('--leader', 'redis2');
  const [, fix = 'false'] = /run (docker stop [\w -]+),/.exec(stderr) ?? [];
  await execa('sh', ['-c', fix]);
  await expectUp('--leader', 'redis2');
  await expectOnAll('old');
});

test('up offers --leader, and makes such a node copy the master, also if every container runs', {
  timeout,
}, async () => {
  await diverge(...sentinels);
  await docker('start', 'redis3', ...sentinels);
  await eventually(() => shell('redis3', 'cat /data/diverged'), withinMs);
  expect(await up()).toMatchObject({ code: 1, stderr: expect.stringContaining('--leader NAME') });
  await expectUp('--leader', 'redis1');
  await expectOnAll('alone');
});

test('a replica takes over from its stopped master if the loss is accepted', { timeout }, async () => {
  const [replica = '', other = ''] = nodes.filter((node) => node !== master);
  await docker('kill', replica, other, master);
  const choice = 'go+allow-data-loss';
  const { progress } = await withActions(({ act }) => act('container.start', { on: replica, choice }));
  expect(progress.stage, JSON.stringify(progress)).toBe('done');
  expect(await send(replica, 'set choice new')).toBe('OK');
  await expectUp();
  await expectOnAll('new');
});

test("PostgreSQL's data outlives the way back from one etcd member", { timeout }, async () => {
  const sql = (member: string, text: string) =>
    shell(member, `PGPASSWORD=$PATRONI_SUPERUSER_PASSWORD psql --no-psqlrc -Atc '${text}'`);
  const leader = (await okReport()).patroni?.leader ?? '';
  await sql(leader, 'create table outlives as select 1');
  await docker('kill', ...membersOf('etcd'), ...membersOf('patroni'));
  async function removeWithVolumes(...services: readonly string[]): Promise<void> {
    await docker('rm --force', ...services);
    await execa('docker', ['volume', 'rm', ...services.map((service) => `${project}_${service}`)]);
  }

  await removeWithVolumes('etcd1', 'etcd2');
  expect(await up()).toMatchObject({ code: 1, stderr: expect.stringContaining('help troubleshooting') });
  await removeWithVolumes('etcd3');
  await expectUp();
  expect(await sql(leader, 'table outlives')).toBe('1');
  await sql((await okReport()).patroni?.leader ?? '', 'drop table outlives');
});

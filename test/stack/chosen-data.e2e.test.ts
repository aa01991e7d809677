/** `up` carries out the user's choice where the included stack's start scripts wait for one. */
import { execa } from 'execa';
import { beforeEach, expect, test } from 'vitest';
import { withActions } from '../helpers/action-driver.ts';
import { runCli } from '../helpers/cli.ts';
import { ensureStack, eventually, okReport, project, projectArgs, status } from '../helpers/stack.ts';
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

const waitUntilUndecided = (node: string) =>
  eventually(
    async () => expect(await send(node, 'config get cluster-announce-hostname')).toContain('undecided'),
    withinMs,
  );

/** Runs a script on the volume of a stopped member. */
async function changeVolume(service: string, script: string): Promise<void> {
  const { stdout: image } = await docker('inspect --format {{.Image}}', service);
  await execa('docker', [
    'run',
    '--rm',
    '--network',
    'none',
    '--volumes-from',
    nameOf(service),
    image,
    'bash',
    '-c',
    script,
  ]);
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
  for (const service of ['redis1', ...alsoEmptied]) await changeVolume(service, 'rm -r /data/*');
  await docker('start', 'redis1');
  await eventually(async () => expect(await send('redis1', 'set choice alone')).toBe('OK'), withinMs);
  await docker('start', 'redis2');
  await waitUntilUndecided('redis2');
}

test('--leader keeps the data of a node that has refused its master', { timeout }, async () => {
  await diverge();
  expect(await up()).toMatchObject({ code: 1, stderr: expect.stringContaining('--leader NAME') });
  await expectUp('--leader', 'redis2');
  await expectOnAll('old');
});

test('up offers --leader, and makes such a node copy the master, also if every container runs', {
  timeout,
}, async () => {
  await diverge(...sentinels);
  await docker('start', 'redis3', ...sentinels);
  await waitUntilUndecided('redis3');
  expect(await up()).toMatchObject({ code: 1, stderr: expect.stringContaining('--leader NAME') });
  await expectUp('--leader', 'redis1');
  await expectOnAll('alone');
});

/** Writes 100 keys, kills all of Redis, and runs a script in which `$file` is the master's append-only file. */
async function damageMaster(script: string): Promise<void> {
  await shell(master, `seq 100 | sed 's/.*/set choice:& &/' | REDISCLI_AUTH=$REDIS_PASSWORD redis-cli`);
  await send(master, 'set choice new');
  await expectOnAll('new');
  await docker('kill', ...sentinels, ...nodes);
  const variables = `file=$(echo /data/appendonlydir/*.incr.aof); middle=$(grep -abo 'choice:50' $file | tail -n 1 | cut -d : -f 1)`;
  await changeVolume(master, `${variables}; ${script}`);
}

test('up asks nothing, and loses nothing, if the file of the master has lost its end', { timeout }, async () => {
  await damageMaster('truncate -s $middle $file');
  await expectUp();
  await expectOnAll('new');
});

test('up and status offer --leader if the file of the master is damaged', { timeout }, async () => {
  await damageMaster('dd if=/dev/zero of=$file bs=1 seek=$middle count=200 conv=notrunc');
  const question = new RegExp(`${master} cannot load its damaged files.*--leader NAME`, 's');
  // The first run starts the nodes, and the second finds them waiting.
  for (const flags of [[], [], ['--leader', master]])
    expect(await up(...flags)).toMatchObject({ code: 1, stderr: expect.stringMatching(question) });

  const { reasons } = (await status()).report.verdict;
  const finding = JSON.stringify(reasons.find(({ code }) => code === 'redis.choice-needed'));
  const [, command = '', chosen = ''] = /`paws-top ([^`]*) NAME` .*\((\w+) or \w+\)/.exec(finding) ?? [];
  expect(chosen, JSON.stringify(reasons)).not.toBe('');
  const { code, stderr } = await runCli([...command.split(' '), chosen, '--yes'], { timeoutMs: 300_000 });
  expect(code, stderr).toBe(0);
  await expectOnAll('new');
});

test('a replica that starts without its master waits for it', { timeout }, async () => {
  const [replica = '', other = ''] = nodes.filter((node) => node !== master);
  await docker('kill', replica, other);
  expect(await send(master, 'set choice new')).toBe('OK');
  await docker('kill', master);
  const { progress } = await withActions(({ act }) => act('container.start', { on: replica }));
  expect(progress.stage, JSON.stringify(progress)).toBe('done');
  expect(await send(replica, 'role')).toMatch(/^slave/);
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

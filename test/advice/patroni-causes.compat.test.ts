// @module-tag serial
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { foreignStackForFile, patroniFile } from '../helpers/foreign-stack.ts';
import { waitForCause } from './first-lines.ts';
import { testRiskyFix } from './follow.ts';

const project = 'paws-test-patroni-causes';
const members = ['pg1', 'pg2'];

const toService = (name: string) => `
  ${name}:
    image: paws-top/patroni
    init: true
    entrypoint: [patroni, /patroni.yml]
    environment: { PATRONICTL_CONFIG_FILE: /patroni.yml }
    volumes: ["./${name}.yml:/patroni.yml:ro"]`;
const toConfig = (name: string) =>
  patroniFile({ name, restapi: ', listen: "0.0.0.0:8008"' })
    .replace('etcd3:', 'etcd:')
    .replace('host all all all md5', '$&, host replication all all md5');

// The tests run in order: the cluster starts on the v2 API, moves to v3, and then loses its data.
const stack = foreignStackForFile(project, {
  'compose.yaml': `
services:
  etcd:
    image: paws-top/etcd
    volumes: ["etcd:/var/lib/etcd"]
    command: etcd --enable-v2 --data-dir /var/lib/etcd/data --listen-client-urls http://0.0.0.0:2379 --advertise-client-urls http://etcd:2379
${members.map(toService).join('')}
volumes: { etcd: {} }
`,
  'pg1.yml': toConfig('pg1'),
  'pg2.yml': toConfig('pg2'),
});

async function edit(file: string, from: string, to: string): Promise<void> {
  const path = join(await stack.folder(), file);
  writeFileSync(path, readFileSync(path, 'utf8').replace(from, to));
}

async function waitForLeader(): Promise<string> {
  const { patroni } = await stack.waitForReport(({ verdict }) => verdict.level === 'ok', 120_000);
  return patroni?.leader ?? '';
}

const query = async (member: string, sql: string): Promise<string> =>
  (await stack.compose('exec', '-T', member, 'psql', '-h', '/tmp', '-U', 'postgres', '-Atc', sql)).trim();

async function restartWithoutV2(leader: string): Promise<void> {
  await stack.compose('stop', ...members.filter((name) => name !== leader));
  await stack.compose('stop', leader);
  await edit('compose.yaml', ' --enable-v2', '');
  await stack.compose('up', '--detach');
}

test('status says that etcd has its v2 API off, and the option that it names brings the cluster back', async () => {
  const leader = await waitForLeader();
  await query(leader, 'create table orders as select 7 as id');
  await restartWithoutV2(leader);

  const { level, mend } = await waitForCause(project, 'patroni.etcd-v2-off');
  expect(level).toBe('down');
  await edit('compose.yaml', 'command: etcd', `command: etcd ${/--[\w-]+/.exec(mend)?.[0]}`);
  await stack.compose('up', '--detach');
  expect(await query(await waitForLeader(), 'table orders')).toBe('7');
}, 300_000);

testRiskyFix('patroni.moveToEtcd3', 'the cluster returns with its data', async (waitForFix) => {
  const leader = await waitForLeader();
  await restartWithoutV2(leader);
  await waitForFix('status', '--project', project);

  await stack.compose('stop', '--timeout', '1', ...members);
  for (const name of members) await edit(`${name}.yml`, '\netcd:', '\netcd3:');
  await stack.compose('start', leader);
  await stack.waitForReport(({ patroni }) => patroni?.leader === leader);
  await stack.compose('start');
  expect(await query(await waitForLeader(), 'table orders')).toBe('7');
});

testRiskyFix('patroni.forgetCluster', 'it waits until every member is empty, and starts afresh', async (waitForFix) => {
  await stack.compose('stop', ...members);
  await stack.compose('up', '--detach', '--force-recreate', 'pg1');
  const { mend } = await waitForCause(project, 'patroni.data-missing');
  expect(mend).toContain('pg2');
  expect(mend).not.toContain('patronictl remove');

  await stack.compose('up', '--detach', '--force-recreate', 'pg2');
  const { commands } = await waitForFix('status', '--project', project);
  await waitForCause(project, 'patroni.data-missing');
  const answers = String.raw`printf 'demo\nYes I am aware\n'`;
  await stack.compose('exec', '-T', 'pg1', 'sh', '-c', `${answers} | ${commands[0]}`);
  expect(await query(await waitForLeader(), 'create table orders ()')).toBe('CREATE TABLE');
});

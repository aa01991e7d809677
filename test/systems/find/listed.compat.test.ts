import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeAll, expect, test } from 'vitest';
import { runCli } from '../../helpers/cli.ts';
import { etcdService, foreignStackForFile, patroniServerSection } from '../../helpers/foreign-stack.ts';
import { docker } from '../../helpers/stack.ts';

// Members known only by address: paws-top is given no container engine and cannot find one.

const project = 'foreign-listed';
const database = (name: string) =>
  `${name}: { <<: *pg, environment: { PATRONI_NAME: ${name}, PATRONI_RESTAPI_CONNECT_ADDRESS: "${name}:8008", PATRONI_POSTGRESQL_CONNECT_ADDRESS: "${name}:5432" } }`;
const stack = foreignStackForFile(project, {
  'compose.yaml': `
x-pg: &pg
  image: paws-top/patroni
  command: [patroni, /patroni.yml]
  volumes: ["./patroni.yml:/patroni.yml:ro"]
services:${etcdService}
  ${database('pg1')}
  ${database('pg2')}
  cache: { image: paws-top/redis, command: redis-server --requirepass hidden3 }
`,
  'patroni.yml': `
scope: metal
restapi: { listen: "0.0.0.0:8008" }
etcd3: { hosts: "etcd:2379" }
bootstrap: { dcs: { loop_wait: 1, ttl: 20 }, initdb: [ { encoding: UTF8 }, no-sync ], pg_hba: [ host all all all md5, host replication all all md5 ] }
${patroniServerSection()}
`,
});

async function addressOf(service: string): Promise<string> {
  const { NetworkSettings } = await docker.getContainer(`${project}-${service}-1`).inspect();
  return Object.values(NetworkSettings.Networks)[0]?.IPAddress ?? '';
}

const env = { DOCKER_HOST: 'unix:///nowhere/docker.sock', BOSS: 'hidden1', CACHE: 'hidden3' };
const fileIn = async () => join(await stack.folder(), 'members.yaml');
const run = async (...args: string[]) => runCli([...args, '--config', await fileIn()], { env });

beforeAll(async () => {
  const [etcd, pg1, pg2, cache] = await Promise.all(['etcd', 'pg1', 'pg2', 'cache'].map(addressOf));
  await stack.waitForReport(({ verdict, patroni }) => verdict.level === 'ok' && patroni?.canLose === 1, 100_000);
  writeFileSync(
    await fileIn(),
    `stack: metal
etcd: ["${etcd}:2379"]
patroni:
  members: { pg1: "${pg1}:8008", pg2: ${pg2} }
  postgres: { user: boss, password: $BOSS }
redis: { members: ["${cache}"], password: "\${CACHE}" }
`,
  );
});

test('a drill that needs a container engine fails with an explanation', async () => {
  const { stdout, code } = await run('drill', 'patroni-leader-kill', '--yes-remote', '--json');
  expect(code).toBe(2);
  expect(JSON.parse(stdout)).toMatchObject({ verdict: 'not-run', codes: ['precondition.engine-required'] });
});

test('monitors the members listed in a config file and measures a switchover', async () => {
  const { stdout, code } = await run('status', '--wait', '--json');
  const report = JSON.parse(stdout);
  expect([code, report.stack, report.verdict]).toEqual([0, 'metal', { level: 'ok', reasons: [] }]);
  expect(report.containers).toEqual([]);
  expect(report.patroni).toMatchObject({ scope: 'metal', canLose: 1, writable: true });
  expect(report.patroni.members.map(({ name }: { name: string }) => name)).toEqual(['pg1', 'pg2']);
  expect(stdout).not.toContain('hidden');

  const moved = await run('drill', 'patroni-switchover', '--yes-remote', '--json');
  const drill = JSON.parse(moved.stdout);
  expect([moved.code, drill.why, drill.verdict]).toEqual([0, expect.any(String), 'passed']);
  expect(drill.systems[0]).toMatchObject({ leaderBefore: report.patroni.leader, writes: { lost: 0 } });
});

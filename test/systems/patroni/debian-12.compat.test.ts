import { join } from 'node:path';
import { beforeAll, expect, test } from 'vitest';
import type { DrillReport } from '../../../source/model/drills/report.ts';
import type { Report } from '../../../source/model/report.ts';
import { runCli } from '../../helpers/cli.ts';
import { etcdService, foreignStackForFile, patroniServerSection } from '../../helpers/foreign-stack.ts';
import { buildAlternativeImage } from '../../helpers/other-image.ts';
import { expectWithinMs } from '../../helpers/time-limits.ts';

// Patroni 3.0.2 reports neither its name nor its streaming state. The results must match those for the newest version.
// test/systems/versions covers its actions by address. This covers discovery and a fault in containers.

const project = 'debian-12';
const image = 'paws-test/patroni:debian-12';

const member = (name: string) => `
  ${name}:
    image: ${image}
    volumes: ["./patroni.yml:/patroni.yml:ro"]
    environment:
      PATRONI_NAME: of-${name}
      PATRONI_RESTAPI_CONNECT_ADDRESS: ${name}:8008
      PATRONI_POSTGRESQL_CONNECT_ADDRESS: ${name}:5432
    command: [patroni, /patroni.yml]`;
const composeFile = `
services:${etcdService}
${member('db1')}${member('db2')}
`;
// A killed leader may have WAL that its replica never received, and cannot rejoin without pg_rewind.
// Only synchronous replication guarantees that this WAL holds no acknowledged write.
const patroniFile = `
scope: demo
restapi: { listen: "0.0.0.0:8008" }
etcd3: { hosts: "etcd:2379" }
bootstrap:
  dcs: { loop_wait: 1, ttl: 12, retry_timeout: 5, synchronous_mode: true, postgresql: { use_pg_rewind: true } }
  initdb: [ { encoding: UTF8 }, no-sync ]
  pg_hba: [ host all all all md5, host replication all all md5 ]
${patroniServerSection()}
`;

beforeAll(async () => {
  await buildAlternativeImage(image, join(import.meta.dirname, 'debian-12.Dockerfile'));
});
const stack = foreignStackForFile(project, { 'compose.yaml': composeFile, 'patroni.yml': patroniFile });

const isRedundant = ({ verdict, patroni }: Report) =>
  verdict.level === 'ok' && patroni?.members.length === 2 && patroni.canLose === 1;
const healthy = async () => (await stack.waitForReport(isRedundant, 100_000)).patroni ?? expect.unreachable();

test('the cluster is healthy, its replica streams, and it tolerates one failure', async () => {
  const { leader, members } = await healthy();
  expect(members.map(({ name, role, state }) => [name, role, state])).toEqual(
    ['db1', 'db2'].map((name) => (name === leader ? [name, 'leader', 'running'] : [name, 'sync_standby', 'streaming'])),
  );
});

test('the leader is killed and replaced, with no write lost', async () => {
  const { leader } = await healthy();
  const { stdout, stderr } = await runCli(['drill', 'patroni-leader-kill', '--yes', '--json', '--project', project], {
    timeoutMs: 110_000,
  });
  if (stdout === '') throw new Error(stderr);
  const { verdict, why, systems } = JSON.parse(stdout) as DrillReport;
  expect({ verdict, why }).toMatchObject({ verdict: 'passed' });
  expect(systems[0]?.writes).toMatchObject({ lost: 0 });
  expectWithinMs(systems[0]?.outageMs ?? Number.POSITIVE_INFINITY, 40_000);
  expect((await healthy()).leader).not.toBe(leader);
});

// @module-tag heavy
// @module-tag slow
// Patroni on Raft, ZooKeeper and Consul. The stacks run side by side, because they mostly wait for leases to expire.
import { join } from 'node:path';
import { afterAll, beforeAll, describe, test } from 'vitest';
import type { DrillReport } from '../../../../source/model/drills/report.ts';
import type { Report } from '../../../../source/model/report.ts';
import { runCli } from '../../../helpers/cli.ts';
import { defineForeignStack, patroniServerSection, waitForReport } from '../../../helpers/foreign-stack.ts';
import { buildAlternativeImage } from '../../../helpers/other-image.ts';
import { ensureCondaPackage } from '../../../helpers/programs.ts';

const [image, zookeeperImage, consulFolder] = await Promise.all([
  buildAlternativeImage('paws-test/patroni:dcs-clients', join(import.meta.dirname, 'clients.Dockerfile')),
  buildAlternativeImage('paws-test/zookeeper', join(import.meta.dirname, 'zookeeper.Dockerfile')),
  ensureCondaPackage('consul'),
]);

const patroniFile = `
scope: demo
restapi: { listen: "0.0.0.0:8008" }
bootstrap:
  dcs: { loop_wait: 2, ttl: 20, retry_timeout: 5, synchronous_mode: true, postgresql: { use_pg_rewind: true } }
  initdb: [ { encoding: UTF8 }, no-sync ]
  pg_hba: [ host all all all md5, host replication all all md5 ]
${patroniServerSection('wal_keep_size: 1GB')}
`;

const member = (name: string, environment: object) => ({
  image,
  init: true,
  volumes: ['./patroni.yml:/patroni.yml:ro'],
  command: ['patroni', '/patroni.yml'],
  environment: {
    PATRONI_NAME: name,
    PATRONI_RESTAPI_CONNECT_ADDRESS: `${name}:8008`,
    PATRONI_POSTGRESQL_CONNECT_ADDRESS: `${name}:5432`,
    ...environment,
  },
});
/** Patroni exits if it cannot reach ZooKeeper when it starts. */
const pair = (environment: object, condition: string) =>
  Object.fromEntries(
    ['db1', 'db2'].map((name) => [name, { ...member(name, environment), depends_on: { store: { condition } } }]),
  );

const voters = ['db1', 'db2', 'db3'];
const voter = (name: string) =>
  member(name, {
    PATRONI_RAFT_DATA_DIR: '/tmp/raft',
    PATRONI_RAFT_SELF_ADDR: `${name}:5010`,
    PATRONI_RAFT_PARTNER_ADDRS: voters.flatMap((other) => (other === name ? [] : `'${other}:5010'`)).join(),
  });

const stores = [
  { kind: 'raft', services: Object.fromEntries(voters.map((name) => [name, voter(name)])) },
  {
    kind: 'zookeeper',
    services: {
      store: { image: zookeeperImage },
      ...pair({ PATRONI_ZOOKEEPER_HOSTS: "'store:2181'" }, 'service_healthy'),
    },
  },
  {
    kind: 'consul',
    services: {
      store: {
        image: 'paws-top/nettools',
        volumes: [`${join(consulFolder, 'consul')}:/consul:ro`],
        entrypoint: [
          '/consul',
          'agent',
          '-dev',
          '-client=0.0.0.0',
          '-log-level=warn',
          '-hcl=disable_update_check=true',
        ],
      },
      ...pair({ PATRONI_CONSUL_HOST: 'store:8500' }, 'service_started'),
    },
  },
];

describe.concurrent.for(stores)('$kind', ({ kind, services }) => {
  const project = `dcs-${kind}`;
  const stack = defineForeignStack(project, {
    'compose.yaml': JSON.stringify({ services }),
    'patroni.yml': patroniFile,
  });
  beforeAll(stack.start);
  afterAll(stack.end);
  // Only Raft's voters are read, as they are the members.
  const tolerance = kind === 'raft' ? 'canLose' : 'canLoseAtBest';
  const isHealthy = ({ verdict, patroni }: Report) => verdict.level === 'ok' && patroni?.[tolerance] === 1;

  test('a killed and a partitioned leader are replaced, and the loss of the DCS is named', {
    timeout: 480_000,
  }, async ({ expect }) => {
    for (const drill of ['patroni-leader-kill', 'patroni-leader-partition']) {
      await waitForReport(project, isHealthy);
      const args = ['drill', drill, '--yes', '--json', '--project', project];
      const { stdout, stderr } = await runCli(args, { timeoutMs: 200_000 });
      const { verdict, why, systems } = JSON.parse(stdout || '{}') as DrillReport;
      expect(verdict, stderr).toBe('passed');
      const [{ phases, writes, twoPrimariesMs } = expect.unreachable()] = systems;
      process.stdout.write(`${kind}, ${drill}: ${why} ${JSON.stringify(phases)}\n`);
      expect({ lost: writes.lost, twoPrimariesMs }).toEqual({ lost: 0, twoPrimariesMs: 0 });
      expect(phases.detectedMs).toBeGreaterThan(10_000);
      expect(phases.electedMs).toBeGreaterThanOrEqual(phases.detectedMs ?? Number.NaN);
    }

    const { patroni } = await waitForReport(project, isHealthy, { isStarting: false });
    await stack.compose('kill', ...(kind === 'raft' ? voters.filter((name) => name !== patroni?.leader) : ['store']));
    const code = kind === 'raft' ? 'patroni.dcs-no-quorum' : 'patroni.dcs-unreachable';
    const isNamed = ({ verdict }: Report) => verdict.level === 'down' && verdict.reasons.some((r) => r.code === code);
    expect((await waitForReport(project, isNamed)).patroni).toMatchObject({ canLose: 0, writable: false });
  });
});

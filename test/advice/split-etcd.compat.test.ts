import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { execa } from 'execa';
import { expect } from 'vitest';
import { runCli } from '../helpers/cli.ts';
import { foreignStackForFile } from '../helpers/foreign-stack.ts';
import { eventually } from '../helpers/stack.ts';
import { runAdvisedAction, testRiskyFix, waitForRepair } from './follow.ts';

const project = 'advice-split-etcd';
const stores = ['etcd1', 'etcd2', 'etcd3'];

const toEtcdService = (name: string, cluster: readonly string[]): string => `
  ${name}:
    image: paws-top/etcd
    volumes: ["${name}:/var/lib/etcd"]
    command: >-
      etcd --name ${name} --data-dir /var/lib/etcd/data
      --listen-client-urls http://0.0.0.0:2379 --advertise-client-urls http://${name}:2379
      --listen-peer-urls http://0.0.0.0:2380 --initial-advertise-peer-urls http://${name}:2380
      --initial-cluster ${cluster.map((peer) => `${peer}=http://${peer}:2380`).join()}`;

const toPatroniService = (name: string, store: string, folder: string): string => `
  ${name}:
    image: paws-top/patroni
    init: true
    command: [patroni, /etc/patroni/patroni.yml]
    volumes: ["./patroni.yml:/etc/patroni/patroni.yml:ro", /var/lib/postgresql]
    environment:
      PGPASSWORD: example
      PATRONI_NAME: ${name}
      PATRONI_RESTAPI_CONNECT_ADDRESS: ${name}:8008
      PATRONI_POSTGRESQL_CONNECT_ADDRESS: ${name}:5432
      PATRONI_POSTGRESQL_DATA_DIR: /var/lib/postgresql/${folder}
      PATRONI_ETCD3_HOSTS: ${store}:2379`;

function toComposeFile(services: readonly string[]): string {
  return `name: ${project}\nservices:${services.join('')}\nvolumes: { etcd1: {}, etcd2: {}, etcd3: {} }\n`;
}

const stack = foreignStackForFile(project, {
  'compose.yaml': toComposeFile(stores.map((name) => toEtcdService(name, [name]))),
  'patroni.yml': `
scope: shop
restapi: { listen: "0.0.0.0:8008" }
bootstrap: { dcs: { ttl: 20, loop_wait: 2, retry_timeout: 9 } }
postgresql:
  listen: 0.0.0.0:5432
  basebackup: { checkpoint: fast }
  pg_hba: [local all all trust, host all all all md5, host replication all all md5]
  authentication: { superuser: { username: postgres, password: example }, replication: { username: copier, password: example } }
`,
});

/** Lists all three etcd members in each one's settings, which they ignore, and gives each Patroni member its own. */
async function startAll(folderOfPg2: string): Promise<void> {
  const etcd = stores.map((name) => toEtcdService(name, stores));
  const patroni = [toPatroniService('pg1', 'etcd1', 'data'), toPatroniService('pg2', 'etcd2', folderOfPg2)];
  writeFileSync(join(await stack.folder(), 'compose.yaml'), toComposeFile([...etcd, ...patroni]));
  await stack.compose('up', '--detach');
}

const etcdctl = (member: string, ...args: string[]) => stack.compose('exec', '-T', member, 'etcdctl', ...args);
const sql = (member: string, text: string) =>
  stack.compose('exec', '-T', member, 'psql', '-h', 'localhost', '-U', 'postgres', '-Atc', text);

testRiskyFix(
  'etcd.mergeClusters',
  'three clusters become one, and so do their two Patroni leaders',
  async (waitForFix) => {
    for (const name of stores) await eventually(() => etcdctl(name, 'put', 'origin', name), 30_000);
    await startAll('data');
    for (const name of ['pg1', 'pg2'])
      await eventually(() => sql(name, `create table origin as select '${name}'`), 60_000);

    const fix = await waitForFix('status', '--project', project);
    expect(fix.text).toMatch(/that of etcd1,.* clients of pg2 /);
    await execa('sh', ['-c', fix.commands[0] ?? '']);
    for (const name of ['etcd2', 'etcd3']) await runAdvisedAction(fix, project, name);
    expect(await etcdctl('etcd3', 'get', 'origin', '--print-value-only')).toBe('etcd1\n');

    await eventually(async () => {
      expect((await runCli(['status', '--json', '--project', project])).stdout).toContain('a new, empty data_dir');
      return true;
    }, 60_000);
    await startAll('new');
    await waitForRepair('--project', project);
    expect(await sql('pg2', 'table origin')).toBe('pg1\n');
    await stack.compose('exec', '-T', 'pg2', 'test', '-f', '/var/lib/postgresql/data/PG_VERSION');
  },
);

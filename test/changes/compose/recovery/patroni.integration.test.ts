/** An ordinary Patroni project: an entry script that ignores PGDATA, and an etcd that has neither --data-dir nor a volume. */
import { expect, onTestFinished, test } from 'vitest';
import { eventually } from '../../../helpers/stack.ts';
import { createProject } from '../own-project.ts';

const members = ['db1', 'db2'];
const withinMs = 90_000;

const entryScript = `cat > /tmp/db.yml <<END
scope: shop
name: $PATRONI_NAME
restapi: { listen: "0.0.0.0:8008", connect_address: "$PATRONI_NAME:8008" }
etcd3: { hosts: "etcd:2379" }
bootstrap:
  dcs: { ttl: 20, loop_wait: 1, retry_timeout: 3, postgresql: { use_pg_rewind: true } }
  initdb: [data-checksums, no-sync]
postgresql:
  listen: 0.0.0.0:5432
  connect_address: $PATRONI_NAME:5432
  data_dir: /var/lib/postgresql/patroni
  basebackup: [checkpoint: fast]
  pg_hba: [local all all trust, host all all all trust, host replication all all trust]
  authentication: { superuser: { username: postgres, password: one }, replication: { username: copier, password: two } }
END
exec patroni /tmp/db.yml
`;

const defineMember = (name: string) => ({
  image: 'paws-top/patroni',
  command: ['sh', '/entry.sh'],
  environment: {
    PATRONI_NAME: name,
    PATRONI_SUPERUSER_PASSWORD: 'one',
    PGDATA: '/var/lib/postgresql/data',
    NO_PROXY: '*',
  },
  volumes: ['./entry.sh:/entry.sh:ro', `${name}:/var/lib/postgresql`],
  depends_on: ['etcd'],
});

const definition = {
  services: {
    etcd: {
      image: 'paws-top/etcd',
      command: 'etcd --listen-client-urls http://0.0.0.0:2379 --advertise-client-urls http://etcd:2379',
      working_dir: '/tmp',
    },
    ...Object.fromEntries(members.map((name) => [name, defineMember(name)])),
  },
  volumes: Object.fromEntries(members.map((name) => [name, null])),
};

test('without its keys, Patroni starts from the newest member, or from the chosen one', {
  timeout: 420_000,
}, async () => {
  const project = createProject({ 'compose.yaml': definition, 'entry.sh': entryScript });
  onTestFinished(project.remove, 120_000);
  const sql = (member: string, text: string) =>
    project.exec(member, 'psql', '-h', '127.0.0.1', '-U', 'postgres', '-Atc', text);
  const expectOn = (member: string, query: string, value: string) =>
    eventually(async () => expect(await sql(member, query)).toBe(value), withinMs);
  const write = (member: string, value: string) =>
    eventually(() => sql(member, `insert into kept values ('${value}')`), withinMs);
  async function expectUp(flags: string, values: string): Promise<string> {
    const { code, stderr } = await project.paws(`up . --yes ${flags}`.trim());
    expect(code, stderr).toBe(0);
    for (const member of members) await expectOn(member, `select string_agg(value, ' ') from kept`, values);
    return stderr;
  }

  await project.compose('up -d db2');
  await eventually(() => sql('db2', `create table kept as select 'old' as value`), withinMs);
  await expectUp('', 'old');

  // Patroni demotes db2 when etcd disappears, so both members end as standbys on one timeline.
  await project.compose('stop db1');
  await write('db2', 'new');
  await project.compose('kill etcd');
  await expectOn('db2', 'select pg_is_in_recovery()', 't');
  await project.compose('down --timeout 2');
  expect(await expectUp('', 'old new')).toContain('Patroni starts from db2');

  // db1 leads without the last write of db2.
  await project.compose('kill db1');
  await write('db2', 'second');
  await project.compose('down --timeout 0');
  await project.compose('up -d db1');
  await write('db1', 'first');
  await project.compose('down --timeout 0');
  const { code, stderr } = await project.paws('up . --yes');
  expect(code, stderr).toBe(1);
  expect(stderr).toMatch(/db1 was a primary.*db2 was a primary.*--leader NAME/s);
  expect(await project.running()).toEqual([]);
  await expectUp('--leader db2', 'old new second');
});

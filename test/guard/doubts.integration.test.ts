/** What paws-top cannot tell ends as a question, a refusal or a failure, and an ordinary project meets none of those. */
import { chmodSync } from 'node:fs';
import { expect, onTestFinished, test } from 'vitest';
import type { Report } from '../../source/model/report.ts';
import { createProject, type OwnProject, server } from '../changes/compose/own-project.ts';
import { database, sql } from '../changes/compose/shop.ts';
import { etcdCluster } from '../helpers/etcd-services.ts';
import { openTerminal } from '../helpers/pty.ts';
import { resolveImage } from '../platform/images/stand-ins.ts';

/** Like the real server, it fills its data directory when it starts. */
const mariadb = { ...server, command: '/mariadbd', volumes: ['./mariadbd:/mariadbd:ro'] };
const mariadbScript = `#!/bin/sh
directory=$(sed -n 's/^datadir=//p' /etc/my.cnf 2>/dev/null | grep . || echo /var/lib/mysql)
mkdir -p "$directory/mysql"; touch "$directory/ibdata1" "$directory/mysql/db.frm"
trap "exit 0" TERM; sleep 10000 & wait
`;

function projectWith(services: object, volumes: readonly string[] = []): OwnProject {
  const compose = { services, volumes: Object.fromEntries(volumes.map((name) => [name, null])) };
  const project = createProject({ 'compose.yaml': compose, mariadbd: mariadbScript });
  chmodSync(`${project.folder}/mariadbd`, 0o755);
  onTestFinished(project.remove, 60_000);
  return project;
}

async function expectExit(project: OwnProject, line: string, expected = 0): Promise<string> {
  const { code, stderr } = await project.paws(line);
  expect(code, stderr).toBe(expected);
  return stderr;
}

const readStatus = async (project: OwnProject): Promise<Report> =>
  JSON.parse((await project.paws('status --json')).stdout);

const environment = { MODE: 'old' };
/** An etcd whose start script hides its data directory. */
const scriptedEtcd = {
  image: 'paws-top/etcd',
  user: 'root',
  labels: { 'paws-top.system': 'etcd' },
  environment,
  command: ['sh', '/start'],
  volumes: ['./start:/start:ro', 'data:/var/lib/etcd'],
};
const startEtcdIn = (directory: string): string =>
  `ETCD_DATA_DIR=${directory} exec etcd --listen-client-urls http://0.0.0.0:2379 --advertise-client-urls http://db:2379`;

/** Starts the project, fills it, applies an edit, and takes it down and up again, also with Compose. */
async function spendDay(project: OwnProject, fill: () => Promise<unknown>): Promise<void> {
  const run = async (line: string) => expect(await expectExit(project, line)).not.toMatch(/cannot tell|only copy/);
  await run('up . --yes');
  await fill();
  project.edit('compose.yaml', 'MODE: old', 'MODE: new');
  await run('up . --yes');
  await run('down . --yes');
  await run('up . --yes');
  await fill();
  await project.compose('stop');
  await run('down . --dry-run');
  await project.compose('down');
  await run('up . --yes');
}

test('an ordinary day needs no option but --yes', async () => {
  const db = await database();
  const services = {
    db: { ...db, environment: { ...db.environment, ...environment } },
    maria: { ...mariadb, environment, volumes: [...mariadb.volumes, 'maria:/var/lib/mysql'] },
    cache: { image: await resolveImage('redis:7.4'), environment },
  };
  const project = projectWith(services, ['data', 'maria']);
  await spendDay(project, async () => {
    await sql(project, 'CREATE TABLE IF NOT EXISTS orders AS SELECT 42');
    await project.exec('cache', 'redis-cli', 'set', 'page', '1');
  });
  expect(await sql(project, 'TABLE orders')).toBe('42');
});

test('nor does a day with an append-only file, and with a server whose files are found in its volume', async () => {
  const image = await resolveImage('redis:7.4');
  const queue = { image, environment, command: 'redis-server --appendonly yes', volumes: ['queue:/data'] };
  const project = projectWith({ db: scriptedEtcd, queue }, ['data', 'queue']);
  project.write('start', startEtcdIn('/var/lib/etcd/data'));
  await spendDay(project, async () => {
    await project.exec('queue', 'redis-cli', 'set', 'job', '7');
    await project.exec('db', 'etcdctl', 'put', 'order', '1');
  });
  expect(await project.exec('queue', 'redis-cli', 'get', 'job')).toBe('7');
  expect(await project.exec('db', 'etcdctl', 'get', 'order', '--print-value-only')).toBe('1');
});

test("MariaDB's only copy is not removed without the option", async () => {
  const project = projectWith({ maria: mariadb });
  await expectExit(project, 'up . --yes');
  expect(await expectExit(project, 'down . --yes', 1)).toMatch(/maria .*only copy.*--allow-data-loss/);
  expect(await project.running()).toEqual(['maria-1']);
  await expectExit(project, 'down . --yes --allow-data-loss');
  expect(await project.running()).toEqual([]);
});

test('data that a configuration file has moved out of its volume is noted, guarded and saved', async () => {
  const volumes = [...mariadb.volumes, 'maria:/var/lib/mysql', './my.cnf:/etc/my.cnf:ro'];
  const project = projectWith({ maria: { ...mariadb, environment, volumes } }, ['maria']);
  project.write('my.cnf', '[mysqld]\ndatadir=/srv/maria\n');
  await expectExit(project, 'up . --yes');
  expect((await readStatus(project)).verdict.reasons).toMatchObject([
    { code: 'containers.volatile-data', text: expect.stringContaining('/srv/maria') },
  ]);

  project.edit('compose.yaml', 'MODE: old', 'MODE: new');
  for (const line of ['up . --yes', 'down . --yes'])
    expect(await expectExit(project, line, 1)).toMatch(/only copy: \/srv\/maria .*--allow-data-loss/s);

  await project.exec('maria', 'touch', '/srv/maria/order');
  await expectExit(project, 'snapshot save a --yes');
  await project.exec('maria', 'rm', '/srv/maria/order');
  await expectExit(project, 'snapshot restore a --yes');
  expect(await project.exec('maria', 'ls', '/srv/maria')).toContain('order');
});

test('if the data cannot be found, a script is refused and a person is asked', async () => {
  const project = projectWith({ db: scriptedEtcd }, ['data']);
  project.write('start', startEtcdIn('/hidden'));
  await project.compose('up -d');
  await expect.poll(() => project.exec('db', 'etcdctl', 'put', 'order', '1'), { timeout: 30_000 }).toBe('OK');

  project.edit('compose.yaml', 'MODE: old', 'MODE: new');
  for (const line of ['up . --yes', 'down . --yes'])
    expect(await expectExit(project, line, 1)).toMatch(/cannot tell whether db keeps its data.*--allow-data-loss/s);
  expect(await project.exec('db', 'etcdctl', 'get', 'order', '--print-value-only')).toBe('1');

  for (const command of ['up', 'down']) {
    const terminal = openTerminal({ args: [command, '.'], cwd: project.folder, env: { PAWS_PROJECT: undefined } });
    onTestFinished(() => terminal.close());
    await terminal.waitFor(new RegExp(`cannot tell whether db.*Type ${project.name} to confirm`, 's'), 30_000);
    terminal.press(project.name);
    terminal.press('Enter');
    expect((await terminal.exit).code, terminal.screen()).toBe(0);
  }
  expect(await project.running()).toEqual([]);
});

test('a stopped server is down for its own cluster, unless its files show a standby', async () => {
  const db = await database();
  const project = projectWith({ db, other: { ...db, volumes: ['other:/var/lib/postgresql/data'] } }, ['data', 'other']);
  await expectExit(project, 'up . --yes');
  await project.compose('stop other');
  expect(await readStatus(project)).toMatchObject({
    verdict: { level: 'down' },
    clusters: [
      { name: 'db', verdict: 'ok' },
      { name: 'other', verdict: 'down' },
    ],
  });

  project.write('standby', `echo "primary_conninfo = 'host=db'" >> $PGDATA/postgresql.auto.conf`);
  await project.compose(`run --rm --volume ${project.folder}/standby:/standby other sh /standby`);
  expect((await readStatus(project)).verdict.level).toBe('degraded');
});

test('a primary whose disk is full is down', async () => {
  const data = '/var/lib/postgresql/data';
  const project = projectWith({ db: { ...(await database()), volumes: [], tmpfs: [`${data}:size=120m`] } });
  await expectExit(project, 'up . --yes');
  await sql(project, 'CREATE TABLE orders (note text)');
  await expect(project.exec('db', 'sh', '-c', `cat /dev/zero > ${data}/filler`)).rejects.toThrow('No space left');
  await expect(sql(project, "INSERT INTO orders VALUES ('lost')")).rejects.toThrow('No space left');
  expect(await readStatus(project)).toMatchObject({ verdict: { level: 'down' }, postgres: { writable: false } });

  await project.exec('db', 'rm', `${data}/filler`);
  await sql(project, "INSERT INTO orders VALUES ('kept')");
  expect((await readStatus(project)).postgres).toMatchObject({ writable: true });
});

const web = (script: string) => ({
  image: 'paws-top/backend',
  init: true,
  command: ['node', '-e', script],
  ports: ['127.0.0.1::3000'],
  healthcheck: { test: 'true', interval: '1s' },
});

test('up waits for a port that opens long after the health check has passed', async () => {
  const project = projectWith({
    web: web('setTimeout(() => http.createServer((_, r) => r.end()).listen(3000), 20000)'),
  });
  expect(await expectExit(project, 'up . --yes')).not.toContain('does not listen');
  expect((await fetch(`http://${(await project.compose('port web 3000')).stdout}`)).status).toBe(200);
});

test('up waits for a database that runs already, but does not answer yet', async () => {
  const command = ['sh', '-c', 'until [ -e /tmp/go ]; do sleep 0.1; done; exec redis-server --protected-mode no'];
  const project = projectWith({ cache: { image: 'paws-top/redis', init: true, command } });
  await project.compose('up -d');
  const terminal = openTerminal({ args: ['up', '.'], cwd: project.folder, env: { PAWS_PROJECT: undefined } });
  onTestFinished(() => terminal.close());
  await terminal.waitFor(/waiting for cache\b/, 30_000);
  await project.exec('cache', 'touch', '/tmp/go');
  expect((await terminal.exit).code, terminal.screen()).toBe(0);
  expect(await project.exec('cache', 'redis-cli', 'ping')).toBe('PONG');
});

test('up fails if a published port never opens, or no member of a cluster can be read', async () => {
  const closed = projectWith({ web: web('setInterval(() => {}, 1000)') });
  const members = etcdCluster(() => ({ image: 'paws-top/etcd', command: 'etcd' }));
  const unread = projectWith(members);
  unread.edit('compose.yaml', '0.0.0.0:2379', '127.0.0.1:2379');
  const [port, quorum] = await Promise.all([closed, unread].map((project) => expectExit(project, 'up . --yes', 1)));
  expect(port).toContain('does not listen');
  expect(quorum).toContain('paws-top status');
  expect(`${port}${quorum}`).not.toContain('is up');
}, 260_000);

/** Real servers beside programs and listeners that paws-top does not fully know. Needs an engine, and Debian's apt. */
import { execa } from 'execa';
import { expect, onTestFinished, test } from 'vitest';
import { problemsOf } from '../../source/model/finding.ts';
import type { Report } from '../../source/model/report.ts';
import { runCli } from '../helpers/cli.ts';
import { defineForeignStack, etcdService, patroniFile, waitForReport } from '../helpers/foreign-stack.ts';
import { freePort } from '../helpers/programs.ts';
import { applicationService, postgresService, repeatQuery } from './errors/application.ts';

const project = 'paws-test-errors-unknowns';

async function start(definition: object | string, files = {}) {
  const text = typeof definition === 'string' ? definition : JSON.stringify(definition);
  const stack = defineForeignStack(project, { 'compose.yaml': text, ...files });
  onTestFinished(stack.end, 120_000);
  await stack.start();
  return stack.compose;
}

async function buildImage(name: string, packages: string): Promise<string> {
  const script = `folder=$(mktemp -d); cd "$folder"; apt-get download ${packages}
    for deb in *.deb; do dpkg -x "$deb" files; done; [ ! -d files/lib ] || cp -a files/lib files/usr/
    printf 'FROM paws-top/patroni\\nENV PATRONICTL_CONFIG_FILE=\\nCOPY files/usr/ /usr/\\n' > Dockerfile
    docker build -qt paws-test/${name} .; rm -r "$folder"`;
  await execa('sh', ['-ec', script]);
  return `paws-test/${name}`;
}

const waitForOk = () => waitForReport(project, ({ verdict }) => verdict.level === 'ok');
async function waitForFinding(code: string) {
  const find = ({ verdict }: Report) => problemsOf(verdict).find((finding) => finding.code === code);
  return find(await waitForReport(project, (report) => find(report) !== undefined, { isStarting: false }));
}

test('a Sentinel that cannot save its configuration is reported, and the fix works', async () => {
  const script =
    "mkdir /tmp/own; printf 'sentinel resolve-hostnames yes\\nsentinel monitor main cache 6379 1\\n' > /tmp/own/s.conf; exec redis-server /tmp/own/s.conf --sentinel";
  const cache = { image: 'paws-top/redis', command: 'redis-server --protected-mode no' };
  const compose = await start({
    services: { cache, s1: { ...cache, command: ['sh', '-c', script], depends_on: ['cache'] } },
  });
  await waitForReport(project, ({ sentinel }) => sentinel?.members[0]?.reading === 'ok');
  await compose('exec', '-T', 's1', 'chmod', 'u-w', '/tmp/own');

  const [command = ''] = /chown [^\\]*/.exec(JSON.stringify(await waitForFinding('sentinel.config-not-saved'))) ?? [];
  await compose('exec', '-T', '--user', '0', 's1', 'sh', '-c', command);
  expect(await compose('exec', '-T', 's1', 'redis-cli', '-p', '26379', 'sentinel', 'flushconfig')).toBe('OK\n');
  await waitForReport(project, ({ verdict }) =>
    verdict.reasons.every(({ code }) => code !== 'sentinel.config-not-saved'),
  );
});

test('a server on the loopback that it shares with its client is healthy', async () => {
  const web = { ...applicationService(repeatQuery('select 1'), '127.0.0.1'), network_mode: 'service:db' };
  await start({ services: { db: postgresService(undefined, '127.0.0.1'), web } });
  expect((await waitForOk()).postgres?.members).toMatchObject([{ via: 'exec' }]);
});

test("a server that listens only on its client's network is unknown, not down", async () => {
  const db = { ...postgresService(undefined, 'inner'), networks: { a: {}, b: { aliases: ['inner'] } } };
  const web = { ...applicationService(repeatQuery('select 1')), networks: ['b'] };
  await start({ services: { db, web }, networks: { a: {}, b: {} } });
  expect(await waitForFinding('postgres.member-unreachable')).toMatchObject({ level: 'unknown' });
});

test('a server whose Patroni cannot be reached is shown as PostgreSQL, with an unknown failover', async () => {
  const port = await freePort();
  const db = `db: { image: paws-top/patroni, command: patroni /p.yml, volumes: ["./p.yml:/p.yml"], ports: ["127.0.0.1:${port}:5432"] }`;
  await start(`services:${etcdService}\n  ${db}`, { 'p.yml': patroniFile({ restapi: ', listen: "127.0.0.1:8008"' }) });
  const status = async () =>
    (await runCli(['status', '--json', `postgres://postgres:hidden1@127.0.0.1:${port}`])).stdout;
  await expect
    .poll(async () => JSON.parse(await status()).postgres, { timeout: 90_000, interval: 3_000 })
    .toMatchObject({ verdict: 'ok', manager: 'Patroni', hasAutomaticFailover: null });
});

test('Pgpool-II is down while it keeps its server detached', async () => {
  const image = await buildImage('pgpool', 'pgpool2 libpgpool2 libmemcached11 libhashkit2 libldap-2.5-0');
  const settings = `backend_clustering_mode='raw' listen_addresses='*' port=5432 num_init_children=8 pool_passwd=''
    pid_file_name='/tmp/pid' logdir='/tmp' backend_hostname0='db' backend_port0=5432 backend_weight0=1
    health_check_period=1 health_check_timeout=2 health_check_user='postgres' `;
  const web = applicationService(repeatQuery('select 1'), 'pgpool');
  const command = 'pgpool -n -f /pool.conf -F /dev/null';
  const pgpool = { image, command, volumes: ['./pool.conf:/pool.conf'], depends_on: web.depends_on };
  const compose = await start(
    { services: { db: postgresService(), pgpool, web } },
    { 'pool.conf': settings.replace(/\s+/g, '\n') },
  );
  await waitForOk();

  await compose('kill', 'db');
  await expect
    .poll(() => compose('logs', 'pgpool'), { timeout: 60_000, interval: 1_000 })
    .toContain('all backend nodes are down');
  await compose('start', 'db');
  expect(await waitForFinding('containers.proxy-failed')).toMatchObject({ level: 'down', member: 'pgpool' });
  await compose('up', '--detach', '--force-recreate', 'pgpool');
  await waitForOk();
});

test('pg_auto_failover is healthy, and has no failover without its monitor', { timeout: 360_000 }, async () => {
  const image = await buildImage('autoctl', 'pg-auto-failover-cli postgresql-15-auto-failover libncurses6');
  const service = (hostname: string, kind: string) => ({
    image,
    hostname,
    environment: { PGDATA: '/tmp/data' },
    command: `pg_autoctl create ${kind} --hostname ${hostname} --auth trust --no-ssl --run`,
  });
  const node = 'postgres --pg-hba-lan --monitor postgres://autoctl_node@monitor/pg_auto_failover';
  const later = { profiles: ['later'] };
  const compose = await start({
    services: {
      monitor: service('monitor', 'monitor'),
      a: { ...service('a', node), ...later },
      b: { ...service('b', node), ...later },
    },
  });
  const waitForLine = (text: string) =>
    expect.poll(() => compose('logs', 'monitor'), { timeout: 90_000, interval: 1_000 }).toContain(text);
  await waitForLine('LISTEN');
  await compose('up', '--detach', 'a');
  await waitForLine('single ➜ single');
  // A rule with a host name makes the server look up every client's address, which is slow without a name server.
  await compose(
    'exec',
    '-T',
    'a',
    'sh',
    '-c',
    'sed -i "1i host all all all trust" /tmp/data/pg_hba.conf; pg_ctl reload',
  );
  await compose('up', '--detach', 'b');
  await waitForLine('primary ➜ primary');
  expect((await waitForOk()).postgres).toMatchObject({ manager: 'pg_auto_failover', canLose: 0, canLoseAtBest: 1 });

  await compose('stop', 'monitor');
  expect(await waitForFinding('postgres.failover-obstacle')).toMatchObject({ member: 'b' });
});

/** Faults from public reports, in small projects. Each printed fix is followed to the letter. */
import { execFileSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { once } from 'node:events';
import { createServer, request } from 'node:http';
import { join } from 'node:path';
import { text as readText } from 'node:stream/consumers';
import { expect, onTestFinished, test } from 'vitest';
import type { Report } from '../../source/model/report.ts';
import type { DoctorEntry } from '../../source/systems/contract/diagnosis/check.ts';
import { createProject, server } from '../changes/compose/own-project.ts';
import { database } from '../changes/compose/shop.ts';
import { applicationService, postgresService, repeatQuery } from '../evidence/errors/application.ts';
import { reserveAddresses } from '../helpers/addresses.ts';
import { runCli } from '../helpers/cli.ts';
import { ensureDebianPackages, freePort } from '../helpers/programs.ts';
import { cli } from '../helpers/pty.ts';
import { listen, listProblems, node } from '../stack/services/project.ts';
import { waitForFixThat } from './first-lines.ts';
import { testRiskyFix, waitForRepair } from './follow.ts';

const volumes = { data: null, first: null, second: null };
const patience = { timeout: 60_000, interval: 500 };

function define(services: object, files: Readonly<Record<string, string>> = {}) {
  const project = createProject({ 'compose.yaml': { services, networks: { back: null }, volumes }, ...files });
  onTestFinished(project.remove, 120_000);
  return {
    ...project,
    status: async (env = {}): Promise<Report> => JSON.parse((await project.paws('status --json', env)).stdout),
    send: (service: string, command: string) => project.exec(service, 'redis-cli', '-e', ...command.split(' ')),
    async up(): Promise<void> {
      const { code, stdout, stderr } = await project.paws('up --yes');
      expect(code, stdout + stderr).toBe(0);
    },
  };
}

const redis = (options: string, more: object = {}) => ({
  image: 'paws-top/redis',
  entrypoint: `redis-server ${options} --protected-mode no --repl-diskless-sync-delay 0`,
  healthcheck: { disable: true },
  ...more,
});
const sentinel = (more: object = {}) => ({
  image: 'paws-top/redis',
  entrypoint: ['sh', '-c', 'cp /sentinel.conf /tmp; exec redis-server /tmp/sentinel.conf --sentinel'],
  healthcheck: { disable: true },
  volumes: ['./sentinel.conf:/sentinel.conf:ro'],
  depends_on: ['cache1', 'cache2'],
  ...more,
});
const sentinelConf = `port 26379
protected-mode no
sentinel monitor shop cache1 6379 1
sentinel down-after-milliseconds shop 3000
`;

test('a Sentinel that may not resolve its master starts without a stop of the servers, and the doctor makes its failover safe', async () => {
  const caches = { cache1: redis(''), cache2: redis('--replicaof cache1 6379', { depends_on: ['cache1'] }) };
  const project = define({ ...caches, watch: sentinel() }, { 'sentinel.conf': sentinelConf });
  await project.compose('up -d');
  await expect.poll(() => project.send('cache1', 'set order 42'), patience).toBe('OK');

  const { events } = await project.watch(async () => {
    const { mend } = await waitForFixThat(project.name, /Add the line/);
    project.write('sentinel.conf', `${sentinelConf}${/`(sentinel [^`]+)`/.exec(mend)?.[1]}\n`);
    await project.up();
  });
  expect(Object.keys(events).filter((name) => name.includes('cache'))).toEqual([]);

  const { findings } = JSON.parse((await project.paws('doctor --json')).stdout);
  const stall = findings.find(({ check }: DoctorEntry) => check === 'sentinel.host-names');
  expect(stall.mend).toMatch(/new network with a subnet.*every service.*ipv4_address.*extra_hosts/);
  const { subnetPrefix } = await reserveAddresses();
  const [first, second] = [`${subnetPrefix}.0.51`, `${subnetPrefix}.0.52`];
  const services = {
    cache1: { ...caches.cache1, networks: { fixed: { ipv4_address: first } } },
    cache2: { ...caches.cache2, networks: { fixed: { ipv4_address: second } } },
    watch: sentinel({ networks: ['fixed'], extra_hosts: [`cache1:${first}`, `cache2:${second}`] }),
  };
  project.write('compose.yaml', {
    services,
    networks: { fixed: { ipam: { config: [{ subnet: `${subnetPrefix}.0.0/24` }] } } },
  });
  await project.up();
  expect((await project.status()).verdict.reasons.map(({ code }) => code)).not.toContain('sentinel.host-names');

  await expect.poll(() => project.send('watch', '-p 26379 sentinel replicas shop'), patience).toMatch(/status\nok/);
  await project.compose('kill cache1');
  await expect.poll(() => project.send('cache2', 'role'), patience).toMatch(/^master/);
  expect(await project.send('cache2', 'get order')).toBe('42');
}, 300_000);

/** The smallest module: it only gives its name, and refuses to load twice, as RedisModule_Init does (redismodule.h). */
const moduleSource = `
int RedisModule_OnLoad(void **context) {
  int (*find)(const char *, void *) = context[0], (*isTaken)(const char *);
  void (*describe)(void *, const char *, int, int);
  find("RedisModule_IsModuleNameBusy", &isTaken);
  find("RedisModule_SetModuleAttribs", &describe);
  if (isTaken("tiny")) return 1;
  describe(context, "tiny", 1, 1);
  return 0;
}`;

/** Starts two nodes and a Sentinel. As in the official image, the command loads a module that the file does not name. */
async function startWithModule(folder = '/data') {
  await ensureDebianPackages('gcc');
  const withModule = (name: string, settings: string) => ({
    ...redis(''),
    entrypoint: [
      'sh',
      '-c',
      `mkdir -p ${folder}
      [ -e ${folder}/redis.conf ] || printf 'protected-mode no\\nrepl-diskless-sync-delay 0\\n${settings}' > ${folder}/redis.conf
      exec redis-server ${folder}/redis.conf --loadmodule /tiny.so`,
    ],
    volumes: ['./tiny.so:/tiny.so:ro', `${name}:/data`],
  });
  const services = {
    cache1: withModule('first', ''),
    cache2: withModule('second', 'replicaof cache1 6379\\n'),
    watch: sentinel(),
  };
  const project = define(services, {
    'tiny.c': moduleSource,
    'sentinel.conf': `${sentinelConf}sentinel resolve-hostnames yes\n`,
  });
  execFileSync('gcc', ['-shared', '-fPIC', '-nostdlib', '-o', 'tiny.so', 'tiny.c'], { cwd: project.folder });
  await project.compose('up -d');
  await expect.poll(() => project.send('watch', '-p 26379 sentinel replicas shop'), patience).toMatch(/status\nok/);
  await waitForRepair('--project', project.name);
  return project;
}

test("after the doctor's fix, a Redis with a module starts from its rewritten file", async () => {
  const project = await startWithModule();
  const listFindings = async (): Promise<readonly DoctorEntry[]> =>
    JSON.parse((await project.paws('doctor --json')).stdout).findings.filter(
      ({ check }: DoctorEntry) => check === 'redis.modules-twice',
    );
  const findings = await listFindings();
  expect(findings.map(({ subject }) => subject)).toEqual(['cache1', 'cache2']);
  for (const { subject, mend } of findings) {
    const [, line, file] = /^Add `(.*?)` to (\S+),/.exec(mend) ?? [];
    await project.exec(subject ?? '', 'sh', '-c', `echo ${line} >> ${file}`);
  }
  project.edit('compose.yaml', '--loadmodule /tiny.so', '');
  await project.up();
  expect(await listFindings()).toEqual([]);

  await project.send('cache2', 'config rewrite');
  await project.compose('restart cache2');
  await expect.poll(() => project.send('cache2', 'module list'), patience).toContain('tiny');
}, 300_000);

test("no change or drill causes a failover that would break a file in the container's own layer", async () => {
  const project = await startWithModule('/tmp/conf');
  const drills = ['redis-switchover', 'redis-master-pause --allow-split-brain'].map((words) => `drill ${words}`);
  for (const line of ['restart cache1', 'stop cache1', ...drills]) {
    const { code, stdout, stderr } = await project.paws(`${line} --yes`);
    expect(stdout + stderr, line).toMatch(/cache2: a failover would add its modules.*`loadmodule\s+\/tiny.so`/s);
    expect(code).toBe(line.startsWith('drill') ? 2 : 1);
  }
  project.edit('compose.yaml', '  cache1:\n', '  cache1:\n    labels: [edited]\n');
  expect(await project.paws('up --yes')).toMatchObject({ code: 1, stderr: expect.stringContaining('add its modules') });
  project.edit('compose.yaml', '    labels: [edited]\n', '');
  expect(await project.send('cache1', 'role')).toMatch(/^master/);

  for (const name of ['cache1', 'cache2']) await project.exec(name, 'chmod', 'a-w', '/tmp/conf');
  const unwritable = await project.paws('restart cache1 --dry-run');
  expect(unwritable).toMatchObject({ code: 0, stdout: expect.stringContaining('SENTINEL FAILOVER') });
}, 300_000);

test('a Redis whose command loads a module starts again after a switchover, or says which lines to remove', async () => {
  const project = await startWithModule();
  expect((await project.paws('drill redis-switchover --yes')).code).toBe(2);
  project.write('.paws-top.yaml', { accept: ['redis.modules-twice'] });
  const { stdout, stderr } = await project.paws('drill redis-switchover --yes');
  expect(await project.send('cache2', 'role'), stdout + stderr).toMatch(/^master/);
  expect(await project.exec('cache1', 'cat', '/data/redis.conf')).not.toContain('loadmodule');

  // The Sentinel itself rewrites the file of the node that it promotes.
  await project.compose('stop watch');
  await project.compose('restart cache2');
  await waitForFixThat(project.name, /Remove the `loadmodule` lines/, 'cache2');
  const repair = ['run', '--rm', '--volumes-from', `${project.name}-cache2-1`, '--entrypoint', 'sed', 'paws-top/redis'];
  execFileSync('docker', [...repair, '-i', '/^loadmodule/d', '/data/redis.conf']);
  await project.compose('start cache2');
  await expect.poll(() => project.send('cache2', 'module list'), patience).toContain('tiny');
}, 300_000);

testRiskyFix('redis.chooseAmongReplicas', 'nodes that follow each other keep every key', async (waitForFix) => {
  const project = define({ one: redis(''), two: redis('') });
  await project.compose('up -d');
  await expect.poll(() => project.send('one', 'set draft 1'), patience).toBe('OK');
  await expect.poll(() => project.send('two', 'mset order 42 next 43'), patience).toBe('OK');
  await project.send('one', 'replicaof 127.0.0.1 1');
  await project.send('two', 'replicaof one 6379');
  await project.send('one', 'replicaof two 6379');

  const { text, commands } = await waitForFix('status', '--project', project.name);
  const [, loser = '', chosen = ''] = /SAVE on (\w+).*this on (\w+)/.exec(text) ?? [];
  await project.send(loser, 'save');
  await project.exec(loser, 'cp', 'dump.rdb', '/tmp');
  await project.send(chosen, commands.join());

  await waitForRepair('--project', project.name);
  expect(await project.send(loser, 'mget order next')).toBe('42\n43');
  expect(await project.exec(loser, 'grep', '-c', 'draft', '/tmp/dump.rdb')).toBe('1');
});

test('nodes that were started as replicas of each other get a master', async () => {
  const project = define({ one: redis('--replicaof two 6379'), two: redis('--replicaof one 6379') });
  await project.compose('up -d');
  const { mend } = await waitForFixThat(project.name, /REPLICAOF NO ONE$/);
  await project.send(/this on (\w+)/.exec(mend)?.[1] ?? '', mend.split('\n').at(-1) ?? '');
  await waitForRepair('--project', project.name);
});

test("the fix for HAProxy's socket names its folder", async () => {
  const config = `global
  stats socket /var/run/haproxy.sock mode 660 level admin
defaults
  mode tcp
  timeout connect 4s
  timeout client 30m
  timeout server 30m
listen api
  bind *:5000
  server api api:3000 check
`;
  const haproxy = {
    image: 'paws-top/proxy:latest',
    command: 'haproxy -W -db -f /haproxy.cfg',
    volumes: ['./haproxy.cfg:/haproxy.cfg:ro'],
    restart: 'unless-stopped',
    depends_on: ['api'],
  };
  const project = define({ api: node(listen('::')), haproxy }, { 'haproxy.cfg': config });
  await project.compose('up -d');
  const { mend } = await waitForFixThat(project.name, /the folder \/var\/run,/);
  project.edit('haproxy.cfg', '/var/run/haproxy.sock', /or else (\S+\.sock)/.exec(mend)?.[1] ?? '');
  await project.up();
  await waitForRepair('--project', project.name);
}, 180_000);

test('a Traefik that shares no network with a routed container gets that network', async () => {
  const api = node(listen('::'), { networks: ['back'], labels: { 'traefik.http.routers.api.rule': 'Host(`api`)' } });
  const gateway = {
    ...server,
    command: ['sh', '-c', 'ln -sf /bin/sleep /tmp/traefik; exec /tmp/traefik 600'],
    stop_signal: 'SIGKILL',
    environment: { TRAEFIK_PROVIDERS_DOCKER: 'true' },
  };
  const project = define({ api, gateway });
  await project.compose('up -d');
  const { text, mend } = await waitForFixThat(project.name, /networks of gateway/);
  expect(text).toContain('share no network');
  const networks = /Add (\w+) .* beside (\w+)/.exec(mend)?.slice(1);
  project.write('compose.yaml', { services: { api, gateway: { ...gateway, networks } }, networks: { back: null } });
  await project.up();
  await waitForRepair('--project', project.name);
}, 180_000);

test.for(['its own', 'another'])(
  'a proxy that times out at an address in %s project gets the network of that container',
  { timeout: 180_000 },
  async (owner) => {
    const api = node(listen('::'), { networks: ['back'] });
    const other = define({ api });
    await other.compose('up -d');
    const address = (await other.exec('api', 'hostname', '-i')).trim();
    const port = await freePort();
    const proxy = node(
      `require('http').createServer((_, response) => fetch('http://${address}:3000', { signal: AbortSignal.timeout(500) })
        .then(() => response.end(), () => {
          console.error('2027/01/04 23:28:49 [error] 7#7: *1 upstream timed out (110: Connection timed out) while connecting to upstream, client: 10.0.0.1, server: , request: "GET / HTTP/1.1", upstream: "http://${address}:3000/"');
          console.log('10.0.0.1 - - [04/Jan/2027:23:28:49 +0000] "GET / HTTP/1.1" 504 167');
          response.writeHead(504).end();
        })).listen(3000)`,
      { ports: [`127.0.0.1:${port}:3000`] },
    );
    const project = owner === 'another' ? define({ proxy }) : other;
    const peers = project === other ? { api } : {};
    project.write('compose.yaml', { services: { ...peers, proxy }, networks: { back: null } });
    await project.compose('up -d');
    const get = async () => (await fetch(`http://127.0.0.1:${port}`).catch(() => null))?.status;
    for (let count = 0; count < 4; count++) await expect.poll(get, patience).toBe(504);

    const { text, mend } = await waitForFixThat(project.name, /networks of proxy/);
    expect(text).toContain('share no network');
    const [, network = '', kept] = /Add (\S+) .* beside (\w+)/.exec(mend) ?? [];
    const networks = { [network]: mend.includes('external: true') ? { external: true } : null };
    project.write('compose.yaml', { services: { ...peers, proxy: { ...proxy, networks: [network, kept] } }, networks });
    await project.up();
    await expect.poll(get, patience).toBe(200);
  },
);

/** Passes requests on to the engine, and reports the data folder of Ubuntu's snap. Returns its address. */
async function imitateSnap(folder: string): Promise<string> {
  const socketPath = process.env.DOCKER_HOST?.replace('unix://', '') ?? '/var/run/docker.sock';
  const relay = createServer((incoming, outgoing) => {
    const { url: path = '', method, headers } = incoming;
    const passed = request({ socketPath, path, method, headers }, async (answer) => {
      if (path.endsWith('/info')) {
        const info = { ...JSON.parse(await readText(answer)), DockerRootDir: '/var/snap/docker/common/var-lib-docker' };
        outgoing.setHeader('content-type', 'application/json').end(JSON.stringify(info));
        return;
      }
      outgoing.writeHead(answer.statusCode ?? 500, answer.headers).flushHeaders();
      answer.pipe(outgoing);
    });
    incoming.pipe(passed.on('error', () => outgoing.destroy()));
    outgoing.on('close', () => passed.destroy());
  });
  const path = join(folder, 'snap.sock');
  await once(relay.listen(path), 'listening');
  onTestFinished(() => void relay.close().closeAllConnections());
  return `unix://${path}`;
}

test('on the Docker snap, a start that no-new-privileges prevents has that cause', async () => {
  // The snap's refusal is imitated, with runc's message and exit code.
  const refusal = `grep -q 'NoNewPrivs:.1' /proc/self/status && { echo 'exec /sbin/docker-init: operation not permitted' >&2; exit 255; }`;
  const hardened = { restart: 'unless-stopped', security_opt: ['no-new-privileges:true'] };
  const project = define({
    web: { ...server, ...hardened, command: ['sh', '-c', `${refusal}; exec sleep 600`] },
    cache: redis('', { ...hardened, entrypoint: ['sh', '-c', `${refusal}; exec redis-server --protected-mode no`] }),
  });
  await project.compose('up -d');
  const listAdvised = async (env: object) => {
    const reasons: readonly { member?: string; mend?: string }[] = (await project.status(env)).verdict.reasons;
    return reasons.filter(({ mend }) => mend?.includes('Remove no-new-privileges')).map(({ member }) => member);
  };
  const snap = { DOCKER_HOST: await imitateSnap(project.folder) };
  await expect.poll(() => listAdvised(snap), patience).toEqual(expect.arrayContaining(['cache', 'web']));
  expect(await listAdvised({})).toEqual([]);

  project.edit('compose.yaml', '- no-new-privileges:true', '[]');
  await project.up();
  await waitForRepair('--project', project.name);
}, 180_000);

test.runIf(process.getuid?.() === 0)(
  "with the host's name and network, but process IDs of its own, paws-top reads each container through the engine",
  async () => {
    const published = { ports: ['127.0.0.1::3000'] };
    const services = { good: node(listen('::'), published), hidden: node(listen('127.0.0.1'), published) };
    const project = define({ ...services, cache: redis('', { ports: ['127.0.0.1::6379'] }) });
    await project.compose('up -d');
    const isolated = ['--pid', '--fork', '--mount-proc', process.execPath, cli, 'status', '--json'];
    const status = async (): Promise<Report> =>
      JSON.parse((await runCli([...isolated, '--project', project.name], { command: 'unshare' })).stdout);
    await expect.poll(async () => listProblems(await status()), patience).toEqual([expect.stringMatching(/^hidden /)]);
    expect((await status()).evidence?.unchecked).toEqual([]);
  },
);

test("the doctor quotes a server's error with its hint, and its JSON keeps the short quote", async () => {
  const hint = 'HINT:  Rebuild all objects in the template database that use the default collation.';
  const error = 'Error: template database "template1" has a collation version mismatch';
  const project = define({
    web: node(`console.error(${JSON.stringify(`${error}\n${hint}`)}); process.exit(1)`),
    other: server,
  });
  await project.compose('up -d');
  await project.waitForExit('web');
  const { stdout } = await project.paws('doctor');
  expect(stdout.replace(/\s+/g, ' ')).toMatch(/collation version mismatch HINT: Rebuild all objects/);
  expect(stdout).not.toMatch(/cluster|member/);
  expect((await project.paws('doctor --json')).stdout).not.toContain('Rebuild all');
});

test('the errors that a restart by paws-top causes are not listed, unlike those of another restart', async () => {
  const poll = `setInterval(() => require('net').connect(5432, 'db').on('connect', function () { this.end(); })
    .on('error', (error) => console.error('postgres:', error.message)), 100)`;
  const web = node(poll, { environment: { PGHOST: 'db' }, depends_on: { db: { condition: 'service_healthy' } } });
  const project = define({ db: await database(), web });
  await project.compose('up -d');
  const listErrors = async () =>
    (await project.paws('status --verbose')).stdout.match(/^ *web +.*\n +postgres: .*/gm) ?? [];

  expect((await project.paws('restart db --yes')).code).toBe(0);
  expect((await project.status()).evidence?.errors).toContainEqual(expect.objectContaining({ isFromChange: true }));
  expect(await listErrors()).toEqual([]);

  await expect.poll(async () => (await project.compose('restart db')) && listErrors(), patience).not.toEqual([]);
}, 180_000);

const waitForProblems = (project: ReturnType<typeof define>, problems: readonly string[]) =>
  expect.poll(async () => listProblems(await project.status()), patience).toEqual(problems);

/** The script has ioredis as `Redis`. */
function redisClient(script: string, variables: object) {
  const { environment, ...service } = applicationService(`const Redis = require('ioredis'); ${script}`);
  const { NODE_PATH } = environment;
  return { ...service, environment: { NODE_PATH, ...variables }, depends_on: ['cache1'], stop_signal: 'SIGKILL' };
}

test('a Sentinel client with the address of Redis gets that of the Sentinel', async () => {
  const script = `const sentinels = [{ host: process.env.REDIS_SENTINEL_HOST, port: process.env.REDIS_SENTINEL_PORT }];
    new Redis({ sentinels, name: 'shop' });`;
  const web = redisClient(script, { REDIS_SENTINEL_HOST: 'cache1', REDIS_SENTINEL_PORT: '6379' });
  const files = { 'sentinel.conf': `sentinel resolve-hostnames yes\n${sentinelConf}` };
  const project = define({ cache1: redis(''), watch: sentinel({ depends_on: ['cache1'] }), web }, files);
  await project.compose('up -d');
  await waitForFixThat(project.name, /REDIS_SENTINEL_HOST to watch, and REDIS_SENTINEL_PORT to 26379/);

  const environment = { ...web.environment, REDIS_SENTINEL_HOST: 'watch', REDIS_SENTINEL_PORT: '26379' };
  project.write('compose.override.yaml', JSON.stringify({ services: { web: { environment } } }));
  await project.compose('up -d');
  await waitForProblems(project, []);
});

test('the READONLY errors of a silent worker end once its only Redis is a master again', async () => {
  const script = `const redis = new Redis(process.env.REDIS_URL);
    setInterval(() => redis.rpop('jobs').catch(({ message }) => console.error('ERROR ' + message)), 1000);`;
  const project = define({ cache1: redis(''), worker: redisClient(script, { REDIS_URL: 'redis://cache1' }) });
  await project.compose('up -d');
  await expect.poll(() => project.send('cache1', 'replicaof worker 8886'), patience).toMatch(/^OK/);
  await expect
    .poll(async () => (await project.status()).verdict.reasons.map(({ text }) => text), patience)
    .toEqual(
      expect.arrayContaining([
        expect.stringMatching(/8886, which is not a Redis server/),
        expect.stringMatching(/^worker /),
      ]),
    );

  await project.send('cache1', 'replicaof no one');
  await waitForProblems(project, []);
});

test("a pooler's MD5 hash comes before paws-top's own missing password", async () => {
  const prepare = `initdb --no-sync -A trust; echo 'host all shop all scram-sha-256' >> /tmp/data/pg_hba.conf
echo 'host all postgres all trust' >> /tmp/data/pg_hba.conf
printf "create role shop login password 'pw'\\ncreate database shop\\n" | postgres --single postgres`;
  const pool = {
    image: 'paws-top/proxy',
    command: ['pgbouncer', '/pgbouncer.ini'],
    volumes: ['./pgbouncer.ini:/pgbouncer.ini:ro', './users.txt:/users.txt:ro'],
    depends_on: { db: { condition: 'service_healthy' } },
  };
  const client = applicationService(repeatQuery('select 1'));
  const environment = { ...client.environment, DATABASE_URL: 'postgres://shop:pw@pool:6432/shop' };
  const settings =
    'listen_addr = *\nunix_socket_dir =\nadmin_users = shop\nauth_type = md5\nauth_file = /users.txt\nserver_login_retry = 1';
  const project = define(
    {
      db: postgresService(prepare),
      pool,
      web: { ...client, environment, depends_on: ['pool'], stop_signal: 'SIGKILL' },
    },
    {
      'pgbouncer.ini': `[databases]\nshop = host=db\n[pgbouncer]\n${settings}\n`,
      'users.txt': `"shop" "md5${createHash('md5').update('pwshop').digest('hex')}"\n`,
    },
  );
  await project.compose('up -d');
  await expect
    .poll(async () => (await project.status()).verdict.reasons.slice(0, 2), patience)
    .toMatchObject([
      { member: 'web', mend: expect.stringContaining('replace the MD5 hash') },
      { text: expect.stringContaining('services.pool.password') },
    ]);
});

test('the 5xx answers of an HAProxy that serves only HTTP are a problem', async () => {
  const port = await freePort();
  const gateway = {
    image: 'paws-top/proxy',
    command: ['haproxy', '-db', '-f', '/haproxy.cfg'],
    volumes: ['./haproxy.cfg:/haproxy.cfg:ro'],
    ports: [`127.0.0.1:${port}:3000`],
    stop_signal: 'SIGKILL',
  };
  const settings = ['mode http', 'log stdout format raw local0', 'option httplog', 'timeout client 9s', 'bind :3000'];
  const project = define(
    { gateway },
    { 'haproxy.cfg': `frontend web\n${settings.join('\n')}\nhttp-request return status 502\n` },
  );
  await project.compose('up -d');
  const get = async () => (await fetch(`http://127.0.0.1:${port}/items`).catch(() => null))?.status;
  for (let count = 0; count < 3; count++) await expect.poll(get, patience).toBe(502);
  await waitForProblems(project, ['gateway containers.requests-failing']);
});

import { readFileSync } from 'node:fs';
import { execa } from 'execa';
import { expect, onTestFinished, test } from 'vitest';
import { after, createProject, job, server } from '../../changes/compose/own-project.ts';
import { database, sql } from '../../changes/compose/shop.ts';
import { applicationService } from '../../evidence/errors/application.ts';
import { withActions } from '../../helpers/action-driver.ts';
import { runCli } from '../../helpers/cli.ts';
import { freePort } from '../../helpers/programs.ts';
import { openTerminal } from '../../helpers/pty.ts';
import { resolveImage } from '../../platform/images/stand-ins.ts';
import { runsLongScenarios } from '../../setup/long-scenarios.ts';
import { expectMixedServices, listen, listProblems, mixedServices, node, published } from './project.ts';

const patience = { timeout: 60_000 };

function create(services: object) {
  const project = createProject({ 'compose.yaml': { services, volumes: { data: null } } });
  onTestFinished(project.remove);
  const json = async (command: string) =>
    JSON.parse((await project.paws(`${command} --json --project ${project.name}`)).stdout);
  return { ...project, json, status: () => json('status') };
}

test('faults are told from healthy oddities, without a database and without a connection to any port', async () => {
  const project = create(mixedServices);
  await project.compose('up -d');
  await project.compose('stop store');
  await expectMixedServices(project.status);

  const countRounds = async () => (await project.compose('logs worker')).stdout.split('\n').length;
  await expect.poll(countRounds, patience).toBeGreaterThan(3);
  const doctor = JSON.stringify(await project.json('doctor'));
  expect(doctor).toContain('containers.not-serving');
  expect(doctor).not.toContain('containers.crash-loop');
  expect((await project.compose('logs')).stdout).not.toContain('knock');
});

test("up fails with the verdict's diagnosis, unless it is accepted or its fix is followed", async () => {
  const project = create({ web: node(listen('localhost'), published) });
  const failed = await project.paws('up .');
  const [finding] = (await project.status()).verdict.reasons;
  expect([failed.code, finding.code]).toEqual([1, 'containers.not-serving']);
  expect(failed.stderr).toContain(finding.mend);
  expect(finding.mend).toContain('0.0.0.0');

  project.write('.paws-top.yaml', { accept: ['containers.not-serving'] });
  expect((await project.paws('up .')).code).toBe(0);
  project.write('.paws-top.yaml', {});
  project.edit('compose.yaml', 'localhost', '0.0.0.0');
  expect((await project.paws('up . --yes')).code).toBe(0);
  expect((await project.status()).containers).toMatchObject([{ serviceState: 'serving' }]);
});

test('up fails while a single server rejects writes, also if it runs already', async () => {
  const command = 'redis-server --maxmemory 100kb';
  const project = create({ cache: { image: await resolveImage('redis:7.4'), command, volumes: ['data:/data'] } });
  const refusal = { code: 1, stderr: expect.stringMatching(/memory is full.*Raise maxmemory/s) };
  expect(await project.paws('up .')).toMatchObject(refusal);
  expect(await project.paws('up .')).toMatchObject(refusal);

  project.edit('compose.yaml', '100kb', '100mb');
  expect(await project.paws('up . --yes')).toMatchObject({ code: 0 });
});

test('a restart waits for the port, and fails if clients cannot reach it', async () => {
  const code = `console.log('compiling');
    setTimeout(() => { if (require('fs').existsSync('/tmp/local')) { ${listen('localhost')} } else { ${listen('::')} } }, 4000)`;
  const project = create({ web: node(code, published) });
  expect((await project.paws('up .')).code).toBe(0);

  await withActions(async ({ act }) => {
    expect((await act('container.restart', { on: 'web' })).progress).toMatchObject({ stage: 'done' });
    expect((await project.compose('logs')).stdout.match(/listening/g)).toHaveLength(2);
    await project.exec('web', 'touch', '/tmp/local');
    expect((await act('container.restart', { on: 'web' })).progress).toMatchObject({ stage: 'failed' });
  }, project.name);
});

test('a failed start quotes its cause whole on the terminal and the screen, and without its values in JSON', async () => {
  const error = 'Error: invalid input syntax for type uuid: "ada@example.com"';
  const broken = node(`console.error(${JSON.stringify(error)}); process.exit(1)`, {
    ...published,
    profiles: ['extra'],
  });
  const project = create({ base: server, web: broken });
  await project.compose('up -d');
  const inJson = await project.paws('profile --add extra --yes --json');
  expect(JSON.parse(inJson.stdout).why).toContain('invalid input syntax for type uuid');
  expect(inJson.stdout + inJson.stderr).not.toContain('ada@example.com');

  for (const line of ['up . --service web --yes', 'start web --yes'])
    expect(await project.paws(line)).toMatchObject({ code: 1, stderr: expect.stringContaining(error) });
  await withActions(async ({ act }) => {
    const { progress } = await act('container.start', { on: 'web' });
    expect(progress).toMatchObject({
      stage: 'failed',
      output: expect.arrayContaining([expect.stringContaining(error)]),
    });
  }, project.name);
});

test("env prints the application's login, and not the superuser's", async () => {
  const db = { image: await resolveImage('postgres:17'), environment: { POSTGRES_PASSWORD: 'of-the-owner' } };
  const web = { ...server, environment: { DATABASE_URL: 'postgres://shop:of-the-shop@db/postgres' } };
  const project = create({ db, web });
  await project.compose('up -d');
  const readLogin = async () => (await project.paws('env --dotenv')).stdout;
  await expect.poll(readLogin, patience).toMatch(/^DATABASE_URL=postgresql:\/\/shop:of-the-shop@/m);
  expect(await readLogin()).not.toContain('of-the-owner');
});

test('the doctor names a log that is not kept, which is no failed read', async () => {
  const project = create({ web: node(listen('::'), { ...published, logging: { driver: 'none' } }) });
  expect((await project.paws('up .')).code).toBe(0);
  const { findings, incomplete, unread } = await project.json('doctor');
  expect({ incomplete, unread }).toMatchObject({
    incomplete: undefined,
    unread: expect.arrayContaining([expect.stringContaining('log of web')]),
  });

  // What the doctor says of this machine must not decide the exit code.
  project.write('.paws-top.yaml', { accept: findings.map(({ check }: { check: string }) => check) });
  const healthy = await project.paws('doctor');
  expect(healthy.code, healthy.stdout).toBe(0);
});

if (runsLongScenarios()) {
  test('a start waits for a migration of over 90 s, up to --wait-timeout', { timeout: 240_000 }, async () => {
    const code = `let step = 0; const timer = setInterval(() => console.log('applying migration ' + ++step), 2000);
      setTimeout(() => { clearInterval(timer); ${listen('::')} }, 100000)`;
    const project = create({ web: node(code, published) });
    const impatient = await project.paws('up . --wait-timeout 5s');
    expect(impatient).toMatchObject({ code: 1, stderr: expect.stringContaining('applying migration') });

    await project.compose('stop');
    const { code: exitCode, stderr } = await project.paws('start');
    expect(exitCode, stderr).toBe(0);
    expect((await project.status()).containers).toMatchObject([{ serviceState: 'serving' }]);
  });

  test('a start waits for init scripts of over 3 minutes, up to --wait-timeout', { timeout: 480_000 }, async () => {
    const seed = 'for part in $$(seq 40); do echo "loading part $$part"; sleep 5; done';
    const entrypoint = ['sh', '-c', `${seed}; exec docker-entrypoint.sh postgres`];
    const project = create({ db: { ...(await database()), init: true, entrypoint, healthcheck: { disable: true } } });
    const impatient = await project.paws('up . --wait-timeout 5s');
    expect(impatient).toMatchObject({ code: 1, stderr: expect.stringContaining('timed out after 5 s') });

    await project.compose('kill');
    // `project.paws` allows only a little more than the usual wait.
    const options = { cwd: project.folder, env: { PAWS_PROJECT: undefined }, timeoutMs: 400_000 };
    const { code, stderr } = await runCli(['up', '.', '--yes'], options);
    expect(code, stderr).toBe(0);
    expect(await sql(project, 'select 1')).toBe('1');
  });

  test('a restart goes on to other services after one that does not serve, and then fails', async () => {
    const project = create({ api: node(listen('localhost'), published), queue: node(listen('::'), published) });
    await project.compose('up -d');
    const countStarts = async () => (await project.compose('logs queue')).stdout.match(/listening/g)?.length;
    await expect.poll(countStarts).toBe(1);

    await withActions(async ({ act }) => {
      expect((await act('container.restart', { on: ['api', 'queue'] })).progress).toMatchObject({ stage: 'failed' });
    }, project.name);
    expect(await countStarts()).toBe(2);
  });

  test("a healthy dependency's accepted port does not hold up a start", async () => {
    const project = create({
      api: node(listen('localhost'), { ...published, healthcheck: { test: 'true', interval: '1s' } }),
      migrate: { ...job, depends_on: { api: { condition: 'service_healthy' } } },
      web: { ...server, ...after('migrate') },
    });
    project.write('.paws-top.yaml', { accept: ['containers.not-serving'] });
    await project.compose('up -d');
    await project.compose('stop web');
    const { code, stderr } = await project.paws('up . --service web --yes');
    expect(code, stderr).toBe(0);
  });

  test.each(['up . --yes', 'up --compose-file compose.yaml --yes'])(
    '%s fails if a service with a port exits with 0, until the printed line marks it as a job',
    async (command) => {
      const project = create({ web: mixedServices.daemon, other: server });
      for (const _attempt of ['first', 'second']) expect((await project.paws(command)).code).toBe(1);
      const [{ mend }] = (await project.status()).verdict.reasons;
      project.write('.paws-top.yaml', /`(jobs: .*)`/.exec(mend)?.[1] ?? '');
      expect((await project.paws(command)).code).toBe(0);
      expect((await project.status()).verdict).toEqual({ level: 'ok', reasons: [] });
    },
  );

  test('a server that ends with its input is a problem, until the printed settings are applied', async () => {
    const code = `${listen('::')} process.stdin.resume().on('end', () => { console.log('sending SIGTERM to all'); process.exit(); })`;
    const project = create({ web: node(code, published) });
    await project.compose('up -d');
    await expect
      .poll(async () => listProblems(await project.status()), patience)
      .toEqual(['web containers.not-running']);

    const [{ mend }] = (await project.status()).verdict.reasons;
    const settings = Object.fromEntries([...mend.matchAll(/`(\w+): true`/g)].map(([, name]) => [name, true]));
    project.write('compose.yaml', { name: project.name, services: { web: node(code, { ...published, ...settings }) } });
    expect((await project.paws(`${/run: paws-top (.*)/.exec(mend)?.[1]} --yes`)).code).toBe(0);
    expect((await project.status()).containers).toMatchObject([{ serviceState: 'serving' }]);
  });

  test('the screen marks an ended server as a job, and counts a service that the user has stopped', async () => {
    const project = create({ tests: mixedServices.daemon, web: node(listen('::'), published), other: server });
    project.write('.paws-top.yaml', '# Ours.\naccept: [containers.unhealthy]\n');
    await project.compose('up -d');
    const screen = openTerminal({ args: ['--project', project.name], cwd: project.folder });
    onTestFinished(screen.quit);
    await screen.waitFor(/tests exited with 0/, patience.timeout);
    screen.press('f');
    await screen.waitFor(/Enter: Mark tests as a job/);
    screen.press('\r');
    await screen.waitFor(/\+ jobs: \{ tests: always \}/);
    screen.press('\r');
    await screen.waitFor(/OK /, patience.timeout);
    expect(readFileSync(`${project.folder}/.paws-top.yaml`, 'utf8')).toMatch(/^# Ours.*unhealthy.*tests: always/s);

    expect((await project.paws('stop web --yes')).code).toBe(0);
    await screen.waitFor(/OK, 1 stopped/, patience.timeout);
  });

  test('a stop through paws-top is no problem, unless the service is needed or has run again', async () => {
    const unwilling = { ...server, command: ['sleep', '9999'], init: true };
    const project = create({
      web: { ...unwilling, ...published },
      queue: unwilling,
      mail: unwilling,
      worker: { ...server, depends_on: ['queue'], environment: { SMTP_HOST: 'mail' } },
    });
    await project.compose('up -d');
    expect((await project.paws('stop web --yes')).code).toBe(0);
    expect((await project.status()).verdict).toMatchObject({ level: 'ok', reasons: [{ code: 'containers.stopped' }] });

    expect((await project.paws('stop queue mail --yes')).code).toBe(0);
    await execa('docker', ['start', `${project.name}-web-1`]);
    await project.compose('kill web');
    expect(listProblems(await project.status())).toEqual(
      ['mail', 'queue', 'web'].map((name) => `${name} containers.not-running`),
    );
  });

  test('recurring failures of a path, a worker and a background task are problems, until each works again', async () => {
    const port = await freePort();
    const isFixed = "require('fs').existsSync('/tmp/fixed')";
    const web = `let count = 0; require('http').createServer((_, response) => {
      console.log('GET /orders ' + (++count % 3 === 0 && !${isFixed} ? 500 : 200)); response.end(); }).listen(3000)`;
    const worker = `setInterval(() => console.log(${isFixed} ? 'INFO exported' : 'ERROR no such bucket'), 1000)`;
    const busy = `let round = 0; setInterval(() => { if (++round % 6 === 0 && !${isFixed}) console.log('ERROR no such bucket');
      else if (round % 12 === 3) console.log('GET /orders 200'); }, 400)`;
    const project = create({
      busy: node(busy),
      web: node(web, { ports: [`127.0.0.1:${port}:3000`] }),
      worker: node(worker),
    });
    expect((await project.paws('up .')).code).toBe(0);
    const send = async () => {
      for (let count = 0; count < 12; count++) await fetch(`http://127.0.0.1:${port}`);
    };
    await send();
    const readProblems = async () => listProblems(await project.status()).toSorted();
    await expect
      .poll(readProblems, patience)
      .toEqual([
        'busy containers.logging-errors',
        'web containers.requests-failing',
        'worker containers.logging-errors',
      ]);

    for (const service of ['busy', 'web', 'worker']) await project.exec(service, 'touch', '/tmp/fixed');
    await send();
    await expect.poll(readProblems, patience).toEqual([]);
  });

  test('alike servers share one note about their data, with the steps for each', async () => {
    const db = { ...(await database()), volumes: [] };
    const project = create({ db1: db, db2: db });
    await project.compose('up -d --wait');
    const notes = (await project.status()).verdict.reasons.filter(
      ({ code }: { code: string }) => code === 'containers.volatile-data',
    );
    expect(notes).toMatchObject([{ members: ['db1', 'db2'], mend: expect.stringMatching(/db1-1.*db2-1/s) }]);
  });

  test("data outside its volume is a note, and the doctor's fix moves it there", async () => {
    const db = await database();
    const project = create({ db: { ...db, volumes: ['data:/var/lib/postgres'] } });
    await project.compose('up -d --wait');
    await sql(project, 'create table orders as select 42 as id');
    const note = { code: 'containers.volatile-data', text: expect.stringContaining('/var/lib/postgres') };
    expect((await project.status()).verdict).toMatchObject({ level: 'ok', reasons: [note] });

    const [{ mend }] = (await project.json('doctor')).notes;
    const [, save = '', edit = '', restore = ''] = mend.split('\n');
    await execa('sh', ['-c', save], { cwd: project.folder });
    project.edit('compose.yaml', 'data:/var/lib/postgres', `data:${/volume at (\S+)/.exec(edit)?.[1]}`);
    await execa('sh', ['-c', restore], { cwd: project.folder });
    await project.compose('down');
    await project.compose('up -d --wait');
    expect(await sql(project, 'table orders')).toContain('42');
    expect((await project.status()).verdict.reasons).toEqual([]);
  });

  test('a server on localhost is not said to be stopped, and a start that keeps failing gets no advice to wait', async () => {
    const db = await database();
    const copy = 'until pg_basebackup -h db -U nobody -w -D /tmp/copy; do sleep 1; done; exec postgres -D /tmp/copy';
    const project = create({
      db: { ...db, command: ['postgres', '-c', 'listen_addresses=localhost'] },
      standby: {
        image: db.image,
        user: 'postgres',
        init: true,
        command: ['sh', '-c', copy],
        healthcheck: { test: 'pg_isready', start_period: '1h' },
      },
    });
    await project.compose('up -d');
    const readFindings = async () => JSON.stringify((await project.json('doctor')).findings);
    await expect.poll(readFindings, { timeout: 90_000 }).toContain('standby has not answered since');
    expect(await readFindings()).not.toMatch(/"Wait\."|server is running/);
  });

  test('a slow start is healthy, and status --wait waits for its port', async () => {
    const code = `process.on('SIGUSR2', () => { ${listen('::')} }); console.log('compiling'); setInterval(() => {}, 9999)`;
    const project = create({ web: node(code, published) });
    await project.compose('up -d');
    expect(await project.status()).toMatchObject({
      verdict: { level: 'ok' },
      containers: [{ serviceState: 'starting' }],
    });
    expect(listProblems(await project.json('status --wait --timeout 15s'))).toEqual(['web containers.starting']);
    await project.compose('kill -s USR2 web');
    expect((await project.json('status --wait')).containers).toMatchObject([{ serviceState: 'serving' }]);
  });

  test('a container that runs between two crashes is failing', async () => {
    const project = create({ web: { ...server, command: ['sh', '-c', 'sleep 5; exit 3'], restart: 'always' } });
    await project.compose('up -d');
    await expect
      .poll(project.status, patience)
      .toMatchObject({ verdict: { level: 'degraded' }, containers: [{ state: 'running', serviceState: 'failing' }] });
  });

  test('failed requests stay the last known result until one succeeds', async () => {
    const port = await freePort();
    const code = `require('http').createServer(({ url }, response) => { console.log('GET / ' + url.slice(1)); response.end(); }).listen(3000)`;
    const project = create({ web: node(code, { ports: [`127.0.0.1:${port}:3000`] }) });
    expect((await project.paws('up .')).code).toBe(0);
    await fetch(`http://127.0.0.1:${port}/500`);
    expect((await project.status()).verdict).toMatchObject({
      level: 'ok',
      reasons: [{ code: 'containers.last-failure' }],
    });
    for (const status of [500, 500, 500]) await fetch(`http://127.0.0.1:${port}/${status}`);
    await expect
      .poll(async () => listProblems(await project.status()), patience)
      .toEqual(['web containers.requests-failing']);
    await fetch(`http://127.0.0.1:${port}/200`);
    expect((await project.status()).verdict.reasons).toEqual([]);
  });

  test.for([
    ['insert into orders select generate_series(1, 50)', "select setval('orders_id_seq', 50)", 'session'],
    ['alter table orders drop note', 'alter table orders add note text', 'session'],
    ['alter table orders rename to sales', 'create view orders as table sales; grant all on orders to shop', 'session'],
    ['revoke insert on orders from shop', 'grant insert on orders to shop', 'session'],
    // The pool closes a session after an error, and its next check hides a statement that has succeeded.
    ['alter table orders add constraint never check (false)', 'alter table orders drop constraint never', 'pool'],
  ] as const)(
    'if only failures are logged, %j stays a problem until it is repaired',
    async ([fault, repair, client]) => {
      const port = await freePort();
      const code = `const session = pool.connect();
      setInterval(() => pool.query('select 1'), 500);
      const log = ({ message }) => console.log('level=ERROR error=%j request.method=POST response.status_code=500', message);
      require('http').createServer((_, response) =>
        Promise.resolve(${client}).then((client) => client.query('insert into orders (note) values ($$1)', ['a']))
          .catch(log).then(() => response.end())).listen(3000)`;
      const web = { ...applicationService(code), init: true, ports: [`127.0.0.1:${port}:3000`] };
      web.environment.DATABASE_URL = 'postgres://shop:k3Jq8vTz1m@db/postgres';
      const project = create({ db: await database(), web });
      await project.compose('up -d --wait db');
      await sql(
        project,
        `create table orders (id serial primary key, note text); create user shop password 'k3Jq8vTz1m'`,
      );
      await sql(project, `grant all on orders, orders_id_seq to shop; ${fault}`);
      expect((await project.paws('up . --yes')).code).toBe(0);

      for (let count = 0; count < 5; count++) await fetch(`http://127.0.0.1:${port}`);
      expect(listProblems(await project.status())).toEqual(['web containers.requests-failing']);
      await sql(project, repair);
      await fetch(`http://127.0.0.1:${port}`);
      // PostgreSQL may report its counts some seconds late.
      await expect.poll(async () => listProblems(await project.status()), patience).toEqual([]);
    },
  );

  test('if only failures are logged, a failed Redis command stays a problem until it succeeds', async () => {
    const port = await freePort();
    const code = `require('http').createServer(({ url }, response) => {
      globalThis.cache ??= require('net').connect(6379, 'cache');
      cache.once('data', (reply) => {
        const text = String(reply).trim();
        if (text[0] === '-') console.log('level=ERROR error=%j request.method=POST response.status_code=500', text.slice(1));
        response.end();
      });
      cache.write(url.slice(1).replaceAll('/', ' ') + '\\r\\n');
    }).listen(3000)`;
    const project = create({
      cache: { image: await resolveImage('redis:7.4') },
      web: node(code, { init: true, ports: [`127.0.0.1:${port}:3000`] }),
    });
    expect((await project.paws('up . --yes')).code).toBe(0);
    const send = (command: string) => fetch(`http://127.0.0.1:${port}/${command}`);
    await send('set/jobs/1');
    for (let count = 0; count < 3; count++) await send('rpush/jobs/1');
    expect(listProblems(await project.status())).toEqual(['web containers.requests-failing']);
    await send('del/jobs');
    expect(listProblems(await project.status())).toEqual(['web containers.requests-failing']);
    await send('rpush/jobs/1');
    expect(listProblems(await project.status())).toEqual([]);
  });

  test('a fault that shows only once counts: a refused host name, a missing script and a rejected login', async () => {
    const logging = (...lines: string[]) =>
      node(`process.on('SIGUSR2', () => console.log(${JSON.stringify(lines.join('\n'))})); ${listen('::')}`, published);
    const project = create({
      django: logging("Invalid HTTP_HOST header: 'web:8000'.", '"GET / HTTP/1.0" 400 55'),
      nginx: logging('[error] FastCGI sent in stderr: "Primary script unknown"', '"GET / HTTP/1.1" 404 27'),
      scanned: logging('"GET / HTTP/1.0" 200 55', "Invalid HTTP_HOST header: 'x'.", '"GET / HTTP/1.0" 400 55'),
      celery: {
        ...logging('consumer: Cannot connect to redis://cache:6379/0: Authentication required..'),
        environment: { BROKER_URL: 'redis://cache:6379/0' },
      },
      cache: { image: await resolveImage('redis:7.4'), command: '--requirepass k3Jq8vTz1m' },
    });
    expect((await project.paws('up .')).code).toBe(0);
    await project.compose('kill -s USR2 django nginx scanned celery');
    expect(listProblems(await project.status())).toEqual([
      'celery containers.link-failed',
      'django containers.requests-failing',
      'nginx containers.requests-failing',
    ]);
  });

  test('a service and a server without a network are problems', async () => {
    const project = create({ db: await database(), web: node(listen('::'), published) });
    expect((await project.paws('up .')).code).toBe(0);
    for (const service of ['db', 'web'])
      await execa('docker', ['network', 'disconnect', `${project.name}_default`, `${project.name}-${service}-1`]);
    expect(listProblems(await project.status())).toEqual([
      'db postgres.network-lost',
      'undefined postgres.all-down',
      'web containers.not-serving',
    ]);
  });

  test("a row's link follows its connections, before the next inspection", async () => {
    const db = await database();
    const environment = { DATABASE_URL: 'postgres://postgres:example@db/postgres' };
    const project = create({
      db,
      web: { ...server, image: db.image, entrypoint: [], environment, labels: { 'paws-top.system': 'none' } },
    });
    await project.compose('up -d --wait');
    const screen = openTerminal({ args: ['--project', project.name] });
    onTestFinished(screen.quit);
    await screen.waitFor(/web .*→ db/, patience.timeout);
    const session = project.exec('web', 'psql', environment.DATABASE_URL, '-c', 'select pg_sleep(8)');
    await screen.waitFor(/web .*✔ db/, 12_000);
    await session;
    // The clients' pane has an arrow in every state.
    await screen.waitFor(/web +running .*→ db/, 12_000);
  });
}

if (runsLongScenarios()) {
  test("a stopped service is a problem while another one's variable has its address", async () => {
    const environment = { API_URL: 'http://api:3000', DATABASE_URL: 'postgres://mail:secret@example.test/shop' };
    const project = create({ api: server, mail: server, web: { ...server, environment } });
    await project.compose('up -d');
    expect(await project.paws('stop mail --yes')).toMatchObject({ code: 0 });
    expect((await project.status()).verdict.level).toBe('ok');
    await project.paws('stop api --yes');
    expect((await project.status()).verdict).toMatchObject({
      level: 'degraded',
      reasons: expect.arrayContaining([expect.objectContaining({ text: expect.stringMatching(/api.*web depends/) })]),
    });
  });
}

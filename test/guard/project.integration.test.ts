/** What the guard says about a user's real project, and what `down` leaves. */

import { chmodSync } from 'node:fs';
import { execa } from 'execa';
import { expect, onTestFinished, test } from 'vitest';
import { lockStack } from '../../source/journal/stack-lock.ts';
import { after, createProject, job, type OwnProject, server, variable } from '../changes/compose/own-project.ts';
import { database, dockerfile, sql } from '../changes/compose/shop.ts';
import { withActions } from '../helpers/action-driver.ts';
import { resolveImage } from '../platform/images/stand-ins.ts';
import { runsLongScenarios, selectRows } from '../setup/long-scenarios.ts';

const docker = async (line: string): Promise<string> => (await execa('docker', line.split(' '))).stdout;

function projectWith(services: object, volumes: object = {}): OwnProject {
  const project = createProject({ 'compose.yaml': { services, volumes }, Dockerfile: dockerfile, version: '1' });
  onTestFinished(project.remove, 60_000);
  return project;
}

/** Returns the container's only volume, which is removed after the test. */
async function trackVolume({ name }: OwnProject, service: string): Promise<string> {
  const [mount] = JSON.parse(await docker(`inspect ${name}-${service}-1`))[0].Mounts;
  onTestFinished(async () => void (await execa('docker', ['volume', 'rm', mount.Name], { reject: false })));
  return mount.Name;
}

async function expectExit(project: OwnProject, line: string, expected = 0): Promise<string> {
  const { code, stderr } = await project.paws(line);
  expect(code, stderr).toBe(expected);
  return stderr;
}

test('no action that follows a plan loses data without consent', async () => {
  const environment = { DATA_DIR: variable('DIRECTORY:-/data/default') };
  const project = projectWith(
    {
      store: { build: '.', volumes: ['first:/var/lib/store'] },
      seed: { ...job, volumes: ['first:/var/lib/store'] },
      web: { ...server, ...after('seed') },
      search: { ...server, environment, volumes: ['index:/data'] },
    },
    { first: null, index: null },
  );
  project.write('.paws-top.yaml', { jobs: { seed: 'always' } });
  await project.compose('up -d', { DIRECTORY: '/data/mine' });
  await project.waitForExit('seed');
  await project.exec('store', 'touch', '/var/lib/store/marker');

  async function expectRefusal(id: string, on?: string): Promise<void> {
    const { result, events } = await project.watch(() =>
      withActions(({ act }) => act(id, { ...(on && { on }), choice: 'go' }), project.name),
    );
    expect(result.preview.refused).toBeNull();
    // A choice with an input only opens the dialog again.
    const choices = result.preview.choices.filter(({ input }) => input === undefined);
    const [cancel, ...others] = choices.map((choice) => choice.id);
    expect([id, cancel, result.progress.stage, events]).toEqual([id, 'leave', 'failed', {}]);
    expect(others).toContain('go+allow-data-loss');
    expect(others.filter((choice) => !choice.includes('+allow-data-loss'))).toEqual([]);
  }

  await expectRefusal('stack.reset-variables');
  project.write('.env', 'DIRECTORY=/data/mine');
  project.edit('compose.yaml', 'first:', 'second:');
  await expectRefusal('stack.apply');
  await expectRefusal('container.rebuild', 'store');
  await expectRefusal('container.run-again', 'seed');
  await docker(`stop ${project.name}-store-1`);
  await expectRefusal('stack.up');

  // Start service replaces no server, so the edit does not reach the container.
  await withActions(({ act }) => act('container.up', { on: 'store' }), project.name);
  expect(await project.exec('store', 'ls', '/var/lib/store')).toBe('marker');
});

test('an image with another data directory needs consent', async () => {
  const db = { ...(await database()), volumes: [] };
  const project = projectWith({ db });
  await project.compose('up -d --wait');
  await sql(project, 'CREATE TABLE orders AS SELECT 42');
  project.edit('compose.yaml', db.image, await resolveImage('postgres:18'));
  expect(await expectExit(project, 'up . --yes', 1)).toContain('--allow-data-loss');
  expect(await sql(project, 'TABLE orders')).toBe('42');
});

test('a removal names the data that it leaves behind, and asks about a cache only if that has keys and is removed alone', async () => {
  const project = projectWith({
    solr: { ...server, volumes: ['/var/solr'] },
    mysql: { ...server, volumes: ['/var/lib/mysql'], profiles: ['sql'] },
    queue: { ...server, volumes: ['/var/lib/rabbitmq'] },
    client: { ...server, volumes: ['/var/lib/mysql'], depends_on: ['solr'] },
    cache: { image: await resolveImage('redis:7.4') },
  });
  await project.compose('--profile sql up -d');
  const [solr, mysql, queue, client, cache] = await Promise.all(
    ['solr', 'mysql', 'queue', 'client', 'cache'].map((service) => trackVolume(project, service)),
  );
  await project.exec('solr', 'touch', '/var/solr/marker');
  await project.exec('mysql', 'touch', '/var/lib/mysql/marker');
  await project.exec('queue', 'mkdir', '-p', '/var/lib/rabbitmq/mnesia/node');
  await project.exec('queue', 'touch', '/var/lib/rabbitmq/mnesia/node/marker');

  await expectExit(project, 'profile --remove sql --yes', 1);
  const { code, stdout, stderr } = await project.paws('profile --remove sql --yes --allow-data-loss');
  expect([code, stdout + stderr]).toEqual([0, expect.stringContaining(String(mysql))]);
  expect(await expectExit(project, 'down . --service solr --yes')).toContain(solr);
  expect(await project.running()).toEqual(['cache-1', 'client-1', 'queue-1']);
  const { effects } = await withActions(({ preview }) => preview('container.remove', 'queue'), project.name);
  expect(effects.join()).toContain(`(${queue?.slice(0, 12)}…)`);

  await project.exec('cache', 'redis-cli', '-n', '3', 'set', 'order', '1');
  expect(await expectExit(project, 'down . --service cache --yes', 1)).toContain(cache);
  await project.exec('cache', 'redis-cli', 'flushall');
  expect(await expectExit(project, 'down . --service cache --dry-run')).not.toContain(cache);
  await project.exec('cache', 'redis-cli', 'set', 'order', '1');
  const output = await expectExit(project, 'down . --yes');
  expect(output).toContain(cache);
  expect(output).toContain(queue);
  expect(output).not.toContain(client);
});

test.each(selectRows(['running', 'down']))(
  'down --volumes of a project that is %s keeps undeclared and external volumes, and a bystander with its label and network',
  async (state) => {
    const web = { ...server, volumes: ['beta:/beta', 'shared:/shared'] };
    const project = projectWith({ web }, { beta: null, shared: null });
    const { name } = project;
    const label = `com.docker.compose.project=${name}`;
    await docker(`volume create --label ${label} ${name}_alpha`);
    await project.compose('up -d');
    await docker(
      `run -d --name ${name}-bystander --label ${label} --network ${name}_default ${server.image} sleep 600`,
    );
    project.edit('compose.yaml', 'shared: null', `shared: { external: true, name: ${name}_shared }`);
    if (state === 'down') await project.compose('down');

    const output = await expectExit(project, 'down . --volumes --yes --allow-data-loss');
    expect(output).toMatch(/Keeps \S+_alpha.*_shared/);
    expect(output).toMatch(/warning: .*_default/);
    expect(await project.running()).toEqual(['bystander']);
    const volumes = await docker(`volume ls --quiet --filter label=${label}`);
    expect(volumes.split('\n').sort()).toEqual([`${name}_alpha`, `${name}_shared`]);
  },
);

test("down --volumes spares an unused profile and a namesake's services, and refuses broken files", async () => {
  const web = { ...server, volumes: ['web:/files'] };
  const tools = { ...server, volumes: ['tools:/files'], profiles: ['tools'] };
  const project = projectWith({ web, tools }, { web: null, tools: null });
  const namesake = createProject({ 'compose.yaml': { services: { mail: server } } }, project.name);
  onTestFinished(namesake.remove, 60_000);
  await project.compose('run --rm tools true');
  await project.compose('up -d');
  await namesake.compose('up -d');

  project.edit('compose.yaml', 'services:', 'services: [');
  await expectExit(project, 'down . --volumes --yes --allow-data-loss', 1);
  project.edit('compose.yaml', 'services: [', 'services:');
  await expectExit(project, 'down . --volumes --yes --allow-data-loss');
  expect(await project.running()).toEqual(['mail-1']);
  expect(await docker(`volume ls --quiet --filter name=${project.name}`)).toBe(`${project.name}_tools`);
});

test("a drill's lock stops a removal, however the project is named", async () => {
  const project = projectWith({ web: server });
  await project.compose('up -d');
  const env = { XDG_STATE_HOME: `${project.folder}/state` };
  const lock = await lockStack(env, project.name);
  onTestFinished(() => lock.release());

  for (const line of ['down . --yes', 'down . --service web --yes', `down --project ${project.name} --yes`])
    expect(await project.paws(line, env)).toMatchObject({
      code: 1,
      stderr: expect.stringContaining(`process ${process.pid}`),
    });
  expect(await project.running()).toEqual(['web-1']);
});

test("a job that only runs psql has no data in its image's volumes, unlike one that leaves a file", async () => {
  const { image } = await database();
  const deepFile = 'cd $$PGDATA; mkdir $$(seq 40); touch last';
  const project = projectWith({
    seed: { image, command: 'psql --version' },
    dump: { image, command: ['sh', '-c', deepFile] },
  });
  await project.compose('up');
  const output = await expectExit(project, 'down . --dry-run');
  expect(output).toMatch(/dump .*anonymous volume/);
  expect(output).not.toMatch(/seed .*anonymous volume/);
});

if (runsLongScenarios()) {
  test('RabbitMQ is not replaced under another host name, and the advised one keeps its queues', async () => {
    const script =
      'mkdir -p /var/lib/rabbitmq/mnesia/rabbit@$(uname -n); touch /var/lib/rabbitmq/mnesia/rabbit@$(uname -n)/queue';
    const queue = {
      ...server,
      command: '/rabbitmq-server',
      volumes: ['mq:/var/lib/rabbitmq', './start:/rabbitmq-server:ro'],
    };
    const project = projectWith({ queue }, { mq: null });
    project.write('start', `#!/bin/sh\n${script}\ntrap "exit 0" TERM; sleep 10000 & wait\n`);
    chmodSync(`${project.folder}/start`, 0o755);
    await project.compose('up -d');
    const listNodes = () => project.exec('queue', 'find', '/var/lib/rabbitmq', '-name', 'queue');
    await expect.poll(listNodes).not.toBe('');
    const nodes = await listNodes();

    const environment = { MODE: 'new' };
    project.write('compose.override.yaml', { services: { queue: { environment } } });
    const [, hostname] = /hostname: "(\w+)"/.exec(await expectExit(project, 'up . --yes', 1)) ?? [];
    project.write('compose.override.yaml', { services: { queue: { environment, hostname } } });
    await expectExit(project, 'up . --yes');
    expect(await listNodes()).toBe(nodes);
  });

  test('appendonly needs consent after down, if only a snapshot has the keys', async () => {
    const image = await resolveImage('redis:7.4');
    const redisOn = (volume: string) => ({
      image,
      command: 'redis-server --appendonly no',
      volumes: [`${volume}:/data`],
    });
    const project = projectWith(
      { saved: redisOn('saved'), blank: redisOn('blank'), logged: redisOn('logged') },
      { saved: null, blank: null, logged: null },
    );
    async function enableLog(service: string): Promise<void> {
      await project.exec(service, 'redis-cli', 'config', 'set', 'appendonly', 'yes');
      const readStatus = () => project.exec(service, 'redis-cli', 'info', 'persistence');
      await expect.poll(readStatus, { timeout: 30_000 }).toMatch(/aof_rewrite_in_progress:0\s+aof_rewrite_scheduled:0/);
    }

    await expectExit(project, 'up . --yes');
    for (const service of ['saved', 'logged']) await project.exec(service, 'redis-cli', 'set', 'order', '42');
    await enableLog('logged');
    await expectExit(project, 'down . --yes');
    project.edit('compose.yaml', 'appendonly no', 'appendonly yes');
    const refusal = await expectExit(project, 'up . --yes', 1);
    expect(refusal.match(/\w+(?= would start empty)/g)).toEqual(['saved']);
    expect(await docker(`ps --all --quiet --filter volume=${project.name}_saved`)).toBe('');

    project.edit('compose.yaml', 'appendonly yes', 'appendonly no');
    await expectExit(project, 'up . --yes');
    // This run of `logged` had appendonly off too, so its append-only file of the first run is outdated.
    for (const service of ['saved', 'logged']) await enableLog(service);
    await expectExit(project, 'down . --yes');
    project.edit('compose.yaml', 'appendonly no', 'appendonly yes');
    await expectExit(project, 'up . --yes');
    expect(await project.exec('saved', 'redis-cli', 'get', 'order')).toBe('42');
  });
}

/** The screen's actions change what their plan shows, and nothing else. */
import { expect, onTestFinished, test } from 'vitest';
import { withActions } from '../../helpers/action-driver.ts';
import {
  after,
  created,
  createProject,
  job,
  type OwnProject,
  removed,
  replaced,
  server,
  variable,
} from './own-project.ts';
import { database, dockerfile, sql } from './shop.ts';

function projectWith(services: object, files: Parameters<typeof createProject>[0] = {}, name?: string): OwnProject {
  const project = createProject({ 'compose.yaml': { services, volumes: { data: null } }, ...files }, name);
  onTestFinished(project.remove, 60_000);
  return project;
}

/** Takes the first choice of the dialog, as Enter does. */
async function act(project: OwnProject, id: string, on?: string, choice?: string) {
  const { result, events } = await project.watch(() =>
    withActions((driver) => driver.act(id, { ...(on && { on }), ...(choice && { choice }) }), project.name),
  );
  const { stage, result: message, output } = result.progress;
  return { events, outcome: stage === 'done' ? stage : message, output, effects: result.preview.effects.join('\n') };
}
const preview = (project: OwnProject, id: string, on?: string) =>
  withActions((driver) => driver.preview(id, on), project.name);

async function wouldReplaceWeb(project: OwnProject, flags = ''): Promise<boolean> {
  const { stdout, stderr } = await project.compose(`--dry-run up --no-start${flags}`);
  return /web-1 +Recreate/.test(stdout + stderr);
}

test("the shell's values stay through a recreation and an edit, until they are reset", async () => {
  const environment = { FLAG: variable('FLAG:-off'), TOKEN: variable('TOKEN:?'), MODE: 'dev' };
  const project = projectWith({ web: { ...server, environment }, mail: { ...server, environment } });
  await project.compose('up -d', { TOKEN: 'hush-$-hush' });
  const start = await project.paws('up . --service web --yes', { FLAG: 'on', TOKEN: 'hush-$-hush' });
  expect(start.code, start.stderr).toBe(0);

  const recreation = await act(project, 'container.recreate', 'web');
  expect([recreation.outcome, recreation.events]).toEqual(['done', { 'web-1': replaced }]);
  expect(recreation.effects).not.toContain('hush');

  project.edit('compose.yaml', 'MODE: dev', 'MODE: test');
  expect((await act(project, 'stack.apply')).effects).toContain('variable MODE.');
  expect(await project.variablesOf('web')).toEqual(
    expect.arrayContaining(['FLAG=on', 'TOKEN=hush-$-hush', 'MODE=test']),
  );
  expect(await project.variablesOf('mail')).toContain('FLAG=off');

  project.write('.env', "TOKEN='hush-$-hush'");
  expect((await act(project, 'stack.reset-variables')).events).toEqual({ 'web-1': replaced });
  expect(await project.variablesOf('web')).toContain('FLAG=off');

  project.edit('compose.yaml', 'FLAG:-off', 'FLAG:-auto');
  expect((await act(project, 'stack.apply')).events).toEqual({ 'web-1': replaced, 'mail-1': replaced });
});

test('each service is recreated from its own files, which the plan names', async () => {
  const define = (tree: string) => ({
    store: { ...server, environment: { TREE: tree } },
    web: { ...server, environment: { TREE: tree } },
  });
  const first = projectWith(define('first'), { 'docs.yaml': { services: { docs: server } } });
  const second = projectWith(define('second'), {}, first.name);
  await first.compose('up -d');
  await second.compose('up -d web');
  await first.compose('-f docs.yaml up -d');

  const files = {
    store: `${first.folder}/compose.yaml`,
    web: `${second.folder}/compose.yaml`,
    docs: `${first.folder}/docs.yaml`,
  };
  for (const [service, file] of Object.entries(files)) {
    const { events, effects } = await act(first, 'container.recreate', service);
    expect(events).toEqual({ [`${service}-1`]: replaced });
    expect(effects).toContain(file);
  }
  expect(await first.variablesOf('store')).toContain('TREE=first');
  expect(await first.variablesOf('web')).toContain('TREE=second');
});

test('the scale, a changed dependency and a finished job survive a recreation', async () => {
  const project = projectWith({
    migrate: job,
    worker: { ...server, ...after('migrate'), environment: { A: 'old' } },
    web: { ...server, depends_on: ['worker'] },
  });
  project.write('.paws-top.yaml', { jobs: { migrate: 'manual' } });
  await project.compose('up -d --scale worker=3');
  expect((await act(project, 'container.recreate', 'web')).events).toEqual({ 'web-1': replaced });
  project.edit('compose.yaml', 'A: old', 'A: new');
  expect((await act(project, 'container.recreate', 'web')).events).toEqual({ 'web-1': replaced });
  expect((await act(project, 'container.recreate', 'worker')).events).toEqual({
    'worker-1': replaced,
    'worker-2': replaced,
    'worker-3': replaced,
  });
  // Older versions of Compose replace a container that was created without its dependencies once more.
  const { effects } = await preview(project, 'stack.apply');
  expect(effects.join().includes('Replaces')).toBe(await wouldReplaceWeb(project, ' --scale worker=3'));
});

test('a start fails with the job that its services wait for, and goes on once the job is corrected', async () => {
  const project = projectWith({
    init: { ...job, command: ['sh', '-c', 'echo no such table; exit 1'] },
    web: { ...server, ...after('init') },
  });
  await expect(project.compose('up -d')).rejects.toThrow();
  const { events, outcome, output } = await act(project, 'stack.up');
  expect({ events, outcome, output }).toEqual({
    events: { 'init-1': 'start' },
    outcome: expect.stringContaining('init-1'),
    output: expect.arrayContaining(['no such table']),
  });

  project.edit('compose.yaml', 'exit 1', 'exit 0');
  const web = (await wouldReplaceWeb(project)) ? 'create destroy start' : 'start';
  expect((await act(project, 'stack.apply')).events).toEqual({ 'init-1': 'create destroy start', 'web-1': web });
});

test('a start repeats no manual job and enables no profile, and a job runs again when it is chosen', async () => {
  const project = projectWith({
    migrate: job,
    reset: { ...job, profiles: ['danger'] },
    mysql: { ...server, profiles: ['mysql'] },
    unconfigured: { image: `app:${variable('UNSET_TAG')}`, profiles: ['other'] },
    web: { ...server, ...after('migrate') },
    worker: { ...server, depends_on: { mysql: { condition: 'service_started', required: false } } },
  });
  project.write('.paws-top.yaml', { jobs: { migrate: 'manual' } });
  await project.compose('--profile danger up -d');
  await project.compose('stop web');
  await project.compose('rm --stop --force worker');
  expect((await act(project, 'stack.up')).events).toEqual({ 'web-1': 'start', 'worker-1': created });
  expect((await act(project, 'container.run-again', 'reset')).events).toEqual({ 'reset-1': 'start' });
});

test('a database that would get another volume needs consent', async () => {
  const project = projectWith({ db: await database() });
  await project.compose('up -d --wait');
  await sql(project, 'CREATE TABLE orders AS SELECT 42 AS id');

  for (const override of [
    { volumes: { data: { name: `${project.name}_other` } } },
    { services: { db: { environment: { PGDATA: '/var/lib/postgresql/data/new' } } } },
  ]) {
    project.write('compose.override.yaml', override);
    for (const { choices } of [
      await preview(project, 'container.recreate', 'db'),
      await preview(project, 'stack.apply'),
    ])
      expect(choices.filter(({ input }) => input === undefined).map(({ id }) => id)).toEqual([
        'leave',
        expect.stringMatching(/\+allow-data-loss$/),
        expect.stringMatching(/\+allow-data-loss\+after-snapshot$/),
      ]);
  }

  project.write('compose.override.yaml', 'services: {}');
  project.edit('compose.yaml', ' data:', ' branch:');
  const { result, events } = await project.watch(() => project.paws('up . --yes'));
  expect([result.code, events]).toEqual([1, {}]);
  expect(result.stderr).toMatch(/_branch.*_data.*--allow-data-loss/s);
  expect(await sql(project, 'TABLE orders')).toBe('42');
  expect((await project.watch(() => project.paws('up . --yes --allow-data-loss'))).events).toEqual({
    'db-1': replaced,
  });
});

test('no second server starts on the data of a renamed service, or of another profile', async () => {
  const db = await database();
  const project = projectWith({ db, next: { ...db, profiles: ['next'] } });
  await project.compose('up -d');
  for (const line of ['up . --service next --yes', 'up . --yes --allow-data-loss']) {
    const { result, events } = await project.watch(() => project.paws(line));
    expect([result.code, events]).toEqual([1, {}]);
    expect(result.stderr).toContain(`stop ${project.name}-db-1`);
    project.edit('compose.yaml', '  db:', '  postgres:');
  }
});

test('a changed network stops no neighbour', async () => {
  const project = projectWith({ api: server, web: { ...server, depends_on: ['api'] } });
  await project.compose('up -d');
  project.write('compose.override.yaml', {
    networks: { default: { driver_opts: { 'com.docker.network.driver.mtu': '1400' } } },
  });

  // Compose replaces a changed network since 2.31.
  const { stderr } = await project.compose('--dry-run up --no-start').catch((error) => error);
  const { result, events } = await project.watch(() => preview(project, 'container.recreate', 'web'));
  expect(events).toEqual({});
  if (/Network \S+ +Remov/.test(stderr)) expect(result.refused).toContain(`${project.name}_default`);
  else expect((await act(project, 'container.recreate', 'web')).events).toEqual({ 'web-1': replaced });
  expect(await project.running()).toEqual(['api-1', 'web-1']);
});

test('taking down names a running one-off job, says only what applies, and works with a broken file', async () => {
  const project = projectWith({ web: server, flower: { ...server, profiles: ['flower'] } });
  await project.compose('--profile flower up -d');
  await project.compose(`run --detach --name ${project.name}-console web`);
  expect((await preview(project, 'stack.down')).effects.join()).not.toMatch(/leadership|data/i);

  project.write('compose.yaml', 'oops: [');
  const { events, effects, outcome } = await act(project, 'stack.down');
  expect([outcome, events]).toEqual(['done', { 'web-1': removed, 'flower-1': removed, console: removed }]);
  expect(effects).toMatch(/3 containers.*-console/);
});

test('a recreation warns of synced files, and a failed build leaves the container running', async () => {
  const develop = { watch: [{ action: 'sync', path: 'version', target: '/version' }] };
  const project = projectWith({ web: { build: '.', develop } }, { Dockerfile: dockerfile, version: 'v1' });
  await project.compose('up -d');
  expect((await preview(project, 'container.recreate', 'web')).effects.join()).toContain('docker compose watch');

  project.write('Dockerfile', `${dockerfile}RUN echo error in line $((3 + 4)); false`);
  const { events, output } = await act(project, 'container.rebuild', 'web');
  expect(events).toEqual({});
  expect(output?.join()).toContain('error in line 7');
});

test('services that restart with another, or share its network, follow it and are named', async () => {
  const project = projectWith({
    api: server,
    backend: { ...server, depends_on: { api: { condition: 'service_started', restart: true } } },
    sidecar: { ...server, network_mode: 'service:api' },
  });
  await project.compose('up -d');
  expect((await preview(project, 'container.restart', 'api')).effects.join()).toMatch(/backend.*depends_on/);
  const { outcome, events } = await act(project, 'container.recreate', 'api');
  expect([outcome, events]).toEqual(['done', { 'api-1': replaced, 'backend-1': 'kill start', 'sidecar-1': replaced }]);
  expect((await preview(project, 'stack.apply')).commands).toEqual([]);
});

/** What the built commands do with a PostgreSQL whose only copy is in an anonymous volume, while the engine fails. */

import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { created, createProject, job, type OwnProject, replaced, server } from '../changes/compose/own-project.ts';
import { database } from '../changes/compose/shop.ts';
import { type FaultRule, startFaultyEngine } from '../helpers/faulty-engine.ts';

let shop: OwnProject;
let databaseId: string;

beforeAll(async () => {
  const db = { ...(await database()), volumes: ['/var/lib/postgresql/data'] };
  shop = createProject({ 'compose.yaml': { services: { db } } });
  await shop.compose('up -d --wait');
  databaseId = (await shop.compose('ps --quiet db')).stdout;
}, 180_000);
afterAll(() => shop.remove(), 60_000);

const inspectionFails = (): FaultRule => ({ fault: '500', match: new RegExp(`/containers/${databaseId}/json`) });

async function runWithFault(project: OwnProject, line: string, rule: FaultRule) {
  const engine = await startFaultyEngine();
  onTestFinished(() => engine.close());
  const fault = engine.inject(rule);
  const result = await project.paws(line, { DOCKER_HOST: engine.address });
  expect(fault.hits()).toBeGreaterThan(0);
  expect(engine.malformed).toEqual([]);
  return result;
}

test('status names the failed inspection, and concludes nothing else about the container', async () => {
  const { code, stdout } = await runWithFault(shop, 'status --json', inspectionFails());
  const { stack, verdict, containers } = JSON.parse(stdout);
  const problems = verdict.reasons.filter(({ level }: { level: string }) => level !== 'ok');
  expect(problems).toMatchObject([{ code: 'engine.container-not-inspected', member: 'db' }]);
  expect(containers).toMatchObject([{ id: databaseId, state: 'running' }]);
  expect([stack, code]).toEqual([shop.name, 3]);
});

test.each(['down . --yes', 'down . --volumes --yes', 'up . --yes'])('%s changes nothing', async (line) => {
  const { result, events } = await shop.watch(() => runWithFault(shop, line, inspectionFails()));
  expect(result).toMatchObject({ code: 1, stderr: expect.stringContaining(`cannot inspect ${shop.name}-db-1`) });
  expect(events).toEqual({});
});

test('down changes nothing if a volume cannot be inspected', async () => {
  const rule = { fault: '500', match: 'GET /volumes/{id}' } as const;
  const { result, events } = await shop.watch(() => runWithFault(shop, 'down . --yes', rule));
  expect(result).toMatchObject({ code: 1, stderr: expect.stringContaining('inspect volume') });
  expect(events).toEqual({});
});

test('down stops when Compose fails', async () => {
  const rule = { fault: '500', match: 'POST /containers/{id}/stop', times: 1 } as const;
  const { result, events } = await shop.watch(() =>
    runWithFault(shop, 'down . --volumes --yes --allow-data-loss', rule),
  );
  expect(result.code, result.stderr).toBe(1);
  expect(events).toEqual({});
});

test("another project's container does not get in the way", async () => {
  const other = createProject({ 'compose.yaml': { services: { web: server } } });
  onTestFinished(other.remove, 60_000);
  await other.compose('up -d');
  const { code, stderr } = await runWithFault(other, 'down . --yes', inspectionFails());
  expect(code, stderr).toBe(0);
  expect(await other.running()).toEqual([]);
});

test('up does not guess whether a service that has exited is a finished job', async () => {
  const project = createProject({ 'compose.yaml': { services: { seed: job } } });
  onTestFinished(project.remove, 60_000);
  await project.compose('up');
  const rule = { fault: '500', match: /\/events\?.*until=/ } as const;
  const { result, events } = await project.watch(() => runWithFault(project, 'up . --yes', rule));
  expect(result).toMatchObject({ code: 1, stderr: expect.stringContaining('read events') });
  expect(events).toEqual({});
});

test('--allow-data-loss changes the other services, but not the one that cannot be inspected', async () => {
  const define = (revision: number) => ({
    services: {
      store: { ...server, profiles: ['store'], labels: { revision } },
      web: { ...server, profiles: ['store'], depends_on: ['store'], labels: { revision } },
      tool: { ...server, profiles: ['tools'] },
    },
  });
  const project = createProject({ 'compose.yaml': define(1) });
  onTestFinished(project.remove, 60_000);
  await project.compose('--profile store up -d');
  const { stdout: id } = await project.compose('--profile store ps --quiet store');
  project.write('compose.yaml', define(2));
  const rule = { fault: '500', match: new RegExp(`/containers/${id}/json`) } as const;
  const run = (line: string) => project.watch(() => runWithFault(project, `${line} --yes --allow-data-loss`, rule));

  for (const line of ['up . --service store', 'profile --remove store']) {
    const { result, events } = await run(line);
    expect([result.code, events], result.stderr).toEqual([1, {}]);
    expect(result.stderr).toContain(`cannot inspect ${project.name}-store-1`);
    expect(result.stderr).not.toContain('--allow-data-loss');
  }

  const up = await run('up .');
  expect([up.result.code, up.events], up.result.stderr).toEqual([0, { 'web-1': replaced }]);
  expect(up.result.stderr).toContain(`cannot inspect ${project.name}-store-1`);
  const profile = await run('profile --add tools');
  expect([profile.result.code, profile.events], profile.result.stderr).toEqual([0, { 'tool-1': created }]);

  // The service and its profile are not forgotten, so its edit is applied once it can be inspected.
  const later = await project.watch(() => project.paws('up . --yes'));
  expect(later.events['store-1'], later.result.stderr).toBe(replaced);
});

test('--allow-data-loss removes a container that cannot be inspected', async () => {
  const { code, stderr } = await runWithFault(shop, 'down . --volumes --yes --allow-data-loss', inspectionFails());
  expect(code, stderr).toBe(0);
  expect(await shop.running()).toEqual([]);
});

import type { IncomingMessage, ServerResponse } from 'node:http';
import { expect, onTestFinished, test } from 'vitest';
import { connectEngines } from '../../../source/platform/docker/connect.ts';
import { slotChangeEvents } from '../../../source/platform/docker/swarm/events.ts';
import type { SwarmNode, SwarmTask } from '../../../source/platform/docker/swarm/manager.ts';
import { buildSwarmSlots } from '../../../source/platform/docker/swarm/slots.ts';
import { errorWith } from '../error-with.ts';
import { standardEngineRoutes, startFakeHttpEngine } from '../http-engine.ts';
// Recorded from Docker 20.10 and shortened: a killed task and its replacement.
import answers from './answers.json' with { type: 'json' };

const [killed, successor] = answers.tasks as unknown as [SwarmTask, SwarmTask];
const [node] = answers.nodes as unknown as [SwarmNode];
const name = 'paws_redis1.1';
const idOf = (task: SwarmTask): string => task.Status.ContainerStatus?.ContainerID ?? '';
const as = (task: SwarmTask, status: Partial<SwarmTask['Status']>): SwarmTask => ({
  ...task,
  Status: { ...task.Status, ...status },
});
const slots = (tasks: readonly SwarmTask[], on = node) =>
  buildSwarmSlots([], { ...answers, tasks, nodes: [on], images: {} }, null);
const containers = (...given: Parameters<typeof slots>) => slots(...given).map(({ details }) => details.container);

/** Connects to a fake manager whose node runs the containers of `own`. `posts` records its POST requests. */
async function connected(tasks: readonly SwarmTask[], own: readonly SwarmTask[] = []) {
  const inspected = own.map((task) => ({
    Id: idOf(task),
    State: { Status: task.Status.State === 'running' ? 'running' : 'exited' },
    Config: {
      Labels: { 'com.docker.swarm.task.name': `${name}.${task.ID}`, 'com.docker.swarm.service.name': 'paws_redis1' },
    },
  }));
  const routes: Record<string, unknown> = {
    ...standardEngineRoutes,
    '/info': { Name: 'm', Swarm: { NodeID: own.length > 0 ? node.ID : 'another', ControlAvailable: true } },
    '/tasks': tasks,
    '/services': answers.services,
    '/nodes': [node],
    '/containers/json': inspected.map(({ Id }) => ({ Id })),
    ...Object.fromEntries(inspected.map((response) => [`/containers/${response.Id}/json`, response])),
    [`/containers/${idOf(successor)}/stop`]: {},
  };
  const { address, server } = await startFakeHttpEngine(routes);
  const posts: unknown[] = [];
  server.on('request', ({ method, url }: IncomingMessage) => method === 'POST' && posts.push(url));
  const engine = await connectEngines({ host: address, env: {} });
  onTestFinished(engine.close);
  return { platform: engine, posts, routes };
}

test('a slot shows its newest task, regardless of the order of the list', () => {
  const expected = [{ name, id: idOf(successor), service: 'redis1', project: 'paws', host: 'a', state: 'running' }];
  expect(containers([killed, successor])).toMatchObject(expected);
  expect(containers([successor, killed])).toMatchObject(expected);
});

test("a task's exit is reported, and then nothing until its replacement starts", () => {
  const [alive, dead] = [slots([as(killed, { State: 'running' })]), slots([killed])];
  const waiting = slots([killed, as(successor, { State: 'ready' })]);
  expect(slotChangeEvents(alive, dead, 0)).toMatchObject([{ name, type: 'exited', exitCode: 137 }]);
  expect(slotChangeEvents(dead, waiting, 0)).toEqual([]);
  expect(slotChangeEvents(waiting, slots([killed, successor]), 0)).toMatchObject([
    { containerId: idOf(successor), type: 'started' },
    { containerId: idOf(killed), type: 'removed' },
  ]);
});

test.each([
  ['no suitable node (1 node not available)', { Spec: { Availability: 'drain' } }, 'node a is drained'],
  ['no suitable node (1 node not available)', { Status: { State: 'down' } }, 'node a is down'],
  ['No such image: cache', {}, 'No such image: cache'],
])('the reason why no replacement starts is reported: %s', (Err, change, text) => {
  const waiting = as(successor, { State: 'pending', Err, ContainerStatus: {} });
  expect(containers([killed, waiting], { ...node, ...change })[0]?.notice?.text).toContain(text);
});

test('templates are expanded as on the node', () => {
  const ContainerSpec = { Image: 'db', Hostname: 'db{{.Task.Slot}}', Env: ['AT={{ .Node.Hostname }} {{.No.Such}}'] };
  const [slot] = slots([{ ...successor, Spec: { ContainerSpec } }]);
  expect(slot?.details).toMatchObject({ hostname: 'db1', env: { AT: 'a {{.No.Such}}' } });
});

test("a task's container is never restarted, and a replaced one is reported as gone", async () => {
  const { platform: engine, posts } = await connected([killed, successor], [killed, successor]);
  expect(await engine.inspect(idOf(killed))).toBeNull();
  await engine.control.start(name);
  await engine.control.start(idOf(killed));
  await engine.control.restart(name);
  expect(posts).toEqual([`/containers/${idOf(successor)}/stop`]);
});

test('an action that cannot be performed or undone is refused with the reason', async () => {
  const remote = await connected([successor]);
  await expect(remote.platform.control.kill(name)).rejects.toThrow(
    errorWith('precondition.swarm-unsupported', '--host ssh://a'),
  );
  const once = await connected(
    [{ ...successor, Spec: { ...successor.Spec, RestartPolicy: { Condition: 'none' } } }],
    [successor],
  );
  await expect(once.platform.control.kill(name)).rejects.toThrow(
    errorWith('precondition.swarm-unsupported', /restart condition.*none/),
  );
  await expect(once.platform.control.disconnect(name, 'paws_default')).rejects.toThrow(
    errorWith('precondition.swarm-unsupported', 'partition'),
  );
  const abandoned = await connected([killed], [killed]);
  await expect(abandoned.platform.control.start(name)).rejects.toThrow(
    errorWith('precondition.swarm-not-restarting', 'docker service update --force paws_redis1'),
  );
});

test('if no manager responds, tasks keep their last known state and get a notice', async () => {
  const { platform: engine, routes } = await connected([successor]);
  await engine.list();
  routes['/tasks'] = (_: unknown, response: ServerResponse) => response.writeHead(500).end('{"message":"no leader"}');
  expect(await engine.list()).toMatchObject([{ container: { name, state: 'running', notice: { level: 'unknown' } } }]);
});

test("a task that cannot be inspected is listed with its slot's name, service and stack", async () => {
  const { platform: engine, routes } = await connected([successor], [successor]);
  const id = idOf(successor);
  const Labels = { 'com.docker.swarm.task.name': `${name}.${successor.ID}` };
  routes['/containers/json'] = [{ Id: id, Names: [`/${name}.${successor.ID}`], State: 'running', Labels }];
  routes[`/containers/${id}/json`] = (_: unknown, response: ServerResponse) => response.writeHead(500).end('{}');
  expect(await engine.listAll?.()).toMatchObject([
    { container: { id, name, service: 'redis1', project: 'paws' }, failure: expect.anything() },
  ]);
});

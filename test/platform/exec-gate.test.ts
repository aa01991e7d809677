import type { IncomingMessage, ServerResponse } from 'node:http';
import { expect, onTestFinished, test } from 'vitest';
import { connectEngines } from '../../source/platform/docker/connect.ts';
import { hangs, standardEngineRoutes, startFakeHttpEngine } from './http-engine.ts';

type Handler = (response: ServerResponse) => void;

/** An engine with one container, whose commands keep running. `steps` lists its requests in order. */
async function startEngine(
  container: string,
  handlers: { inspectExec: Handler; inspect?: Handler; start?: Handler; pause?: Handler },
) {
  const steps: string[] = [];
  const record = (step: string, handle: Handler) => (_: IncomingMessage, response: ServerResponse) => {
    steps.push(step);
    handle(response);
  };
  const { address } = await startFakeHttpEngine({
    ...standardEngineRoutes,
    [`/containers/${container}/exec`]: record('create', (response) => response.end('{"Id":"e1"}')),
    [`/containers/${container}/json`]: (_: IncomingMessage, response: ServerResponse) =>
      (handlers.inspect ?? ((it) => it.end('{}')))(response),
    '/exec/e1/start': record('start', handlers.start ?? ((response) => response.flushHeaders())),
    '/exec/e1/json': record('inspect', handlers.inspectExec),
    [`/containers/${container}/pause`]: record('pause', handlers.pause ?? ((response) => response.end())),
    [`/containers/${container}/unpause`]: record('unpause', (response) => response.end()),
    '/containers/other/exec': record('create elsewhere', (response) => response.writeHead(409).end('{}')),
  });
  const engine = await connectEngines({ host: address, env: {} });
  onTestFinished(() => engine.close());
  const run = (id: string) => engine.control.command(id, ['sleep', '9']).catch(() => null);
  return { steps, run, pause: () => engine.control.pause(container), unpause: () => engine.control.unpause(container) };
}

test('a pause waits until a command that is starting has its process', async () => {
  const pids = [0, 0, 812];
  const inspectExec: Handler = (response) => response.end(JSON.stringify({ Pid: pids.shift(), ExitCode: null }));
  const { steps, run, pause } = await startEngine('starting', { inspectExec });
  void run('starting');
  await pause();
  expect(steps).toEqual(['create', 'start', 'inspect', 'inspect', 'inspect', 'pause']);
});

test.each<[string, Handler]>([
  ['failed', (response) => response.end('{"Pid":0,"ExitCode":126}')],
  ['forgotten', (response) => response.writeHead(404).end('{}')],
  ['unanswered', hangs],
])('a command that is %s does not prevent a pause', async (container, inspectExec) => {
  const { steps, run, pause } = await startEngine(container, { inspectExec });
  void run(container);
  await pause();
  expect(steps).toEqual(['create', 'start', 'inspect', 'pause']);
});

test('a pause waits until a health check that is due has ended', async () => {
  const agesMs = [59_900, 60_000, 0];
  const inspect: Handler = (response) => {
    const Log = [{ End: new Date(Date.now() - (agesMs.shift() ?? 0)).toISOString() }];
    const State = { Health: { Status: 'healthy', Log } };
    response.end(JSON.stringify({ State, Config: { Healthcheck: { Interval: 60e9 } } }));
  };
  const { steps, pause } = await startEngine('checked', { inspectExec: hangs, inspect });
  await pause();
  expect({ steps, agesMs }).toEqual({ steps: ['pause'], agesMs: [] });
});

test('a pause holds back new commands in its container until it has ended, even in failure, but no others', async () => {
  const request = Promise.withResolvers<ServerResponse>();
  const { steps, run, pause } = await startEngine('pausing', { inspectExec: hangs, pause: request.resolve });
  const pausing = pause();
  const response = await request.promise;
  void run('pausing');
  await run('other');
  expect(steps).toEqual(['pause', 'create elsewhere']);

  response.writeHead(500).end('{}');
  await expect(pausing).rejects.toMatchObject({ kind: 'rejected' });
  await expect.poll(() => steps).toEqual(['pause', 'create elsewhere', 'create', 'start']);
});

test('a command whose start hangs does not prevent a pause', async () => {
  const { steps, run, pause } = await startEngine('stuck', { inspectExec: hangs, start: hangs });
  void run('stuck');
  await pause();
  expect(steps).toEqual(['create', 'start', 'pause']);
});

test('a pause that hangs holds back neither an unpause nor a container of the same name on another engine', async () => {
  const hung = await startEngine('twin', { inspectExec: hangs, pause: hangs });
  const other = await startEngine('twin', { inspectExec: hangs });
  void hung.pause().catch(() => null);
  await expect.poll(() => hung.steps).toEqual(['pause']);
  await hung.unpause();
  void other.run('twin');
  await expect.poll(() => other.steps, { timeout: 3_000 }).toEqual(['create', 'start']);
});

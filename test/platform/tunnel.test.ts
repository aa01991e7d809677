import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { connect, createServer } from 'node:net';
import { Duplex, PassThrough } from 'node:stream';
import { text } from 'node:stream/consumers';
import { expect, onTestFinished, test, vi } from 'vitest';
import { StackError } from '../../source/base/errors.ts';
import { createCutOutputError } from '../../source/platform/demux.ts';
import { withEngineFaults } from '../../source/platform/docker/connect.ts';
import { connectMultiHostEngine } from '../../source/platform/hosts/multi-host-engine.ts';
import { openInnerEndpoint } from '../../source/platform/inner-endpoints.ts';
import { type ContainerPlatform, tunnelHealthByPort } from '../../source/platform/platform.ts';
import {
  canForwardPorts,
  closeTunnels,
  closeTunnelsTo,
  ensureExecTunnel,
  portForwardCommand,
} from '../../source/platform/tunnel.ts';
import { joinStreams } from '../helpers/duplex.ts';
import { listenForTest } from '../helpers/listen.ts';
import { containerWith } from './containers.ts';

/** A fake engine that runs exec commands as local processes. `exits` has a promise for each process's exit. */
function localExecEngine(): ContainerPlatform & { exits: Promise<unknown>[] } {
  const exits: Promise<unknown>[] = [];
  const exec = async (_: string, [program = '', ...args]: readonly string[]) => {
    const child = spawn(program, args, { stdio: ['pipe', 'pipe', 'ignore'] });
    exits.push(once(child, 'exit'));
    return joinStreams(child.stdout, child.stdin);
  };
  return { exits, exec } as unknown as ContainerPlatform & { exits: Promise<unknown>[] };
}

async function serverThat(answers: (data: Buffer) => string | null): Promise<number> {
  const server = createServer((socket) => {
    socket.on('error', () => {});
    socket.on('data', (data: Buffer) => {
      const answer = answers(data);
      if (answer === null) socket.end('bye');
      else socket.write(answer);
    });
  });
  return listenForTest(server);
}

async function through(engine: ContainerPlatform, port: number) {
  const socket = connect(await ensureExecTunnel(engine, 'c', port), '127.0.0.1');
  onTestFinished(() => {
    socket.destroy();
    closeTunnels(engine);
  });
  await once(socket, 'connect');
  return socket;
}

test('data is forwarded in both directions', async () => {
  const engine = localExecEngine();
  const socket = await through(engine, await serverThat((data) => `<${data}>`));
  socket.write('PING');
  expect(String((await once(socket, 'data'))[0])).toBe('<PING>');
});

test('when the server closes, the client connection and the process end', async () => {
  const engine = localExecEngine();
  const socket = await through(engine, await serverThat(() => null));
  socket.write('QUIT');
  expect(await text(socket)).toBe('bye');
  await Promise.all(engine.exits);
  expect(engine.exits).toHaveLength(1);
});

test('when the client closes, the process ends', async () => {
  const engine = localExecEngine();
  const socket = await through(engine, await serverThat((data) => String(data)));
  socket.write('x');
  await once(socket, 'data');
  socket.destroy();
  await Promise.all(engine.exits);
  expect(engine.exits).toHaveLength(1);
});

test('the connection is closed if nothing listens on the target port', async () => {
  const engine = localExecEngine();
  const socket = await through(engine, 1);
  socket.resume();
  await once(socket, 'close');
  await Promise.all(engine.exits);
  expect(engine.exits).toHaveLength(1);
});

test('the connection is closed if the exec is rejected', async () => {
  const engine = { exec: () => Promise.reject(new Error('paused')) } as unknown as ContainerPlatform;
  const socket = await through(engine, 1);
  socket.resume();
  await once(socket, 'close');
  expect(socket.bytesRead).toBe(0);
});

const readHealth = async (engine: ContainerPlatform, port: number) =>
  tunnelHealthByPort.get(await ensureExecTunnel(engine, 'c', port));

test.each([
  ['answers 500', () => Promise.reject(new StackError('rejected', 'failed', { cause: { statusCode: 500 } })), 1],
  [
    'breaks off',
    async () =>
      new Duplex({
        read() {
          this.destroy(createCutOutputError());
        },
      }),
    0,
  ],
])('a tunnel counts as failing from when the engine %s until it works again', async (_, exec, failedOpenCount) => {
  // The tunnel checks itself after a second. That check must not end before the failure has been read.
  const recovery = Promise.withResolvers<Duplex>();
  const engine = { exec: vi.fn(() => recovery.promise).mockImplementationOnce(exec) } as unknown as ContainerPlatform;
  await once((await through(engine, 1)).resume(), 'close');
  const health = await readHealth(engine, 1);
  expect(health).toMatchObject({ failure: expect.any(String), failedOpenCount });

  recovery.resolve(new PassThrough());
  await expect.poll(() => health?.failure).toBeNull();
});

test('a tunnel counts as failing if its client gives up on an engine that hangs', async () => {
  const engine = { exec: () => new Promise(() => {}) } as unknown as ContainerPlatform;
  const socket = await through(engine, 1);
  const health = await readHealth(engine, 1);
  await expect.poll(() => health?.findDelay()).toEqual(expect.any(String));
  expect(health?.failure).toBeNull();
  socket.destroy();
  await expect.poll(() => health?.failure).toEqual(expect.any(String));
});

test.each([
  ['its server refuses the connection', localExecEngine().exec],
  ['its container is not running', () => Promise.reject(new StackError('not-running', 'paused'))],
])('a tunnel does not count as failing if %s', async (_, exec) => {
  const engine = { exec } as unknown as ContainerPlatform;
  await once((await through(engine, 1)).resume(), 'close');
  expect(await readHealth(engine, 1)).toMatchObject({ failure: null, failedOpenCount: 0 });
});

test('if the container is gone, its listener is closed and the next call creates a new one', async () => {
  const gone = new StackError('rejected', 'no such container', { cause: { statusCode: 404 } });
  const engine = { exec: () => Promise.reject(gone) } as unknown as ContainerPlatform;
  const first = await ensureExecTunnel(engine, 'c', 1);
  const socket = await through(engine, 1);
  socket.resume();
  await once(socket, 'close');
  expect(await ensureExecTunnel(engine, 'c', 1)).not.toBe(first);
});

test('the local port is reused until the engine is closed, and then refuses connections', async () => {
  const engine = localExecEngine();
  const first = await ensureExecTunnel(engine, 'c', 6379);
  expect(await ensureExecTunnel(engine, 'c', 6379)).toBe(first);
  expect(await ensureExecTunnel(engine, 'd', 6379)).not.toBe(first);
  closeTunnels(engine);
  await expect(
    (async () => {
      while (true) {
        const socket = connect(first, '127.0.0.1');
        await once(socket, 'connect');
        socket.destroy();
      }
    })(),
  ).rejects.toMatchObject({ code: 'ECONNREFUSED' });
});

async function isListening(port: number): Promise<boolean> {
  const socket = connect(port, '127.0.0.1');
  const [outcome] = await Promise.allSettled([once(socket, 'connect')]);
  socket.destroy();
  return outcome.status === 'fulfilled';
}

test('the tunnels of a removed container are closed, and the others with their platform', async () => {
  const engine = { exec: async () => new PassThrough(), close() {} } as unknown as ContainerPlatform;
  const platform = withEngineFaults(engine, {});
  const removed = await ensureExecTunnel(platform, 'removed', 6379);
  const kept = await ensureExecTunnel(platform, 'kept', 6379);

  closeTunnelsTo('removed');
  await expect.poll(() => isListening(removed)).toBe(false);
  expect(await isListening(kept)).toBe(true);
  platform.close();
  await expect.poll(() => isListening(kept)).toBe(false);
});

test('without bash, the command falls back to socat or netcat', () => {
  expect(portForwardCommand(6379).at(-1)).toMatch(
    /socat - TCP:127\.0\.0\.1:6379[\s\S]*nc \$quit 127\.0\.0\.1 6379[\s\S]*busybox nc/,
  );
});

test("an exec stream that opens too late for its client serves the next one, without the first one's data", async () => {
  const pendingStream = Promise.withResolvers<Duplex>();
  let execCalls = 0;
  const engine = {
    exec: () => (execCalls++ === 0 ? pendingStream.promise : new Promise(() => {})),
  } as unknown as ContainerPlatform;
  await once((await through(engine, 1)).end('first').resume(), 'close');
  const next = await through(engine, 1);
  next.write('second');
  pendingStream.resolve(new PassThrough());
  expect(String(await once(next, 'data'))).toBe('second');
});

test('an exec stream is closed if its client disconnected before it opened', async () => {
  const pendingStream = Promise.withResolvers<Duplex>();
  const execCalls = Promise.withResolvers<void>();
  const exec = () => {
    execCalls.resolve();
    return pendingStream.promise;
  };
  const socket = await through({ exec } as unknown as ContainerPlatform, 1);
  await execCalls.promise;
  socket.destroy();
  await once(socket, 'close');
  const stream = new Duplex({ read() {}, write() {} });
  const ended = once(stream, 'close');
  // The listener notices the disconnect one event loop turn later.
  setImmediate(() => setImmediate(() => pendingStream.resolve(stream)));
  await ended;
  expect(stream.destroyed).toBe(true);
});

test('closing a multi-host engine closes its tunnels', async () => {
  const host = { machine: { name: 'one' }, close() {} } as unknown as ContainerPlatform;
  const engine = await connectMultiHostEngine(['fake:tunnels'], async () => host);
  await ensureExecTunnel(engine, 'c', 1, async () => new PassThrough());
  const socket = await through(engine, 1);
  socket.write('PING');
  await once(socket, 'data');

  engine.close();
  expect(await text(socket)).toBe('');
});

test('each Unix socket of a container has its own tunnel', async () => {
  const connectToSocket = async (_: string, path: string) => new PassThrough().end(path);
  const engine = { exec() {}, control: {}, connectToSocket } as unknown as ContainerPlatform;
  onTestFinished(() => closeTunnels(engine));
  for (const path of ['/run/one.sock', '/run/two.sock']) {
    const endpoint = await openInnerEndpoint(engine, containerWith({}), path);
    const socket = connect(endpoint?.port ?? 0, '127.0.0.1');
    expect(String(await once(socket, 'data'))).toBe(path);
    socket.destroy();
  }
});

test('the search for a forwarding program is repeated only if the engine has failed it', async () => {
  const command = vi.fn(async () => ({ exitCode: 127, output: '' }));
  command.mockRejectedValueOnce(new StackError('timeout', 'no answer'));
  const engine = { control: { command } } as unknown as ContainerPlatform;
  const check = () => canForwardPorts(engine, containerWith({}));
  expect([await check(), await check(), await check()]).toEqual([true, false, false]);
  expect(command).toHaveBeenCalledTimes(2);
});

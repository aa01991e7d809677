import { once } from 'node:events';
import { connect } from 'node:net';
import { reserveAddresses } from '../helpers/addresses.ts';
import { docker, eventually, project } from '../helpers/stack.ts';

/** Labels the disposable containers and network that fault tests break. They are separate from the stack. */
const label = 'paws-top.test';
export const network = `${project}-faults`;
const block = await reserveAddresses();
export const subnet = `${block.subnetPrefix}.0`;

/**
 * The test server in each container. It answers `ping` and `bulk` (64 KiB) lines, proxies to another container after
 * `relay ADDRESS`, and counts the UDP replies for `datagrams ADDRESS COUNT`.
 */
const server = `
const net = require('node:net'), dgram = require('node:dgram'), readline = require('node:readline');
net.createServer((socket) => {
  socket.on('error', () => {});
  const lines = readline.createInterface({ input: socket });
  lines.on('error', () => {});
  lines.on('line', (line) => {
    const [word, address, count] = line.split(' ');
    if (word === 'ping') socket.write('pong\\n');
    if (word === 'bulk') socket.write('x'.repeat(65536) + '\\n');
    if (word === 'relay') {
      lines.close();
      const next = net.connect(7000, address, () => socket.write('there\\n'));
      next.on('error', () => socket.destroy());
      socket.on('close', () => next.destroy());
      next.pipe(socket);
      socket.pipe(next);
      socket.resume();
    }
    if (word === 'datagrams') {
      const from = dgram.createSocket('udp4');
      let answers = 0, sent = 0;
      // Datagrams keep their order, so the echo of a batch's mark ends it. A stall then overflows no receive buffer.
      const sendMark = () => from.send(String(sent), 7001, address, () => {});
      const timer = setInterval(sendMark, 20);
      from.on('message', (text) => {
        if (String(text) === '?') answers++;
        if (String(text) !== String(sent)) return;
        if (sent < Number(count)) {
          for (let each = 0; each < 50; each++, sent++) from.send('?', 7001, address, () => {});
          return sendMark();
        }
        clearInterval(timer);
        from.removeAllListeners('message').close();
        socket.write(answers + '\\n');
      });
    }
  });
}).listen(7000);
const echo = dgram.createSocket('udp4');
echo.on('message', (text, { port, address }) => echo.send(text, port, address, () => {}));
echo.bind(7001);
`;

export const names = ['victim', 'peer', 'bystander'] as const;
export type Name = (typeof names)[number];
export const addressOf = (name: Name): string => `${subnet}.${10 + names.indexOf(name)}`;
const portOf = (name: Name): number => block.firstPort + names.indexOf(name);
const nameOf = (name: string): string => `${network}-${name}`;

/** Starts the containers and returns their IDs by name. Removes leftovers of an interrupted run first. */
export async function startFaultContainers(): Promise<Record<Name | 'postgres' | 'onHost', string>> {
  await removeFaultContainers();
  await docker.createNetwork({
    Name: network,
    Labels: { [label]: network },
    IPAM: { Driver: 'default', Config: [{ Subnet: `${subnet}.0/24`, Gateway: `${subnet}.1` }] },
  });
  const [victim, peer, bystander, postgres, onHost] = await Promise.all([
    ...names.map((name) =>
      run(name, 'paws-top/backend:latest', ['node', '-e', server], {
        ports: { '7000/tcp': [{ HostIp: '127.0.0.1', HostPort: String(portOf(name)) }] },
        endpoint: { IPAMConfig: { IPv4Address: addressOf(name) }, Aliases: [`${name}-one`, `${name}-two`] },
      }),
    ),
    run('postgres', 'paws-top/patroni:latest', ['sh', '-c', postgresForEver]),
    run('on-host', 'paws-top/backend:latest', ['sleep', '600'], { mode: 'host' }),
  ]);
  const ids = { victim, peer, bystander, postgres, onHost } as Record<Name | 'postgres' | 'onHost', string>;
  await eventually(async () => ((await queryTestContainer('victim', 'ping')) === 'pong' ? true : null), 30_000);
  await eventually(async () => ((await queryTestContainer('peer', 'ping', 'victim')) === 'pong' ? true : null), 30_000);
  await eventually(async () => ((await queryTestContainer('bystander', 'ping')) === 'pong' ? true : null), 30_000);
  return ids;
}

/** As under Patroni, the postmaster is not the container's first process and is restarted when it exits. */
const postgresForEver = `initdb --no-sync --pgdata /tmp/data >/dev/null
while :; do postgres -D /tmp/data -c listen_addresses= -c unix_socket_directories=/tmp; sleep 0.2; done`;

export async function removeFaultContainers(): Promise<void> {
  const filters = { label: [`${label}=${network}`] };
  const left = await docker.listContainers({ all: true, filters });
  await Promise.all(left.map(({ Id }) => docker.getContainer(Id).remove({ force: true, v: true })));
  for (const { Id } of await docker.listNetworks({ filters })) await docker.getNetwork(Id).remove();
}

async function run(
  name: string,
  Image: string,
  Cmd: string[],
  options: { ports?: object; endpoint?: object; mode?: string } = {},
) {
  const container = await docker.createContainer({
    name: nameOf(name),
    Image,
    Cmd,
    Labels: { [label]: network },
    StopTimeout: 1,
    ExposedPorts: options.ports === undefined ? {} : { '7000/tcp': {} },
    HostConfig: {
      NetworkMode: options.mode ?? network,
      PortBindings: options.ports ?? {},
      CapDrop: ['ALL'],
      Init: true,
    },
    ...(options.endpoint === undefined
      ? {}
      : { NetworkingConfig: { EndpointsConfig: { [network]: options.endpoint } } }),
  });
  await container.start();
  return container.id;
}

const replyTimeoutMs = 15_000;

/** A persistent connection. `request` returns the reply, `no answer` after a timeout (default 15 s), or the connection error. */
export type TestConnection = { request(request: string, withinMs?: number): Promise<string>; close(): void };

/** Connects to a container's published port. With `via` (an address or name), that container relays the connection there. */
export async function openTestConnection(
  name: Name,
  via?: string,
  relayWithinMs = replyTimeoutMs,
): Promise<TestConnection | string> {
  const socket = connect(portOf(name), '127.0.0.1');
  let text = '';
  socket.on('data', (chunk) => {
    text += chunk.toString();
  });
  const failed = new Promise<string>((resolve) => {
    socket.on('error', (error: NodeJS.ErrnoException) => resolve(error.code ?? 'error'));
    socket.on('close', () => resolve('closed'));
  });
  const answer = async (withinMs: number): Promise<string> => {
    const controller = new AbortController();
    const signal = AbortSignal.any([controller.signal, AbortSignal.timeout(withinMs)]);
    const line = (async () => {
      while (!text.includes('\n')) await once(socket, 'data', { signal });
      const [first = '', ...rest] = text.split('\n');
      text = rest.join('\n');
      return first;
    })().catch(() => (controller.signal.aborted ? 'closed' : 'no answer'));
    return Promise.race([line, failed]).finally(() => controller.abort());
  };
  const line: TestConnection = {
    request(request, withinMs = replyTimeoutMs) {
      socket.write(`${request}\n`);
      return answer(withinMs);
    },
    close: () => socket.destroy(),
  };
  const up = await Promise.race([
    once(socket, 'connect').then(
      () => 'up',
      () => failed,
    ),
    failed,
  ]);
  if (up !== 'up') return up;
  if (via === undefined) return line;
  const there = await line.request(`relay ${via}`, relayWithinMs);
  if (there === 'there') return line;
  socket.destroy();
  return there;
}

/** Sends one request over a new connection. */
export async function queryTestContainer(
  name: Name,
  request: string,
  via?: Name | string,
  withinMs = replyTimeoutMs,
): Promise<string> {
  const line = await openTestConnection(name, via !== undefined && isName(via) ? addressOf(via) : via, withinMs);
  if (typeof line === 'string') return line;
  const answer = await line.request(request, withinMs);
  line.close();
  return answer;
}
const isName = (value: string): value is Name => (names as readonly string[]).includes(value);

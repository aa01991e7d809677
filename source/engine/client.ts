import { once } from 'node:events';
import { Agent } from 'node:http';
import { Agent as TlsAgent } from 'node:https';
import { connect, type Socket } from 'node:net';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { inspect } from 'node:util';
import Docker from 'dockerode';
import { type Candidate, hostIn } from './address.ts';
import type { Line } from './ssh/line.ts';
import { readText } from './surroundings.ts';

/** Everything that docker-modem would otherwise take from DOCKER_HOST is set, also to undefined. */
export function clientFor({ address, certificates }: Candidate, line: Line | null): Docker {
  const client = (options: object, agent: Agent): Docker =>
    new Docker({ host: undefined, port: undefined, socketPath: undefined, ...options, agent: opaque(agent) } as object);
  const pipe = /^(?:unix|npipe|ssh):\/\/(.*)$/.exec(address)?.[1];
  if (pipe !== undefined) {
    const agent = line === null ? toSocket(async () => pipe, 4) : toSocket(async () => (await line.open()).socket, 16);
    return client({ protocol: 'http', socketPath: pipe }, agent);
  }
  const target = { host: hostIn(address), port: new URL(address).port || '443', pathPrefix: '/' };
  // Far away a new connection costs a round trip or more.
  const kept = { keepAlive: true, maxFreeSockets: 16 };
  if (address.startsWith('tcp:')) return client({ ...target, protocol: 'http' }, new Agent(kept));
  const [ca, cert, key] = ['ca', 'cert', 'key'].map(
    (name) => readText(join(certificates ?? '', `${name}.pem`)) ?? undefined,
  );
  // A TLS forwarder that asks for our certificate, as socat, may refuse a resumed session.
  return client({ ...target, ca, cert, key, protocol: 'https' }, new TlsAgent({ ...kept, maxCachedSessions: 0 }));
}

/** What tells the docker and podman commands of the same engine. They know no `https://`, and would log in anew for `ssh://`. */
export async function clientEnvironment(
  { address, certificates }: Candidate,
  line: Line | null,
): Promise<Readonly<Record<string, string>>> {
  const host = line === null ? address.replace(/^https:/, 'tcp:') : `unix://${(await line.open()).socket}`;
  const tls = address.startsWith('https:')
    ? { DOCKER_TLS_VERIFY: '1', DOCKER_CERT_PATH: certificates ?? '' }
    : { DOCKER_TLS_VERIFY: '' };
  return { DOCKER_HOST: host, CONTAINER_HOST: host, DOCKER_CONTEXT: '', ...tls };
}

function toSocket(path: () => Promise<string>, maxFreeSockets: number): Agent {
  return Object.assign(new Agent({ keepAlive: true, maxFreeSockets }), {
    createConnection(_: unknown, done: (error: unknown, socket?: Socket) => void): undefined {
      path()
        .then(connectUnixSocket)
        .then((socket) => done(null, socket), done);
    },
  });
}

/** A socket whose backlog is full refuses with EAGAIN (connect(2)), as a forwarder's does; nothing was sent yet. */
export async function connectUnixSocket(path: string): Promise<Socket> {
  for (let pauseMs = 5; ; pauseMs *= 1.5) {
    const socket = connect(path);
    try {
      await once(socket, 'connect');
      return socket;
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== 'EAGAIN' || pauseMs > 1_000) throw error;
    }
    await sleep(pauseMs);
  }
}

/**
 * docker-modem formats every request with `util.inspect` at full depth, for a debug line that nobody reads. Through the
 * agent that reaches all sockets: some 20 ms a call with 16 of them open.
 */
function opaque(agent: Agent): Agent {
  return Object.assign(agent, { [inspect.custom]: () => 'Agent' });
}

import { Agent, type ClientRequest } from 'node:http';
import { Agent as TlsAgent } from 'node:https';
import type { Socket } from 'node:net';
import { join } from 'node:path';
import { inspect } from 'node:util';
import Docker from 'dockerode';
import { ignoreError } from '../../base/debug.ts';
import { connectUnixSocket, type EngineAddressCandidate, parseEngineHostname, readTextOrNull } from '../address.ts';
import type { SshConnection } from '../ssh/connection.ts';

/** A new connection costs more CPU time than a request, and a round trip. This many containers are inspected at once. */
const keepAliveOptions = { keepAlive: true, maxFreeSockets: 16 };

/** Creates a Docker client. Unused options are set to undefined, or docker-modem would take them from DOCKER_HOST. */
export function createDockerClient(
  { address, certificates }: EngineAddressCandidate,
  tunnel: SshConnection | null,
): Docker {
  const unset = { host: undefined, port: undefined, socketPath: undefined };
  function createClient(options: object, agent: Agent): Docker {
    const safeAgent = disableRedirectsAndCatchErrors(agent);
    const docker = new Docker({ ...unset, ...options, agent: hideFromInspect(safeAgent) } as object);
    return rejectEmptyNames(docker);
  }

  const socketPath = /^(?:unix|npipe|ssh):\/\/(.*)$/.exec(address)?.[1];
  if (socketPath !== undefined) {
    // For an ssh address, `socketPath` is only a placeholder: the agent connects to the tunnel's local socket.
    const findPath = async (): Promise<string> => (tunnel === null ? socketPath : (await tunnel.open()).socket);
    return createClient({ protocol: 'http', socketPath }, createSocketAgent(findPath));
  }

  const target = { host: parseEngineHostname(address), port: new URL(address).port || '443', pathPrefix: '/' };
  if (address.startsWith('tcp:')) return createClient({ ...target, protocol: 'http' }, new Agent(keepAliveOptions));

  const [ca, cert, key] = ['ca', 'cert', 'key'].map(
    (name) => readTextOrNull(join(certificates ?? '', `${name}.pem`)) ?? undefined,
  );
  // A TLS proxy that requires a client certificate, such as socat, may reject a resumed session.
  const tlsAgent = new TlsAgent({ ...keepAliveOptions, maxCachedSessions: 0 });
  return createClient({ ...target, ca, cert, key, protocol: 'https' }, tlsAgent);
}

/** Returns variables that point the CLIs at this engine. It avoids `https://` (unsupported) and `ssh://` (a new login). */
export async function dockerCliEnvironment(
  { address, certificates }: EngineAddressCandidate,
  tunnel: SshConnection | null,
): Promise<Readonly<Record<string, string>>> {
  const host = tunnel === null ? address.replace(/^https:/, 'tcp:') : `unix://${(await tunnel.open()).socket}`;
  const tls = address.startsWith('https:')
    ? { DOCKER_TLS_VERIFY: '1', DOCKER_CERT_PATH: certificates ?? '' }
    : { DOCKER_TLS_VERIFY: '' };
  return { DOCKER_HOST: host, CONTAINER_HOST: host, DOCKER_CONTEXT: '', ...tls };
}

function createSocketAgent(findPath: () => Promise<string>): Agent {
  return Object.assign(new Agent(keepAliveOptions), {
    createConnection(_: unknown, done: (error: unknown, socket?: Socket) => void): undefined {
      findPath()
        .then(connectUnixSocket)
        .then((socket) => done(null, socket), done);
    },
  });
}

/**
 * Keeps docker-modem from following redirects, by deleting `Location`. It would follow one to any host, with a request
 * that has no error listener (lib/http.js). `addRequest` is how Node.js hands a request to its agent.
 */
function disableRedirectsAndCatchErrors(agent: Agent): Agent {
  const { addRequest } = agent as Agent & { addRequest(request: ClientRequest, ...rest: unknown[]): void };
  return Object.assign(agent, {
    addRequest(request: ClientRequest, ...rest: unknown[]): void {
      request.prependListener('response', (response) => {
        delete response.headers.location;
        // Forward the error, or docker-modem would keep waiting for a response that has broken off.
        response.on('error', (error) => request.emit('error', error));
      });
      // The connection may fail before its reader is attached, or after a timeout has left it without one.
      request.prependListener('upgrade', (_, socket) => socket.on('error', ignoreError('use an engine connection')));
      addRequest.call(agent, request, ...rest);
    },
  });
}

/** Answers 404 for an empty ID. The engine would normalize `/containers//json`, and return the list of containers. */
function rejectEmptyNames(docker: Docker): Docker {
  const { modem } = docker;
  const dial = modem.dial.bind(modem);
  modem.dial = (request, done) => {
    const hasEmptySegment = /^[^?]*\/(\/|\?|$)/.test(request.path);
    if (!hasEmptySegment) return dial(request, done);
    done?.(Object.assign(new Error(`empty name in ${request.path}`), { statusCode: 404 }), null);
  };
  return docker;
}

/**
 * Hides the agent from `util.inspect`. docker-modem inspects every request at full depth for an unused debug message.
 * Through the agent it would reach every socket, which takes about 20 ms per call with 16 open sockets.
 */
function hideFromInspect(agent: Agent): Agent {
  return Object.assign(agent, { [inspect.custom]: () => 'Agent' });
}

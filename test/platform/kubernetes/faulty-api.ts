/** Puts the proxy of the faulty engine in front of a Kubernetes API server. */
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { type AddressInfo, connect, createServer, type Server, type Socket } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { connect as connectTls } from 'node:tls';
import { type FaultRule, type InjectedFault, startFaultyEngine } from '../../helpers/faulty-engine.ts';
import { base64, ca, kubeconfigOf } from './mock-server.ts';

export type FaultyApi = {
  /** Leads to the proxy. Its only context is `test`. */
  readonly kubeconfig: string;
  /** The kind of each request so far, such as `WATCH pods` or `GET pods/exec`. */
  readonly requests: readonly string[];
  inject(rule: Omit<FaultRule, 'match'> & { match(kind: string, line: string): boolean }): InjectedFault;
  close(): Promise<void>;
};

/** Names a request by its verb and resource, as an RBAC rule does. */
function kindOf(line: string): string {
  const [method = '', target = ''] = line.split(' ');
  const { pathname, searchParams } = new URL(target, 'http://api.test');
  const [, resource, name, subresource] =
    /^\/(?:api\/v1|apis\/[^/]+\/[^/]+)(?:\/namespaces\/[^/]+)?\/(\w+)(?:\/([^/]+))?(?:\/(\w+))?/.exec(pathname) ?? [];
  if (resource === undefined) return `${method} ${pathname}`;
  if (searchParams.has('watch')) return `WATCH ${resource}`;

  const verb = method === 'GET' && name === undefined ? 'LIST' : method;
  const path = subresource === undefined ? resource : `${resource}/${subresource}`;
  return `${searchParams.has('dryRun') ? 'DRY-RUN ' : ''}${verb} ${path}`;
}

/** Returns a function that connects to the API server of a kubeconfig in JSON, with its client certificate. */
export function connectAsUserOf(kubeconfig: string): () => Socket {
  const { clusters, users } = JSON.parse(readFileSync(kubeconfig, 'utf8'));
  const [{ cluster }] = clusters;
  const [{ user }] = users;
  const { hostname: host, port } = new URL(cluster.server);
  const trust = {
    ca: Buffer.from(cluster['certificate-authority-data'], 'base64'),
    cert: Buffer.from(user['client-certificate-data'], 'base64'),
    key: Buffer.from(user['client-key-data'], 'base64'),
  };
  return () => connectTls({ host, port: Number(port), ...trust });
}

function createBridge(open: () => Socket, sockets: Set<Socket>): Server {
  return createServer({ noDelay: true }, (client) => {
    const server = open().setNoDelay();
    sockets.add(client);
    client.pipe(server).pipe(client);
    client.on('error', () => server.destroy());
    server.on('error', () => client.destroy());
    client.once('close', () => {
      sockets.delete(client);
      server.destroy();
    });
  });
}

/** The proxy speaks plain HTTP between Unix sockets, so there is a bridge on each side of it. */
export async function startFaultyApi(connectToApi: () => Socket): Promise<FaultyApi> {
  const folder = mkdtempSync(join(tmpdir(), 'paws-api-'));
  const sockets = new Set<Socket>();
  const toApi = createBridge(connectToApi, sockets).listen(join(folder, 'api.sock'));
  const proxy = await startFaultyEngine({ engineSocket: join(folder, 'api.sock') });
  const toProxy = createBridge(() => connect(proxy.address.replace('unix://', '')), sockets);
  await once(toProxy.listen(0, '127.0.0.1'), 'listening');

  const requests: string[] = [];
  proxy.inject({
    fault: 'cut',
    match({ line }) {
      requests.push(kindOf(line));
      return false; // this rule only records
    },
  });

  const server = `http://127.0.0.1:${(toProxy.address() as AddressInfo).port}`;
  const kubeconfig = join(folder, 'kubeconfig');
  // Without a CA, each client would load all of the system's.
  writeFileSync(kubeconfig, JSON.stringify(kubeconfigOf('test', { server, 'certificate-authority-data': base64(ca) })));

  return {
    kubeconfig,
    requests,
    inject: (rule) => proxy.inject({ ...rule, match: ({ line }) => rule.match(kindOf(line), line) }),
    async close() {
      toProxy.close();
      toApi.close();
      for (const socket of sockets) socket.destroy();
      await proxy.close();
      rmSync(folder, { recursive: true });
    },
  };
}

/**
 * An API server with just enough behaviour for faults: pods that are created, evicted and deleted, watches, ephemeral
 * containers, and commands. It keeps what a fault has done to the member, and can fail any request.
 */
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { onTestFinished } from 'vitest';
import { WebSocketServer } from 'ws';
import { addressOf, selectTarget } from '../../../source/platform/kubernetes/client/kubeconfig.ts';
import { connectKubernetes } from '../../../source/platform/kubernetes/kubernetes.ts';
import type { ContainerStatus, Pod } from '../../../source/platform/kubernetes/objects.ts';
import { base64, ca, folderWith, holdPort, kubeconfigOf, listen, reply } from './mock-server.ts';

type State = NonNullable<ContainerStatus['state']>;
type Result = { readonly output?: string; readonly exitCode?: number };

export const running: State = { running: {} };
export const cannotPull: State = { waiting: { reason: 'ImagePullBackOff', message: 'no such image' } };
export const helperCreatedAt = '2026-06-01T12:00:00Z';

const emptyList = [200, { metadata: { resourceVersion: '1' }, items: [] }] as const;

/** The commands of the faults, by a phrase that only each contains. The first match wins. */
const commandNames = [
  ['besides process 1', 'kill-processes'],
  ['echo began', 'stop-processes'],
  ['echo found', 'resume-processes'],
  ['/proc/1/fd', 'check-first-process'],
  ['KUBERNETES_SERVICE_HOST', 'find-api'],
  ['is still reachable', 'install-rules'],
  ['/tmp/undo', 'end-rules'],
] as const;

export async function startFakeCluster(initial: readonly Pod[]) {
  const pods = new Map(initial.map((pod) => [pod.metadata.name, pod]));
  const watchers = new Set<ServerResponse>();
  const world = {
    /** The requests that change or read something for a fault, such as `POST pods` or `exec stop-processes`. */
    steps: [] as string[],
    /** Returns an HTTP status to fail a step with. */
    fail: (_step: string): number | undefined => undefined,
    /** Overrides the result of a command, which then has no effect. */
    results: {} as Partial<Record<(typeof commandNames)[number][1], Result>>,
    /** The state in which new helpers start. */
    helperState: running,
    /** Answers a request for anything but pods with a status and a body. By default, it gets an empty list. */
    answer: (_method: string, _path: string, _body: object): readonly [number, object] | undefined => undefined,
    /** The reason that a failed step gives. */
    refusal: 'is refused',
    isServerFirstProcess: false,
    isFrozen: false,
    hasRules: false,
  };

  function publish(type: string, pod: Pod): void {
    if (type === 'DELETED') pods.delete(pod.metadata.name);
    else pods.set(pod.metadata.name, pod);
    for (const watcher of watchers) watcher.write(`${JSON.stringify({ type, object: pod })}\n`);
  }
  const put = (pod: Pod): void => publish(pods.has(pod.metadata.name) ? 'MODIFIED' : 'ADDED', pod);

  function setEphemeralState(podName: string, name: string, state: State): void {
    const pod = pods.get(podName) as Pod;
    const others = (pod.status?.ephemeralContainerStatuses ?? []).filter((status) => status.name !== name);
    const ephemeralContainerStatuses = [...others, { name, state, ready: false, restartCount: 0 }];
    put({ ...pod, status: { ...pod.status, ephemeralContainerStatuses } });
  }

  function createHelper(body: Pod): void {
    const state = world.helperState;
    const containerStatuses = [{ name: 'helper', state, ready: true, restartCount: 0 }];
    const status = { phase: state.running ? 'Running' : 'Pending', containerStatuses };
    const metadata = { ...body.metadata, uid: `uid-${body.metadata.name}`, creationTimestamp: helperCreatedAt };
    put({ ...body, metadata, status });
  }

  function listPods(fieldSelector: string | null): readonly Pod[] {
    const terms = (fieldSelector?.split(',') ?? []).map((term) => /^status\.phase(!?)=(\w+)$/.exec(term) ?? []);
    return [...pods.values()].filter(({ status }) =>
      terms.every(([, not, phase]) => (status?.phase === phase) !== (not === '!')),
    );
  }

  /** A watch never ends, because the next one would miss events. Bookmarks show that it is alive. */
  function openWatch(response: ServerResponse, isPods: boolean): void {
    if (isPods) watchers.add(response);
    response.flushHeaders();
    const bookmark = JSON.stringify({ type: 'BOOKMARK', object: { metadata: { resourceVersion: '1' } } });
    const timer = setInterval(() => response.write(`${bookmark}\n`), 500);
    response.once('close', () => clearInterval(timer));
  }

  async function handle(request: IncomingMessage, response: ServerResponse): Promise<unknown> {
    const { pathname, searchParams: query } = new URL(request.url ?? '', 'https://api.test');
    const body = JSON.parse((await text(request)) || '{}');
    if (pathname === '/version') return reply(response, 200, { gitVersion: 'v1.34.0' });
    if (pathname.endsWith('selfsubjectaccessreviews')) return reply(response, 201, { status: { allowed: true } });
    const [, isPods, name, subresource] = /\/(pods)(?:\/([^/]+))?(?:\/(\w+))?$/.exec(pathname) ?? [];
    if (query.has('watch')) return openWatch(response, isPods !== undefined);
    if (!isPods) return reply(response, ...(world.answer(request.method ?? '', pathname, body) ?? emptyList));

    const isDryRun = query.has('dryRun') || (body.deleteOptions ?? body).dryRun !== undefined;
    const target = name === undefined ? 'pods' : name.replace(/^paws-top-\w+-\w+/, 'helper');
    const step = [isDryRun && 'dry-run', request.method, target, subresource].filter(Boolean).join(' ');
    world.steps.push(step);
    const failure = world.fail(step);
    if (failure !== undefined) return reply(response, failure, { kind: 'Status', message: `${step} ${world.refusal}` });

    const pod = pods.get(name ?? '');
    if (name === undefined && request.method === 'GET')
      return reply(response, 200, { metadata: { resourceVersion: '1' }, items: listPods(query.get('fieldSelector')) });
    if (name !== undefined && pod === undefined) return reply(response, 404, { kind: 'Status', message: 'not found' });
    if (isDryRun || request.method === 'GET') return reply(response, 200, pod ?? body);

    if (pod === undefined) createHelper(body);
    else if (subresource !== 'ephemeralcontainers') publish('DELETED', pod);
    else {
      const [added] = body.spec.ephemeralContainers;
      put({ ...pod, spec: { ...pod.spec, ephemeralContainers: [...(pod.spec.ephemeralContainers ?? []), added] } });
      setEphemeralState(pod.metadata.name, added.name, world.helperState);
    }
    return reply(response, 200, pod ?? body);
  }

  function execute(name: (typeof commandNames)[number][1], pod: string, container: string): Result {
    const wasFrozen = world.isFrozen;
    switch (name) {
      case 'check-first-process':
        return { exitCode: world.isServerFirstProcess ? 1 : 0 };
      case 'kill-processes':
        return { output: 'began\n', exitCode: 137 }; // the script ends with its container
      case 'stop-processes':
        world.isFrozen = true;
        return { output: 'began\n' };
      case 'resume-processes':
        world.isFrozen = false;
        return { output: wasFrozen ? 'found\n' : '' };
      case 'find-api':
        return { output: '10.96.0.1\n' };
      case 'install-rules':
        world.hasRules = true;
        return { output: 'at 1.5\n' };
      case 'end-rules':
        world.hasRules = false;
        setEphemeralState(pod, container, { terminated: { exitCode: 0 } });
        return {};
    }
  }

  // Plain HTTP spares a handshake for each watch and command. api.test.ts covers TLS.
  const server = createServer((request, response) => void handle(request, response));
  new WebSocketServer({ server }).on('connection', (socket, request) => {
    const { pathname, searchParams: query } = new URL(request.url ?? '', 'https://api.test');
    const command = query.getAll('command').join(' ');
    const name = commandNames.find(([phrase]) => command.includes(phrase))?.[1];
    socket.on('error', () => {});
    world.steps.push(`exec ${name}`);
    if (name === undefined || world.fail(`exec ${name}`) !== undefined) return socket.close();

    const pod = pathname.split('/').at(-2) ?? '';
    const { output = '', exitCode = 0 } = world.results[name] ?? execute(name, pod, query.get('container') ?? '');
    const failure = { details: { causes: [{ reason: 'ExitCode', message: String(exitCode) }] } };
    socket.send(Buffer.from(`\x01${output}`));
    socket.send(Buffer.from(`\x03${JSON.stringify(exitCode === 0 ? { status: 'Success' } : failure)}`));
    socket.close();
  });

  // These hooks run in reverse order, so the server has stopped by then.
  onTestFinished(() => holdPort(port));
  const { port } = await listen(server);
  // Without a CA, each client would load all of the system's.
  const cluster = { server: `http://127.0.0.1:${port}`, 'certificate-authority-data': base64(ca) };
  const kubeconfig = join(folderWith({ config: kubeconfigOf(`fake-${port}`, cluster) }), 'config');
  const platform = await connectKubernetes(addressOf(await selectTarget({ kubeconfig }, {})), {});
  onTestFinished(platform.close);
  world.steps.length = 0;

  const helpers = (): readonly string[] => [...pods.keys()].filter((name) => name.startsWith('paws-top-'));
  return { platform, cluster, world, pods, put, publish, helpers, setEphemeralState };
}

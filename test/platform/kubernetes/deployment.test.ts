/** `up` against a fake cluster and a fake engine. `docker`, `kind` and `minikube` are scripts that record their arguments. */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { expect, test } from 'vitest';
import { up } from '../../../source/commands/stack/platform-deployer.ts';
import { addressOf, selectTarget } from '../../../source/platform/kubernetes/client/kubeconfig.ts';
import { findImageLoader } from '../../../source/platform/kubernetes/local-cluster.ts';
import { errorWithCode } from '../../helpers/code-matchers.ts';
import { standardEngineRoutes, startFakeHttpEngine } from '../http-engine.ts';
import { startDeployableCluster } from './deployable-cluster.ts';
import { folderWith, kubeconfigOf, type Values } from './mock-server.ts';

const images = ['backend', 'etcd', 'patroni', 'redis', 'nettools'].map((name) => `paws-top/${name}:latest`);
const minikubeMark = { extensions: [{ name: 'cluster_info', extension: { provider: 'minikube.sigs.k8s.io' } }] };

/** Each run starts a dozen programs. */
const slow = { timeout: 90_000 };

const script = (name: string, rest = ''): string => `#!/bin/sh\necho "${name} $*" >> "$HOME/calls"\n${rest}\n`;
const failing = (name: string, pattern: string, text: string): string =>
  script(name, `case "$*" in ${pattern}) echo '${text}' >&2; exit 1;; *version*) echo 2.26.1;; esac`);
const docker = script(
  'docker',
  'case "$*" in "compose version --short") echo 2.26.1;; *build*) cat > /dev/null;; esac',
);
const allPrograms = { docker, kind: script('kind'), minikube: script('minikube') };

type Setup = {
  readonly programs?: Readonly<Record<string, string>>;
  readonly entry?: Values;
  readonly env?: NodeJS.ProcessEnv;
  /** By default, the node has the images that kind or minikube was given. */
  readonly hasImages?: boolean;
};

async function setUp(name: string, { programs = allPrograms, entry, env: more, hasImages }: Setup = {}) {
  const home = folderWith({ ...programs, calls: '' });
  const calls = (): readonly string[] => readFileSync(join(home, 'calls'), 'utf8').split('\n').filter(Boolean);
  const loads = (): readonly string[] => calls().filter((call) => / load /.test(call));
  const hasImage = (image: string): boolean => hasImages ?? loads().some((call) => call.endsWith(image));
  const cluster = await startDeployableCluster(name, hasImage, entry);
  const engine = await startFakeHttpEngine(standardEngineRoutes);
  const env = { HOME: home, PATH: home, XDG_STATE_HOME: home, DOCKER_HOST: engine.address, ...more };
  const host = addressOf(await selectTarget({ kubeconfig: cluster.kubeconfig }, env));

  let output = '';
  const stderr = { write: (text: string) => (output += text) };
  const openDependencies = () => Promise.reject(new Error('up moves no leader on a cluster'));
  const options = {
    host,
    env,
    stderr,
    stdout: process.stdout,
    openDependencies,
    project: 'default',
    composeFile: null,
    color: false,
  };
  const run = () => up({ ...options, profile: null, install: false, yesRemote: true });
  return { ...cluster, home, run, calls, loads, output: () => output };
}

test.each([
  ['kind-dev', {}, 'kind load docker-image --name=dev'],
  ['minikube', {}, 'minikube image load --profile=minikube --daemon'],
  ['second', minikubeMark, 'minikube image load --profile=second --daemon'],
])('on the cluster %s, up builds the images and then loads them', slow, async (name, entry, command) => {
  const { run, calls, loads } = await setUp(name, { entry, env: { PAWS_IMAGE_TAG: 'other' } });
  expect(await run()).toBe(0);
  expect(loads().toSorted()).toEqual(images.map((image) => `${command} ${image}`).sort());

  const beforeLoads = calls().slice(0, -images.length);
  expect(beforeLoads.filter((call) => / (build|up)\b/.test(call))).toEqual([
    expect.stringMatching(/^docker compose .* build etcd1 patroni1 redis1 backend$/),
    expect.stringMatching(/^docker compose .*nettools.* build$/),
  ]);
});

test.each<[string, Setup]>([
  ['staging', { hasImages: true }],
  ['kind-kind', { env: { PAWS_IMAGE_PREFIX: 'registry.test/paws' } }],
])('up runs no program on %s with %j', slow, async (name, setup) => {
  const { run, calls } = await setUp(name, setup);
  expect([await run(), calls()]).toEqual([0, []]);
});

test.each([
  ['https://[::1]:6443', 'kind'],
  ['https://0.0.0.0:6443', 'kind'],
  ['https://api.test:6443', undefined],
])('the loader of a cluster named kind-x at %s is %s', async (server, program) => {
  const kubeconfig = join(folderWith({ config: kubeconfigOf('kind-x', { server, extensions: [null, 7] }) }), 'config');
  expect(findImageLoader(await selectTarget({ kubeconfig }, {}))?.program).toBe(program);
});

const failures: [string, Setup][] = [
  ['kind is not on the PATH', { programs: { docker } }],
  ['no nodes found', { programs: { docker, kind: failing('kind', 'load*', 'no nodes found') } }],
  ['disk full', { programs: { ...allPrograms, docker: failing('docker', '*" build "*', 'disk full') } }],
];

test.each(failures)('if a pod lacks its image, the error has the cause: %s', slow, async (cause, setup) => {
  const { run } = await setUp('kind-kind', { ...setup, hasImages: false });
  await expect(run()).rejects.toMatchObject(errorWithCode('precondition.missing-image', cause));
});

test.each(failures)('images that the user has loaded will do, with a note: %s', slow, async (cause, setup) => {
  const { run, output } = await setUp('kind-kind', { ...setup, hasImages: true });
  expect([await run(), output()]).toEqual([0, expect.stringContaining(cause)]);
});

test('a load that exits with 0 but has no effect is an error', slow, async () => {
  const { run } = await setUp('minikube', { hasImages: false });
  await expect(run()).rejects.toMatchObject(errorWithCode('precondition.missing-image', 'minikube did not load'));
});

test('once the program is installed, up waits for the pods that lacked their image', slow, async () => {
  const { run, home, output, retryPods } = await setUp('kind-kind', { programs: { docker } });
  await expect(run()).rejects.toMatchObject({ code: 'precondition.missing-image' });

  writeFileSync(join(home, 'kind'), allPrograms.kind, { mode: 0o700 });
  const second = run();
  await expect.poll(output, { timeout: 60_000 }).toContain('to kind');
  // Failing needs no event, so only a pause can show that it does not happen.
  expect(await Promise.race([second, pause(1_000, 'waiting')])).toBe('waiting');

  retryPods();
  expect(await second).toBe(0);
});

test('the manual builds the sample application before the images, because the Dockerfile copies its bundle', () => {
  const read = (path: string) => readFileSync(join(import.meta.dirname, '../../..', path), 'utf8');
  expect(read('compose/Dockerfile')).toMatch(/^COPY .*backend\/dist/m);
  expect(read('source/manual/platforms.md')).toMatch(/npm run build[^`]*docker build/);
});

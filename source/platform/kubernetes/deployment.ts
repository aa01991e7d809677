/** Creates and removes the included stack from compose/kubernetes/. Only objects with its label are ever changed. */
import { randomBytes } from 'node:crypto';
import { readdir, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { parseAllDocuments } from 'yaml';
import { StackError } from '../../base/errors.ts';
import { plural } from '../../base/format.ts';
import { waitUntil } from '../../base/wait.ts';
import { shippedComposeDir } from '../compose/shipped.ts';
import type { Deployer, DeployOptions } from '../deployment.ts';
import { type Api, nullIfStatus } from './client/api.ts';
import type { Env } from './client/kubeconfig.ts';
import { type Image, shippedImage, toolsImage } from './faults/helper-pods.ts';
import { findImageLoader, loadImages } from './local-cluster.ts';
import { type Namespace, valuesOf } from './namespace.ts';
import { isSelected, type KubernetesObject } from './objects.ts';
import { helperLabel, shippedLabels } from './operators.ts';
import { type Instance, stateOf } from './pods.ts';
import { podProblems } from './status/problems.ts';

type Options = Parameters<Deployer['deploy']>[0];

/** The outcome of loading the images into the cluster. */
type ImageSupply = {
  /** What to do if a pod lacks its image. */
  readonly hint: string;
  /** The IDs of the containers that lacked their image before it was loaded. Until the kubelet retries, that is no failure. */
  readonly awaitingRetry: readonly string[];
};

type Manifest = KubernetesObject & { readonly apiVersion: string; readonly kind: string };

/** These roles are for people, so `up` does not apply them. */
const rolesFile = 'rbac.yaml';
/** Names an object that has no manifest, so that it can be fetched or deleted like the others. */
const stub = (kind: string, name: string): Manifest => ({ apiVersion: 'v1', kind, metadata: { name, uid: '' } });
/** Holds the stack's passwords, which are generated. */
const secret = stub('Secret', 'paws');
const startTimeoutMs = 300_000;
const supplyHint = 'load the images into the cluster, or push them and set PAWS_IMAGE_PREFIX (paws-top help platforms)';

const isShipped = (object: KubernetesObject): boolean => isSelected(object, { matchLabels: shippedLabels });
const isWorkload = ({ apiVersion }: Manifest): boolean => apiVersion === 'apps/v1';

async function readManifests(env: Env): Promise<readonly Manifest[]> {
  const folder = join(shippedComposeDir(), 'kubernetes');
  const files = (await readdir(folder)).filter((name) => name.endsWith('.yaml') && name !== rolesFile);
  const texts = await Promise.all(files.map((name) => readFile(join(folder, name), 'utf8')));

  // Gives each container with a `paws-top/NAME` image the registry and pull policy that PAWS_IMAGE_PREFIX implies.
  const withImage = (_: unknown, value: unknown): unknown => {
    const image = (value as { image?: unknown } | null)?.image;
    const name = /^paws-top\/(\w+)/.exec(String(image))?.[1];
    return name === undefined ? value : { ...(value as object), ...shippedImage(name, env) };
  };

  return texts.flatMap((text) =>
    [...parseAllDocuments(text, { merge: true })].map((document) => document.toJS({ reviver: withImage })),
  );
}

/** Lists the objects at any depth that have this field. */
function findObjectsWith<T>(field: keyof T, value: unknown): readonly T[] {
  if (typeof value !== 'object' || value === null) return [];
  return field in value ? [value as T] : Object.values(value).flatMap((inner) => findObjectsWith<T>(field, inner));
}

/** Lists the passwords that the manifests refer to. */
const secretKeysIn = (manifests: readonly Manifest[]): readonly string[] =>
  findObjectsWith<{ secretKeyRef: { key: string } }>('secretKeyRef', manifests).map(
    ({ secretKeyRef }) => secretKeyRef.key,
  );

const lacksImage = ({ status }: Instance): boolean =>
  /^(ErrImageNeverPull|ImagePullBackOff|InvalidImageName)$/.test(status?.state?.waiting?.reason ?? '');

/** Loads into kind or minikube the images that no registry provides. A failure is not fatal: the user may have loaded them. */
async function supplyImages(
  namespace: Namespace,
  manifests: readonly Manifest[],
  options: Options,
): Promise<ImageSupply> {
  const { api, env } = namespace;
  const { withBuiltImages, progress, signal } = options;
  const loader = findImageLoader(api.target);
  const used = [...findObjectsWith<Image>('imagePullPolicy', manifests), toolsImage(env)];
  const images = new Set(used.filter(({ imagePullPolicy }) => imagePullPolicy === 'Never').map(({ image }) => image));
  if (loader === null || withBuiltImages === undefined || images.size === 0)
    return { hint: supplyHint, awaitingRetry: [] };

  try {
    await loadImages(loader, [...images], { env, progress, signal, withBuiltImages });
  } catch (error) {
    if (!(error instanceof StackError) || signal.aborted) throw error;
    const failure = `cannot load the images: ${error.message}`;
    progress.note(failure);
    progress.done('failed; going on with the images that the cluster has');
    return { hint: `${failure}\nfix that, or ${supplyHint}`, awaitingRetry: [] };
  }
  const waiting = namespace.instances().filter(lacksImage);
  return { hint: `${loader.program} did not load it; ${supplyHint}`, awaitingRetry: waiting.map(({ id }) => id) };
}

const pathOf = (api: Api, { apiVersion, kind, metadata }: Manifest): string =>
  api.pathOf(
    `${kind.toLowerCase().replace(/y$/, 'ie')}s/${metadata.name}`,
    apiVersion === 'v1' ? undefined : apiVersion,
  );

const fetchObject = (api: Api, manifest: Manifest) =>
  api.json<KubernetesObject>({ path: pathOf(api, manifest) }).catch(nullIfStatus(404));

/** Lists the objects that the stack would take over if they existed: its volume claims, and Patroni's Endpoints. */
function listAdoptedObjects(manifests: readonly Manifest[]): readonly Manifest[] {
  const statefulSets = manifests.filter(({ kind }) => kind === 'StatefulSet');
  // A StatefulSet names its claims `data-NAME-ORDINAL`, and those of the included stack have three pods.
  const claims = statefulSets.flatMap(({ metadata }) =>
    [0, 1, 2].map((ordinal) => stub('PersistentVolumeClaim', `data-${metadata.name}-${ordinal}`)),
  );
  // The kind is singular here, because `pathOf` appends the "s".
  return [...claims, stub('Endpoint', 'paws-sync')];
}

/** Generates the passwords that the stored Secret lacks. Those that it has stay, because the data depends on them. */
async function addMissingPasswords(
  api: Api,
  manifests: readonly Manifest[],
  stored: (KubernetesObject & { readonly data?: Readonly<Record<string, string>> }) | null,
): Promise<void> {
  const missing = secretKeysIn(manifests).filter((key) => stored?.data?.[key] === undefined);
  const stringData = Object.fromEntries(missing.map((key) => [key, randomBytes(18).toString('hex')]));
  const body = { metadata: { name: secret.metadata.name, labels: shippedLabels }, stringData };
  if (stored === null) await api.json({ method: 'POST', path: api.pathOf('secrets'), body });
  else if (missing.length > 0)
    await api.json({ method: 'PATCH', path: pathOf(api, secret), patchType: 'merge-patch+json', body });
}

export async function deployStack(namespace: Namespace, options: Options): Promise<void> {
  const { signal, progress } = options;
  const { api, env } = namespace;
  const { namespace: name } = api.target;
  const manifests = await readManifests(env);

  // Refuse to take over another owner's objects.
  const needed = [secret, ...manifests, ...listAdoptedObjects(manifests)];
  const existing = await Promise.all(needed.map((manifest) => fetchObject(api, manifest)));
  const foreign = needed.find((_, index) => existing[index] != null && !isShipped(existing[index]));
  if (foreign !== undefined) {
    const message = `namespace ${name} already has a ${foreign.kind} "${foreign.metadata.name}" that is not paws-top's; choose another --namespace`;
    throw new StackError('precondition.name-in-use', message);
  }
  const supply = await supplyImages(namespace, manifests, options);

  progress.step('deploy');
  // The namespace may exist already (409), and a user who may only change one namespace cannot create it (403).
  await api
    .json({ method: 'POST', path: '/api/v1/namespaces', body: { metadata: { name } } })
    .catch(nullIfStatus(403, 409));

  await addMissingPasswords(api, manifests, existing[needed.indexOf(secret)] ?? null);

  const workloads = manifests.filter(isWorkload);
  const prerequisites = manifests.filter((manifest) => !isWorkload(manifest));
  for (const body of [...prerequisites, ...workloads]) {
    signal.throwIfAborted();
    await api.json({
      method: 'PATCH',
      path: pathOf(api, body),
      patchType: 'apply-patch+yaml',
      query: { fieldManager: 'paws-top', force: true },
      body,
    });
  }

  await waitUntilStarted(namespace, workloads.length, supply, options);
  const podCount = valuesOf(namespace.pods).filter(isShipped).length;
  progress.done(`${plural(podCount, 'pod')} in namespace ${name}`);
}

async function waitUntilStarted(
  namespace: Namespace,
  workloadCount: number,
  { hint, awaitingRetry }: ImageSupply,
  { signal, progress }: DeployOptions,
): Promise<void> {
  let problem = '';

  const haveStarted = (): boolean => {
    const shipped = namespace.instances().filter(({ pod }) => isShipped(pod));
    const stuck = shipped.find((instance) => lacksImage(instance) && !awaitingRetry.includes(instance.id));
    if (stuck !== undefined) {
      const message = `node ${stuck.pod.spec.nodeName} cannot get the image ${stuck.spec.image}; ${hint}; then run up again`;
      throw new StackError('precondition.missing-image', message);
    }

    const running = shipped.filter((instance) => stateOf(instance) === 'running');
    problem = shipped.flatMap(({ pod }) => podProblems(pod))[0]?.text ?? '';
    const count = `${running.length} of ${shipped.length} containers run`;
    progress.detail(problem === '' ? count : `${count}; ${problem}`);

    // Each workload has its own `app` label. Counting them detects a workload that has no pods yet.
    const appsWithPods = new Set(shipped.map(({ pod }) => pod.metadata.labels?.app));
    return running.length === shipped.length && appsWithPods.size >= workloadCount;
  };

  const areStarted = await waitUntil(haveStarted, { intervalMs: 250, timeoutMs: startTimeoutMs, signal });
  signal.throwIfAborted();
  if (!areStarted)
    throw new StackError(
      'timeout.condition',
      `the pods did not start within ${startTimeoutMs / 1_000} s: ${problem || 'see paws-top events'}`,
    );
}

export async function removeStack(
  namespace: Namespace,
  { signal, volumes }: Pick<DeployOptions, 'signal'> & { readonly volumes: boolean },
): Promise<string> {
  const { api, env } = namespace;
  const removeAt = (path: string) => api.json({ method: 'DELETE', path }).then(() => true, nullIfStatus(404));

  async function removeShipped(manifests: readonly Manifest[]): Promise<number> {
    const results = await Promise.all(
      manifests.map(async (manifest) => {
        const object = await fetchObject(api, manifest);
        if (object === null || !isShipped(object)) return false;
        return removeAt(pathOf(api, manifest));
      }),
    );
    return results.filter(Boolean).length;
  }

  async function removeLabelled(resource: string, labelSelector: string): Promise<number> {
    const { items } = await api.json<{ items: readonly KubernetesObject[] }>({
      path: api.pathOf(resource),
      query: { labelSelector },
    });
    await Promise.all(items.map(({ metadata }) => removeAt(api.pathOf(`${resource}/${metadata.name}`))));
    return items.length;
  }

  const manifests = await readManifests(env);
  let count = await removeShipped(manifests.filter(isWorkload));
  await removeLabelled('pods', helperLabel);

  // Wait for the pods before removing the other objects, because Patroni needs its role and its Endpoints to shut down.
  const areGone = await waitUntil(() => !valuesOf(namespace.pods).some(isShipped), {
    intervalMs: 250,
    timeoutMs: 120_000,
    signal,
  });
  signal.throwIfAborted();
  if (!areGone)
    throw new StackError(
      'timeout.condition',
      'some pods are still terminating after 120 s; check their nodes, and run down again',
    );

  count += await removeShipped(manifests.filter((manifest) => !isWorkload(manifest)));
  if (!volumes) return `removed ${plural(count, 'object')}; kept the volumes and the passwords`;

  const selector = Object.entries(shippedLabels)
    .map((label) => label.join('='))
    .join();
  const claims = await removeLabelled('persistentvolumeclaims', selector);
  count += await removeLabelled('endpoints', selector);
  count += await removeShipped([secret]);
  return `removed ${plural(count, 'object')} and ${plural(claims, 'volume claim')}`;
}

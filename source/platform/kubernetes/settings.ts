/** Reads a container's environment and files from ConfigMaps and Secrets, which needs no permission to run commands. */
import { posix } from 'node:path';
import { type Api, nullIfStatus } from './client/api.ts';
import type { KeyReference, Labels, Pod, VolumeSource } from './objects.ts';
import { findLayout } from './operators.ts';
import type { Instance, Launch } from './pods.ts';

type Kind = 'secrets' | 'configmaps';

/** How long a Secret or ConfigMap is cached. The members of a cluster share them, and start within moments of each other. */
const objectMaxAgeMs = 5_000;
/** An environment that lacks a value is read again after this long, as the Secret or permission may exist by then. */
const incompleteMaxAgeMs = 60_000;

/** Whether the path `inner` is `outer`, or lies below it. */
const isWithin = (inner: string, outer: string): boolean => `${inner}/`.startsWith(outer.replace(/\/?$/, '/'));

/** A container's variables, as far as they have been resolved. */
type Variables = {
  readonly env: Record<string, string>;
  /**
   * The variables whose value could not be read. A text that refers to one of them is unknown too. If `$(NAME)` were left
   * in it, that would be tried as a password.
   */
  readonly unreadable: Set<string>;
};

export const createSettingsReader = (api: Api): SettingsReader => new SettingsReader(api);

export class SettingsReader {
  readonly #api: Api;
  /** The data of recently read Secrets and ConfigMaps, by API path. */
  readonly #objects = new Map<string, Promise<Labels | null>>();
  /** Each container's launch, which is its command line and environment. `key` changes when it restarts. */
  readonly #launches = new Map<
    string,
    { readonly key: string; readonly launch: Launch; readonly validUntil: number }
  >();

  constructor(api: Api) {
    this.#api = api;
  }

  /**
   * Returns a container's command line and environment. The result is cached until the container restarts, because a
   * process keeps its environment when a Secret changes.
   */
  async readLaunch(instance: Instance): Promise<Launch> {
    const key = `${instance.status?.containerID} ${instance.pod.status?.podIP}`;
    const cached = this.#launches.get(instance.id);
    if (cached?.key === key && performance.now() < cached.validUntil) return cached.launch;

    const { isComplete, ...launch } = await this.#resolveLaunch(instance);
    const validUntil = isComplete ? Number.POSITIVE_INFINITY : performance.now() + incompleteMaxAgeMs;
    this.#launches.set(instance.id, { key, launch, validUntil });
    return launch;
  }

  forget(id: string): void {
    this.#launches.delete(id);
  }

  /** Returns the files that a container gets from ConfigMaps and Secrets at or below a path. */
  async readMountedFiles({ pod, spec }: Instance, path: string): Promise<ReadonlyMap<string, string>> {
    const mounts = (spec.volumeMounts ?? []).toSorted((a, b) => b.mountPath.length - a.mountPath.length);
    // An inner mount hides the files of an outer one.
    const mountOf = (file: string) => mounts.find(({ mountPath }) => isWithin(file, mountPath));
    const files = new Map<string, string>();

    for (const mount of mounts) {
      if (mount.subPathExpr !== undefined) continue; // its path depends on variables, which are not expanded here
      const isRelevant = mount === mountOf(path) || isWithin(mount.mountPath, path);
      if (!isRelevant) continue;

      // With `subPath`, only that part of the volume appears at the mount path.
      const root = posix.join('/', mount.subPath ?? '');
      for (const [pathInVolume, text] of await this.#readVolume(pod, mount.name)) {
        if (!isWithin(pathInVolume, root)) continue;
        const pathInContainer = posix.join(mount.mountPath, posix.relative(root, pathInVolume));
        const isHidden = mountOf(pathInContainer) !== mount;
        if (!isHidden && isWithin(pathInContainer, path)) files.set(pathInContainer, text);
      }
    }
    return files;
  }

  /** Returns an object's data; null if it does not exist or may not be read. */
  #readData(kind: Kind, name: string): Promise<Labels | null> {
    const path = this.#api.pathOf(`${kind}/${encodeURIComponent(name)}`);
    const cached = this.#objects.get(path);
    if (cached !== undefined) return cached;

    const decode = (value: string): string => (kind === 'secrets' ? Buffer.from(value, 'base64').toString() : value);
    const reading = this.#api
      .json<{ data?: Labels }>({ path })
      .then(({ data = {} }) => Object.fromEntries(Object.entries(data).map(([key, value]) => [key, decode(value)])))
      .catch(nullIfStatus(403, 404));
    this.#objects.set(path, reading);
    reading.then(
      () => setTimeout(() => this.#objects.delete(path), objectMaxAgeMs).unref(),
      () => this.#objects.delete(path),
    );
    return reading;
  }

  async #readKey(kind: Kind, { name, key }: KeyReference): Promise<string | undefined> {
    return (await this.#readData(kind, name))?.[key];
  }

  /** Follows kubernetes.io, "Define Dependent Environment Variables". The image's own variables and command are unknown. */
  async #resolveLaunch({ pod, spec }: Instance): Promise<Launch & { readonly isComplete: boolean }> {
    const { env, isComplete } = await this.#readEnvFrom(spec);
    const variables: Variables = { env, unreadable: new Set() };
    await this.#addDeclaredVariables(pod, spec, variables);
    const operatorLogin = await this.#readOperatorLogin(pod, spec.name, env);

    // Spilo turns this variable into Patroni's `kubernetes` section (zalando/spilo, configure_spilo.py).
    const dcsVariables = env.DCS_ENABLE_KUBERNETES_API
      ? { PATRONI_KUBERNETES_NAMESPACE: this.#api.target.namespace }
      : {};
    const argv = [...(spec.command ?? []), ...(spec.args ?? [])].map((argument) => expand(argument, variables) ?? '');
    return {
      argv,
      env: { ...dcsVariables, ...operatorLogin, ...env },
      secretValues: await this.#listSecretValues(spec, env),
      isComplete: isComplete && variables.unreadable.size === 0 && operatorLogin !== null,
    };
  }

  async #listSecretValues(spec: Instance['spec'], env: Labels): Promise<readonly string[]> {
    const envFrom = spec.envFrom?.filter(({ secretRef }) => secretRef !== undefined) ?? [];
    const imported = await this.#readEnvFrom({ ...spec, envFrom });
    const declared = spec.env?.filter(({ valueFrom }) => valueFrom?.secretKeyRef !== undefined) ?? [];
    return [...Object.values(imported.env), ...declared.map(({ name }) => env[name])].filter(
      (value) => value !== undefined,
    );
  }

  async #readEnvFrom(spec: Instance['spec']): Promise<{ env: Variables['env']; isComplete: boolean }> {
    const env: Record<string, string> = {};
    let isComplete = true;
    for (const { prefix = '', secretRef, configMapRef } of spec.envFrom ?? []) {
      const data = await this.#readData(secretRef ? 'secrets' : 'configmaps', (secretRef ?? configMapRef)?.name ?? '');
      isComplete &&= data !== null;
      for (const [name, value] of Object.entries(data ?? {})) env[prefix + name] = value;
    }
    return { env, isComplete };
  }

  async #addDeclaredVariables(pod: Pod, spec: Instance['spec'], variables: Variables): Promise<void> {
    const { env, unreadable } = variables;
    for (const { name, value = '', valueFrom } of spec.env ?? []) {
      const { secretKeyRef, configMapKeyRef, fieldRef } = valueFrom ?? {};
      const reference = secretKeyRef ?? configMapKeyRef;
      const stored = reference && (await this.#readKey(secretKeyRef ? 'secrets' : 'configmaps', reference));
      const isLiteral = valueFrom === undefined;
      const resolved = isLiteral
        ? expand(value, variables)
        : (stored ?? readPodField(pod, this.#api.target.namespace, fieldRef?.fieldPath));

      // A field of the pod that `readPodField` does not know is left out, but does not count as unreadable.
      if (resolved !== undefined) env[name] = resolved;
      else if (isLiteral || reference !== undefined) unreadable.add(name);
    }
  }

  /**
   * Returns the login that a known operator keeps in its Secrets, as environment variables. The result is empty if the
   * container needs none, and null if none of the Secrets can be read.
   */
  async #readOperatorLogin(pod: Pod, container: string, env: Labels): Promise<Labels | null> {
    const layout = findLayout(pod);
    // An operator's layout lists the database's container first.
    const isDatabase = layout !== null && Object.keys(layout.systems)[0] === container;
    if (!isDatabase) return {};

    const secretChoices = layout.secrets?.(layout.cluster) ?? [];
    const hasPassword = Object.keys(env).some((name) => /SUPERUSER_PASSWORD|PASSWORD_SUPERUSER/.test(name));
    if (secretChoices.length === 0 || hasPassword) return {};

    for (const references of secretChoices) {
      const values = await Promise.all(
        Object.entries(references).map(async ([name, reference]) => [name, await this.#readKey('secrets', reference)]),
      );
      if (values.every(([, value]) => value !== undefined)) return Object.fromEntries(values);
    }
    return null;
  }

  /** Returns the files that a volume gets from ConfigMaps and Secrets, by their paths in the volume. */
  async #readVolume({ spec }: Pod, volumeName: string): Promise<ReadonlyMap<string, string>> {
    const volume = spec.volumes?.find(({ name }) => name === volumeName);
    const sources: readonly VolumeSource[] = volume?.projected?.sources ?? [volume ?? {}];
    const files = new Map<string, string>();
    for (const { configMap, secret } of sources) {
      const name = configMap?.name ?? secret?.secretName ?? secret?.name;
      if (name === undefined) continue;

      const data = (await this.#readData(configMap ? 'configmaps' : 'secrets', name)) ?? {};
      const items = (configMap ?? secret)?.items ?? Object.keys(data).map((key) => ({ key, path: key }));
      for (const { key, path } of items) if (data[key] !== undefined) files.set(posix.join('/', path), data[key]);
    }
    return files;
  }
}

/** Replaces `$(NAME)` and `$$`. Returns undefined if the text refers to a variable that cannot be read. */
function expand(text: string, { env, unreadable }: Variables): string | undefined {
  let isKnown = true;
  const expanded = text.replace(/\$\$|\$\(([^)]*)\)/g, (whole, name?: string) => {
    if (name === undefined) return '$';
    if (Object.hasOwn(env, name)) return env[name] ?? '';
    isKnown &&= !unreadable.has(name);
    return whole;
  });
  return isKnown ? expanded : undefined;
}

/** The fields of the downward API that name or locate a member. */
function readPodField({ metadata, spec, status }: Pod, namespace: string, path = ''): string | undefined {
  const label = /^metadata\.labels\['(.*)'\]$/.exec(path)?.[1];
  const fields: Readonly<Record<string, string | undefined>> = {
    'metadata.name': metadata.name,
    'metadata.namespace': namespace,
    'spec.nodeName': spec.nodeName,
    'status.podIP': status?.podIP,
    'status.hostIP': status?.hostIP,
  };
  return label === undefined ? fields[path] : metadata.labels?.[label];
}

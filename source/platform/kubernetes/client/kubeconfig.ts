/**
 * Reads kubeconfig files by kubectl's rules (kubernetes.io, "Organizing Cluster Access Using kubeconfig Files").
 *
 * `KubeConfig` of @kubernetes/client-node cannot replace this file, credentials.ts or oidc.ts. Against a local server,
 * its version 2.0.3 differed from kubectl 1.32 in these cases:
 * - It fails if two files of KUBECONFIG define the same name, or if one is missing.
 * - It ignores `tokenFile` and `as-groups`, so requests have no login, or other rights.
 * - It refuses an http server such as `kubectl proxy`; with `insecure-skip-tls-verify`, it sends the token unencrypted.
 * - It does not find a plugin by a relative path, gives it no KUBERNETES_EXEC_INFO, and hangs if the plugin reads its input.
 * - It fails to renew an OIDC token.
 * - Its errors quote the lines around a syntax error, and a plugin's output, tokens included.
 */
import { existsSync } from 'node:fs';
import { homedir } from 'node:os';
import { delimiter, dirname, join, resolve } from 'node:path';
import { unescape as unescapePath } from 'node:querystring';
import { StackError } from '../../../base/errors.ts';
import { isUnknownRecord } from '../../../base/fields.ts';
import { formatList, sanitizeLine } from '../../../base/format.ts';
import { readText } from '../../../config/text-file.ts';
import { findYamlErrorLine, parseYamlMapping } from '../../../config/yaml.ts';
import { kubernetesAddressPrefix, readTextOrNull } from '../../address.ts';

export type Env = Readonly<Record<string, string | undefined>>;

/** A named cluster, user or context. Relative paths in it are relative to `folder`. */
export type KubeconfigEntry = {
  readonly name: string;
  readonly folder: string;
  /** The kubeconfig that defines it; empty if there is none. */
  readonly file: string;
  readonly values: Readonly<Record<string, unknown>>;
};

export type Kubeconfig = Readonly<Record<Section, ReadonlyMap<string, KubeconfigEntry>>> & {
  readonly currentContext: string | undefined;
};
type Section = 'cluster' | 'user' | 'context';

export type Selection = {
  readonly context?: string | undefined;
  readonly namespace?: string | undefined;
  readonly kubeconfig?: string | undefined;
};

/** One namespace of one cluster, and the user to act as. Holds secrets. */
export type Target = {
  readonly files: readonly string[];
  readonly context: string;
  readonly namespace: string;
  readonly server: URL;
  readonly cluster: KubeconfigEntry;
  readonly user: KubeconfigEntry;
};

/** Files with hundreds of clusters and embedded certificates reach a few MiB. */
export const maxKubeconfigBytes = 16 * 2 ** 20;

/** Returns an entry's string or number as text; undefined if it is empty or has another type. */
export function textIn({ values }: Pick<KubeconfigEntry, 'values'>, key: string): string | undefined {
  const value = values[key];
  if (typeof value !== 'string' && typeof value !== 'number') return undefined;
  return String(value) || undefined;
}

export const invalidKubeconfigError = (problem: string): StackError =>
  new StackError('usage.invalid-kubeconfig', `invalid kubeconfig: ${sanitizeLine(problem)}`);

/** Merges files. The first one that defines a name or the current context wins. */
export async function readKubeconfig(files: readonly string[], env: Env): Promise<Kubeconfig> {
  if (files.length === 0) return inClusterConfig(env);

  const sections = { cluster: new Map(), user: new Map(), context: new Map() };
  let currentContext: string | undefined;
  for (const file of files) {
    const tree = await readYamlMapping(file);
    currentContext ??= textIn({ values: tree }, 'current-context');
    for (const [section, entries] of Object.entries<Map<string, KubeconfigEntry>>(sections)) {
      const list = tree[`${section}s`] ?? [];
      if (!Array.isArray(list)) throw invalidKubeconfigError(`"${section}s" in ${file} is not a list`);
      for (const item of list.filter(isUnknownRecord)) {
        const entry = toEntry(item, section, file);
        if (!entries.has(entry.name)) entries.set(entry.name, entry);
      }
    }
  }
  return { ...sections, currentContext };
}

async function readYamlMapping(file: string): Promise<KubeconfigEntry['values']> {
  const text = await readText(file, maxKubeconfigBytes);
  // Blank lines, comments and `---` do not count as content.
  const hasContent = /^(?!---\s*$)[ \t]*[^#\s]/m.test(text);
  const tree = hasContent ? parseYamlMapping(text) : {};
  if (tree !== null) return tree;

  const line = findYamlErrorLine(text);
  const problem = line === null ? `${file} is not a YAML mapping` : `${file}, line ${line}: invalid YAML`;
  throw invalidKubeconfigError(`${problem}; check it with kubectl config view`);
}

function toEntry(item: KubeconfigEntry['values'], section: string, file: string): KubeconfigEntry {
  const name = textIn({ values: item }, 'name') ?? '';
  const values = item[section];
  return { name, file, folder: dirname(file), values: isUnknownRecord(values) ? values : {} };
}

/** A pod's own service account (kubernetes.io, "Accessing the Kubernetes API from a Pod"). */
function inClusterConfig({ KUBERNETES_SERVICE_HOST: host, KUBERNETES_SERVICE_PORT: port = '443' }: Env): Kubeconfig {
  const folder = '/var/run/secrets/kubernetes.io/serviceaccount';
  if (!host || !existsSync(join(folder, 'token')))
    throw new StackError('usage.no-kubeconfig', 'no kubeconfig was found; set KUBECONFIG, or pass --kubeconfig FILE');

  const name = 'in-cluster';
  const singleEntry = (values: KubeconfigEntry['values']) => new Map([[name, { name, file: '', folder, values }]]);
  const urlHost = host.includes(':') ? `[${host}]` : host;
  const server = `https://${urlHost}:${port}`;

  return {
    currentContext: name,
    cluster: singleEntry({ server, 'certificate-authority': 'ca.crt' }),
    user: singleEntry({ tokenFile: 'token' }),
    context: singleEntry({ cluster: name, user: name, namespace: readTextOrNull(join(folder, 'namespace'))?.trim() }),
  };
}

/** @throws StackError `usage` */
export function selectTarget(selection: Selection, env: Env): Promise<Target> {
  const listed = env.KUBECONFIG?.split(delimiter).filter(Boolean) ?? [];
  const defaults = listed.length > 0 ? listed : [join(env.HOME || homedir(), '.kube', 'config')];
  const files = selection.kubeconfig === undefined ? defaults.filter(existsSync) : [selection.kubeconfig];
  return resolveTarget([...new Set(files.map((file) => resolve(file)))], selection, env);
}

async function resolveTarget(files: readonly string[], selection: Selection, env: Env): Promise<Target> {
  const config = await readKubeconfig(files, env);
  const name = selection.context ?? config.currentContext;
  const context = name === undefined ? undefined : config.context.get(name);
  if (context === undefined) {
    const problem = name === undefined ? 'no Kubernetes context is current' : `unknown Kubernetes context "${name}"`;
    const available = formatList([...config.context.keys()]) || 'none';
    throw new StackError(
      'usage.unknown-context',
      sanitizeLine(`${problem}; pass --context NAME (available: ${available})`),
    );
  }

  const findReferenced = (section: 'cluster' | 'user'): KubeconfigEntry => {
    const wanted = textIn(context, section);
    // A context may omit its user. An omitted cluster gets the same empty entry, and fails the server check below.
    const entry =
      wanted === undefined ? { name: 'anonymous', file: '', folder: '', values: {} } : config[section].get(wanted);
    if (entry !== undefined) return entry;
    throw invalidKubeconfigError(`context "${context.name}" names the ${section} "${wanted}", which is not defined`);
  };

  const cluster = findReferenced('cluster');
  const serverText = textIn(cluster, 'server') ?? '';
  const server = URL.parse(serverText.includes('://') ? serverText : `https://${serverText}`);
  if (server === null || !/^https?:$/.test(server.protocol) || server.username + server.password !== '')
    throw invalidKubeconfigError(`context "${context.name}" has no server URL such as https://HOST:6443`);

  const namespace = selection.namespace ?? textIn(context, 'namespace') ?? 'default';
  if (!/^[a-z0-9]([-a-z0-9]{0,61}[a-z0-9])?$/.test(namespace)) {
    const message = `invalid namespace "${namespace}": expected at most 63 lowercase letters, digits and dashes`;
    throw new StackError('usage.invalid-value', sanitizeLine(message));
  }
  return { files, context: context.name, namespace, server, cluster, user: findReferenced('user') };
}

export const serverUrlOf = ({ origin, pathname }: URL): string => origin + pathname.replace(/\/$/, '');

/**
 * Encodes a target as `kubernetes:SERVER?context=…&namespace=…&files=…`. With the context and the files in it, a later
 * `paws-top heal` undoes a fault in the same cluster, even after `kubectl config use-context`.
 */
export function addressOf({ server, context, namespace, files }: Target): string {
  // A file may be named after an AWS ARN, which contains the delimiter.
  const escaped = files.map((file) => file.replaceAll('%', '%25').replaceAll(delimiter, encodeURIComponent));
  const query = new URLSearchParams({ context, namespace, files: escaped.join(delimiter) });
  return `${kubernetesAddressPrefix}${serverUrlOf(server)}?${query}`;
}

/** Reads the target of an address again. @throws StackError `usage` */
export async function targetAt(address: string, env: Env): Promise<Target> {
  const [server, query] = address.slice(kubernetesAddressPrefix.length).split('?');
  const { files = '', ...selection } = Object.fromEntries(new URLSearchParams(query));
  const escapedPaths = files.split(delimiter).filter(Boolean);
  const paths = escapedPaths.map((path) => unescapePath(path));
  const target = await resolveTarget(paths, selection, env);
  if (serverUrlOf(target.server) === server) return target;
  throw invalidKubeconfigError(`context "${target.context}" no longer leads to ${server}`);
}

/** A kubeconfig user's credentials. Plugins follow kubernetes.io, "Authenticating", "client-go credential plugins". */

import { once } from 'node:events';
import { resolve } from 'node:path';
import { StackError } from '../../../base/errors.ts';
import { arrayOrEmpty, isUnknownRecord } from '../../../base/fields.ts';
import { sanitizeLine } from '../../../base/format.ts';
import { basicAuthorization } from '../../../base/http.ts';
import { type ChildProcess, closePipes, keepLastOutput, startProcess } from '../../../base/process/supervise.ts';
import { createLogRedactor } from '../../../base/redact/log-redactor.ts';
import { pause } from '../../../base/wait.ts';
import { readBytes } from '../../../config/text-file.ts';
import { parseYamlMapping } from '../../../config/yaml.ts';
import { type Env, type KubeconfigEntry, serverUrlOf, type Target, textIn } from './kubeconfig.ts';

export type Credentials = {
  readonly headers: Readonly<Record<string, string | string[]>>;
  readonly token: string | undefined;
  readonly cert: string | undefined;
  readonly key: string | undefined;
  /** When to load them again, in epoch ms. */
  readonly renewAt: number;
};

/** How often credentials from files are read again. The kubelet replaces a service account's token long before it expires. */
const rereadAfterMs = 60_000;
const pluginTimeoutMs = 30_000;
/** A login in a browser takes time. */
const interactiveTimeoutMs = 300_000;
/** A browser that the plugin started may keep its pipes open after the plugin has exited. */
const outputGraceMs = 250;
const maxPluginOutputLength = 2 ** 20;

/** Reads PEM text that is embedded as `NAME-data`, or else stored in the file `NAME`. */
export async function readPem(entry: KubeconfigEntry, name: string): Promise<string | undefined> {
  const data = textIn(entry, `${name}-data`);
  return data === undefined ? readFileIn(entry, name) : Buffer.from(data, 'base64').toString();
}

async function readFileIn(entry: KubeconfigEntry, key: string): Promise<string | undefined> {
  const path = textIn(entry, key);
  if (path === undefined) return undefined;
  const content = await readBytes(resolve(entry.folder, path));
  return content.toString().trim();
}

/** Returns a nested mapping in the form that `textIn` reads; it is empty if the key is missing. */
const sectionIn = ({ values }: Pick<KubeconfigEntry, 'values'>, key: string) => ({
  values: isUnknownRecord(values[key]) ? values[key] : {},
});

/** With `isInteractive`, a plugin may use the terminal. @throws StackError */
export async function loadCredentials(target: Target, env: Env, isInteractive: boolean): Promise<Credentials> {
  const { user, server } = target;
  // Like kubectl, send no credentials over plain HTTP.
  const effectiveUser = server.protocol === 'https:' ? user : { ...user, values: {} };
  const configuredToken =
    (await readFileIn(effectiveUser, 'tokenFile')) ??
    textIn(effectiveUser, 'token') ??
    (await readProviderToken(effectiveUser, env));
  const username = textIn(effectiveUser, 'username');
  const cert = await readPem(effectiveUser, 'client-certificate');

  // The `exec` plugin runs only if the kubeconfig gives no credentials itself.
  const hasOwnCredentials = configuredToken !== undefined || username !== undefined || cert !== undefined;
  const usesPlugin = !hasOwnCredentials && isUnknownRecord(effectiveUser.values.exec);
  const fromPlugin = usesPlugin ? await runPlugin(target, env, isInteractive) : { values: {} };
  const token = (configuredToken ?? textIn(fromPlugin, 'token'))?.trim();
  if (token !== undefined && /[^ -~]/.test(token))
    throw credentialsError(`the token of user "${user.name}" is not one line of ASCII text`);

  const expiresAt = Date.parse(textIn(fromPlugin, 'expirationTimestamp') ?? '') || Number.POSITIVE_INFINITY;
  return {
    headers: {
      ...(username && { authorization: basicAuthorization(username, textIn(effectiveUser, 'password') ?? '') }),
      ...(token && { authorization: `Bearer ${token}` }),
      ...impersonationHeaders(user),
    },
    token,
    cert: cert ?? textIn(fromPlugin, 'clientCertificateData'),
    key: (await readPem(effectiveUser, 'client-key')) ?? textIn(fromPlugin, 'clientKeyData'),
    renewAt: usesPlugin ? expiresAt : Date.now() + rereadAfterMs,
  };
}

/** kubectl renews a token this long before it expires. */
const expiryMarginMs = 10_000;

/** Returns the token of an `auth-provider`, which is renewed if it has expired and there is a refresh token. */
async function readProviderToken(user: KubeconfigEntry, env: Env): Promise<string | undefined> {
  const settings = sectionIn(sectionIn(user, 'auth-provider'), 'config');
  const token = textIn(settings, 'id-token');
  const needsRenewal = token === undefined || parseTokenExpiry(token) < Date.now() + expiryMarginMs;
  if (!needsRenewal) return token;
  if (textIn(settings, 'refresh-token') === undefined) return token;

  const ca = await readPem({ ...user, ...settings }, 'idp-certificate-authority');
  const { renewOidcToken } = await import('./oidc.ts');
  return renewOidcToken({ user, settings, ca, env }).catch((error: Error) => {
    throw credentialsError(`cannot renew the token of user "${user.name}": ${error.message}; log in again`);
  });
}

/** A JWT tells when it expires (RFC 7519, "exp"). Returns epoch ms, or NaN for any other token. */
function parseTokenExpiry(token: string): number {
  const claims = Buffer.from(token.split('.')[1] ?? '', 'base64url').toString();
  return 1_000 * Number(/"exp":\s*(\d{1,11})\b/.exec(claims)?.[1]);
}

const credentialsError = (message: string): StackError =>
  new StackError('not-permitted.kubernetes-credentials', sanitizeLine(message));

/** See kubernetes.io, "User impersonation". */
function impersonationHeaders(user: KubeconfigEntry): Credentials['headers'] {
  const extras = Object.entries(sectionIn(user, 'as-user-extra').values);
  const fields: Record<string, unknown> = {
    user: textIn(user, 'as'),
    uid: textIn(user, 'as-uid'),
    group: user.values['as-groups'],
  };
  for (const [key, values] of extras) {
    // A header's name cannot contain parentheses, which encodeURIComponent leaves as they are.
    const escapedKey = encodeURIComponent(key).replace(/[()]/g, escapeByte);
    fields[`extra-${escapedKey}`] = values;
  }

  const headers: Record<string, string[]> = {};
  for (const [field, value] of Object.entries(fields)) {
    const values = [value ?? []].flat().map(String);
    if (/\p{Cc}/u.test(values.join()))
      throw credentialsError(`the impersonate-${field} of user "${user.name}" is not one line of text`);
    // Node.js writes headers as Latin-1, and the API server reads them as UTF-8.
    if (values.length > 0)
      headers[`impersonate-${field}`] = values.map((value) => Buffer.from(value).toString('latin1'));
  }
  return headers;
}

const escapeByte = (character: string): string => `%${Buffer.from(character).toString('hex')}`;

/** Builds the cluster details for a plugin with `provideClusterInfo` (client.authentication.k8s.io/v1, "Cluster"). */
async function describeCluster({ cluster, server }: Target): Promise<object> {
  const ca = await readPem(cluster, 'certificate-authority');
  const extensions = arrayOrEmpty(cluster.values.extensions).filter(isUnknownRecord);
  return {
    server: serverUrlOf(server),
    'tls-server-name': textIn(cluster, 'tls-server-name'),
    'insecure-skip-tls-verify': cluster.values['insecure-skip-tls-verify'],
    'certificate-authority-data': ca && Buffer.from(ca).toString('base64'),
    'proxy-url': textIn(cluster, 'proxy-url'),
    config: extensions.find(({ name }) => name === 'client.authentication.k8s.io/exec')?.extension,
  };
}

/** Joins each option to the argument after it, so that `--token abc` can be recognised as `--token=abc`. */
function joinOptionValues(args: readonly string[]): string[] {
  return args.map((arg, index) => {
    const isOptionWithoutValue = /^-[^=]+$/.test(arg);
    return isOptionWithoutValue ? `${arg}=${args[index + 1] ?? ''}` : arg;
  });
}

/** Returns the `status` of the plugin's ExecCredential. */
async function runPlugin(target: Target, env: Env, isInteractive: boolean): Promise<Pick<KubeconfigEntry, 'values'>> {
  const { user } = target;
  const plugin = sectionIn(user, 'exec');
  const { apiVersion, provideClusterInfo, interactiveMode } = plugin.values;
  const command = textIn(plugin, 'command') ?? '';
  if (command === '') throw credentialsError(`the credential plugin of user "${user.name}" has no command`);

  const mayReadStdin = isInteractive && interactiveMode !== 'Never';
  const cluster = provideClusterInfo === true ? await describeCluster(target) : undefined;
  const args = arrayOrEmpty(plugin.values.args).map(String);
  const variables = arrayOrEmpty(plugin.values.env)
    .filter(isUnknownRecord)
    .map(({ name, value }) => [name, String(value ?? '')]);
  const info = JSON.stringify({ apiVersion, kind: 'ExecCredential', spec: { interactive: mayReadStdin, cluster } });

  const subject = `the credential plugin ${command} of user "${user.name}"`;
  const signal = AbortSignal.timeout(isInteractive ? interactiveTimeoutMs : pluginTimeoutMs);
  let output: { readonly stdout: string; readonly stderr: string };
  let child: ChildProcess | undefined;

  try {
    child = startProcess([command.includes('/') ? resolve(user.folder, command) : command, ...args], {
      env: { ...env, ...Object.fromEntries(variables), KUBERNETES_EXEC_INFO: info },
      stdio: [mayReadStdin ? 'inherit' : 'ignore', 'pipe', isInteractive ? 'inherit' : 'pipe'],
    });
    const readStdout = keepLastOutput([child.stdout], maxPluginOutputLength);
    const readStderr = keepLastOutput([child.stderr], maxPluginOutputLength);

    // After the plugin has exited, wait for the rest of its output: until its pipes close, or for `outputGraceMs`.
    const closed = new AbortController();
    child.once('close', () => closed.abort());
    await once(child, 'exit', { signal });
    await pause(outputGraceMs, closed.signal);
    output = { stdout: readStdout(), stderr: readStderr() };
  } catch (error) {
    child?.kill('SIGKILL');
    if (signal.aborted) throw credentialsError(`${subject} did not finish; log in with kubectl first`);
    const { code } = error as NodeJS.ErrnoException;
    throw credentialsError(`cannot run ${subject} (${code}); ${textIn(plugin, 'installHint') ?? 'install it'}`);
  } finally {
    if (child !== undefined) closePipes(child);
  }

  if (child.exitCode !== 0) {
    const settings = [...variables.map((pair) => pair.join('=')), ...joinOptionValues(args)];
    throw credentialsError(`${subject} failed: ${describePluginFailure(child, output.stderr, settings)}`);
  }

  const fromPlugin = sectionIn({ values: parseYamlMapping(output.stdout) ?? {} }, 'status');
  if (textIn(fromPlugin, 'token') === undefined && textIn(fromPlugin, 'clientCertificateData') === undefined)
    throw credentialsError(`${subject} printed neither a token nor a certificate`);
  return fromPlugin;
}

function describePluginFailure(child: ChildProcess, stderr: string, settings: readonly string[]): string {
  // A plugin's error message may repeat its `NAME=VALUE` settings, which can be secrets.
  const redact = createLogRedactor(Object.fromEntries(settings.map((setting) => setting.split(/=(.*)/s))));
  const lastLine = redact(stderr.trim().split('\n').at(-1) ?? '');
  return lastLine || child.signalCode || `exit code ${child.exitCode}`;
}

/** The error for HTTP 401, for which the API server gives no reason. */
export function rejectedCredentialsError({ user, context }: Target, { token = '' }: Credentials): StackError {
  const expiredAt = parseTokenExpiry(token);
  const problem =
    expiredAt < Date.now()
      ? `the token of user "${user.name}" expired at ${new Date(expiredAt).toISOString()}`
      : `the credentials of user "${user.name}" were rejected, and may have expired`;
  return credentialsError(`${problem}; log in to ${context} again`);
}

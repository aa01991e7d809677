/** Renews the token of the `oidc` auth provider, as kubectl does (client-go, plugin/pkg/client/auth/oidc/oidc.go). */

import { rmSync } from 'node:fs';
import { access, constants, open, realpath, rename, writeFile } from 'node:fs/promises';
import process from 'node:process';
import { createSecureContext } from 'node:tls';
import { isMap, isSeq, parseDocument } from 'yaml';
import { readHttpText, sendHttpRequest } from '../../../base/http.ts';
import { withRequestTimeout } from '../../../base/timeout.ts';
import { readText } from '../../../config/text-file.ts';
import { parseYamlMapping } from '../../../config/yaml.ts';
import { type Env, type KubeconfigEntry, maxKubeconfigBytes, textIn } from './kubeconfig.ts';
import { createAgent, findProxy, trustOptions } from './transport.ts';

/** What is needed to ask the provider for a new token. */
type TokenRequest = {
  readonly user: KubeconfigEntry;
  /** The provider's `config` section. */
  readonly settings: Pick<KubeconfigEntry, 'values'>;
  readonly ca: string | undefined;
  readonly env: Env;
};
/** The provider's HTTP status, and its JSON body in the form that `textIn` reads. */
type ProviderResponse = Pick<KubeconfigEntry, 'values'> & { readonly status: number };

const timeoutMs = 10_000;

/**
 * Returns a new ID token. A provider may invalidate the refresh token that it has just accepted, so the new refresh token
 * must be saved in the kubeconfig. Nothing is requested unless that file can be written. No error message quotes a token.
 */
export async function renewOidcToken(tokenRequest: TokenRequest): Promise<string> {
  const { file, name } = tokenRequest.user;
  await access(file, constants.W_OK);
  // kubectl takes the same lock (client-go, tools/clientcmd/loader.go, lockFile).
  const lockPath = `${file}.lock`;
  const realFile = await realpath(file);
  const temporaryPath = `${realFile}.paws-top`;
  const lock = await open(lockPath, 'wx');
  await lock.close();

  function unlock(): void {
    for (const path of [temporaryPath, lockPath]) rmSync(path, { force: true });
  }

  process.once('exit', unlock);
  try {
    const document = parseDocument(await readText(file, maxKubeconfigBytes));
    const users = document.get('users');
    const entry = isSeq(users) ? users.items.find((item) => isMap(item) && String(item.get('name')) === name) : null;
    const config = isMap(entry) ? entry.getIn(['user', 'auth-provider', 'config']) : null;
    if (document.errors.length > 0 || !isMap(config)) throw new Error(`its settings in ${file} cannot be updated`);

    // Use the settings just read, because another process may have replaced the refresh token before the lock was taken.
    const tokens = await requestTokens({ ...tokenRequest, settings: { values: config.toJSON() } });
    const idToken = textIn(tokens, 'id_token');
    const refreshToken = textIn(tokens, 'refresh_token');
    if (idToken !== undefined) config.set('id-token', idToken);
    if (refreshToken !== undefined) config.set('refresh-token', refreshToken);
    await writeFile(temporaryPath, document.toString({ lineWidth: 0 }), { mode: 0o600, flush: true });
    await rename(temporaryPath, realFile);
    if (idToken === undefined) throw new Error('the provider sent no ID token');
    return idToken;
  } finally {
    process.off('exit', unlock);
    unlock();
  }
}

async function requestTokens(tokenRequest: TokenRequest): Promise<ProviderResponse> {
  const setting = (name: string): string => textIn(tokenRequest.settings, name) ?? '';
  const issuer = setting('idp-issuer-url').replace(/\/$/, '');
  const metadata = await send(tokenRequest, `${issuer}/.well-known/openid-configuration`);
  const endpoint = textIn(metadata, 'token_endpoint');
  if (endpoint === undefined) throw new Error(`the provider names no token endpoint (HTTP ${metadata.status})`);

  // Providers take the client's login in a header or in the form (RFC 6749, section 2.3.1), so both are tried.
  const client = { client_id: setting('client-id'), client_secret: setting('client-secret') };
  const grant = { grant_type: 'refresh_token', refresh_token: setting('refresh-token') };
  const login = Object.values(client).map(encodeURIComponent).join(':');
  const first = await send(tokenRequest, endpoint, grant, login);
  const answer = first.status === 200 ? first : await send(tokenRequest, endpoint, { ...grant, ...client });
  if (answer.status === 200) return answer;

  const errorCode = /^\w{1,40}$/.exec(textIn(answer, 'error') ?? '')?.[0];
  const reason = errorCode ?? `HTTP ${answer.status}`;
  throw new Error(`the provider refused it (${reason})`);
}

async function send(
  { ca, env }: TokenRequest,
  address: string,
  form?: Record<string, string>,
  login?: string,
): Promise<ProviderResponse> {
  const url = URL.parse(address);
  if (url?.protocol !== 'https:') throw new Error("the provider's address is not an https URL");

  const agent = await createAgent(url, findProxy(url, env));
  const options = {
    agent,
    secureContext: createSecureContext(trustOptions(ca, env)),
    auth: login,
    body: form && String(new URLSearchParams(form)),
    ...(form && { method: 'POST', headers: { 'content-type': 'application/x-www-form-urlencoded' } }),
  };

  const exchange = async (signal: AbortSignal): Promise<ProviderResponse> => {
    const response = await sendHttpRequest(url, { ...options, signal });
    return { status: response.statusCode ?? 0, values: parseYamlMapping(await readHttpText(response)) ?? {} };
  };

  return withRequestTimeout(exchange, timeoutMs, 'the provider').finally(() => agent.destroy());
}

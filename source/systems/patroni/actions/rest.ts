import { StackError } from '../../../base/errors.ts';
import { recordOrEmpty, type UnknownRecord } from '../../../base/fields.ts';
import { basicAuthorization } from '../../../base/http.ts';
import { withRequestTimeout } from '../../../base/timeout.ts';
import type { MemberAccess } from '../../../model/access.ts';
import { formatMemberWithAddress } from '../../clients/connection.ts';
import { createProbeError, noEndpointError, toSocketError } from '../../clients/failures.ts';
import { type HttpTextResponse, type MemberHttpClient, openMemberHttpClient } from '../../clients/http.ts';

const readTimeoutMs = 2_000;

/** Lends `use` a client with the member's login for at most `timeoutMs`. @throws StackError */
export async function withPatroniClient<T>(
  access: MemberAccess,
  timeoutMs: number,
  use: (client: MemberHttpClient) => Promise<T>,
): Promise<T> {
  const { endpoint, credentials, tls, member } = access;
  if (endpoint === null) throw noEndpointError(member.name);

  const { username, password } = credentials;
  const authorization = username === null || password === null ? null : basicAuthorization(username, password);
  const subject = formatMemberWithAddress(member.name, endpoint);
  const client = openMemberHttpClient(endpoint, tls, subject, () => authorization);
  try {
    return await withRequestTimeout(use(client), timeoutMs, subject);
  } catch (error) {
    throw toSocketError(subject, error);
  } finally {
    client.close();
  }
}

/** Lists the Patroni members that have an address, starting with `first`. @throws StackError `unreachable` if none has */
export function patroniAccessList(
  access: readonly MemberAccess[],
  first: string | null = null,
): readonly [MemberAccess, ...MemberAccess[]] {
  const connections = access.filter(({ member, endpoint }) => member.system === 'patroni' && endpoint !== null);
  const rank = ({ member }: MemberAccess): number => (member.name === first ? 0 : 1);
  const [best, ...others] = connections.toSorted((a, b) => rank(a) - rank(b));
  if (best === undefined) throw new StackError('unreachable.no-member', 'no Patroni member has a known address');
  return [best, ...others];
}

export function requirePatroniAccess(access: readonly MemberAccess[], name: string): MemberAccess {
  const [connection] = patroniAccessList(access, name);
  if (connection.member.name !== name) throw noEndpointError(name);
  return connection;
}

/** Fetches a JSON document from a member, ignoring the HTTP status. @throws StackError */
export async function fetchPatroniJson(access: MemberAccess, path: string): Promise<UnknownRecord> {
  const { body } = await withPatroniClient(access, readTimeoutMs, (client) => client.get(path));
  return recordOrEmpty(body);
}

/** Resolves with Patroni's response text. @throws StackError `rejected`, with that text, unless the status is 2xx */
export async function sendPatroniChange(
  access: MemberAccess,
  request: { readonly method: 'POST' | 'PATCH'; readonly path: string; readonly body: object },
  timeoutMs: number,
): Promise<string> {
  const { method, path, body } = request;
  const response = await withPatroniClient(access, timeoutMs, (client) =>
    method === 'PATCH' ? client.patchForText(path, body) : client.postForText(path, body),
  );
  if (response.status >= 200 && response.status < 300) return response.text.trim();
  throw patroniRejectionError(access, response);
}

export function patroniRejectionError({ member, endpoint }: MemberAccess, response: HttpTextResponse): StackError {
  const { status, text } = response;
  const detail = text.startsWith('<') ? '' : `, ${text.trim()}`; // omit Python's HTML error page for malformed requests
  const subject = formatMemberWithAddress(member.name, endpoint);
  return createProbeError('rejected', subject, undefined, `HTTP ${status}${detail}`);
}

const loginHint =
  'give the login of restapi.authentication, as in http://USER:PASSWORD@HOST:8008, or use --patroni-config';

/**
 * Returns why no member accepts changes from paws-top, or null if a member accepts them or no member answers. The test
 * is an empty PATCH /config, which is harmless: Patroni checks the login first, and then rejects the empty body
 * (patroni/api.py, check_access and _read_json_content).
 */
export async function findPatroniWriteRefusal(access: readonly MemberAccess[]): Promise<string | null> {
  const members = access.filter(({ member, endpoint }) => member.system === 'patroni' && endpoint !== null);
  const refusals: string[] = [];
  let isAccepted = false;

  async function ask(member: MemberAccess): Promise<void> {
    try {
      await withPatroniClient(member, readTimeoutMs, (client) => client.patchForText('/config', {}));
      // Only HTTP 401 and 403 throw. Any other status means that the request has passed the access check.
      isAccepted = true;
    } catch (error) {
      if (!(error instanceof StackError)) throw error;
      if (error.kind === 'unauthorized') refusals.push(`${error.message}; ${loginHint}`);
      else if (error.code === 'rejected.forbidden') refusals.push(error.message);
    }
  }
  await Promise.all(members.map(ask));
  return isAccepted ? null : (refusals.sort()[0] ?? null);
}

/** Formats a request for display in a dialog, such as `PATCH /config {"pause":true}`. */
export const formatPatroniRequest = (method: 'POST' | 'PATCH', path: string, body: object): string =>
  `${method} ${path} ${JSON.stringify(body)}`;

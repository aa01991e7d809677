/** The user's application as a drill checks it: its types, and the parser for its definition. */
import { durationPattern, parseDurationMs } from './duration.ts';
import { isValidPercentEncoding } from './quoting.ts';

export type AppHttpRequest = {
  readonly url: string;
  readonly method?: string;
  readonly headers?: Readonly<Record<string, string>>;
  readonly body?: string;
  /** Expected HTTP status; if absent, any status below 400. */
  readonly status?: number;
  /** Text that the response body must contain. */
  readonly text?: string;
  /** The app was auto-discovered. If it is unhealthy before a drill, the drill runs without it. */
  readonly isDiscovered?: true;
};

/** A shell command, which succeeds if it exits with 0. Without `env`, it gets the variables of paws-top. */
export type AppCommand = {
  readonly command: string;
  readonly env?: NodeJS.ProcessEnv;
  /** For a write: text that its output must contain. */
  readonly text?: string;
};
export type AppRequest = AppHttpRequest | AppCommand;

/** Fetches the id that a write has stored. */
export type AppRead = {
  readonly request: AppRequest;
  /** Text that the answer contains only if the id is stored. */
  readonly text?: string;
  /** The path of the field in a JSON answer that holds the number of copies, or a list of them. */
  readonly count?: string;
  /** How long a write may take to become readable. */
  readonly withinMs: number;
};

/** An application whose health check is a write of a new id each time. */
export type WritingApp = { readonly write: AppRequest; readonly read?: AppRead };

/** An application that is health-checked throughout a drill. */
export type HealthCheckedApp = AppRequest | WritingApp;

export function listAppRequests(app: HealthCheckedApp): readonly AppRequest[] {
  if (!('write' in app)) return [app];
  return app.read === undefined ? [app.write] : [app.write, app.read.request];
}

/**
 * `{id}` stands for a write's unique id, and `{setup}` for the last line that `--app-setup` prints, such as a token.
 * The patterns do not match `${id}`, which is a variable of the shell or of JavaScript.
 */
const placeholders = { id: /(?<!\$)\{id\}/g, setup: /(?<!\$)\{setup\}/g };

export const insertId = (text: string, id: string): string => text.replace(placeholders.id, id);

/** Replaces the placeholder `name` with `value` in every part of a request. */
export function fillRequest(request: AppRequest, value: string, name: keyof typeof placeholders = 'id'): AppRequest {
  const fill = (text: string): string => text.replace(placeholders[name], () => value);
  if ('command' in request)
    return {
      ...request,
      command: fill(request.command),
      ...(request.text !== undefined && { text: fill(request.text) }),
    };
  const { url, headers = {}, body, text } = request;
  return {
    ...request,
    url: fill(url),
    headers: Object.fromEntries(Object.entries(headers).map(([header, content]) => [header, fill(content)])),
    ...(body !== undefined && { body: fill(body) }),
    ...(text !== undefined && { text: fill(text) }),
  };
}

/** Whether a write must contain `{id}`. A drill finds writes by their ids; a rehearsal sees them pass its proxy. */
export type IdRule = 'required' | 'optional';

/** `keys` is the path to the value that is at fault. */
type Fail = (problem: string, ...keys: readonly string[]) => never;
type Mapping = Readonly<Record<string, unknown>>;

/** Parses a URL, an app object, or a list of either. Calls `fail` if the value is invalid. */
export function parseApps(value: unknown, fail: Fail, ids: IdRule = 'required'): readonly HealthCheckedApp[] {
  if (value === undefined || value === null) return [];
  return (Array.isArray(value) ? value : [value]).flatMap((app: unknown) => parseApp(app, fail, ids));
}

function toMapping(value: unknown, fail: Fail): Mapping {
  if (typeof value === 'string') return { url: value };
  if (typeof value === 'object' && value !== null) return value as Mapping;
  return fail('an app must be a URL, or a mapping with a "url" or "command" key');
}

/** A mapping with both a health check and a write stands for two applications. */
function parseApp(value: unknown, fail: Fail, ids: IdRule): readonly HealthCheckedApp[] {
  const { write, read, ...check } = toMapping(value, fail);
  if (write === undefined && read === undefined) return [parseRequest(check, fail)];
  if (write === undefined) return fail('a read needs a write, which stores the ids that it looks for', 'read');

  const failIn =
    (key: string): Fail =>
    (problem, ...keys) =>
      fail(problem, key, ...keys);

  const writingApp = {
    write: parseWrite(write, failIn('write')),
    ...(read !== undefined && { read: parseRead(read, failIn('read')) }),
  };
  requireIds(writingApp, ids, fail);
  const [strayKey] = Object.keys(check);
  if (strayKey === undefined) return [writingApp];
  if (check.url === undefined && check.command === undefined)
    return fail(`"${strayKey}" belongs to a health check; put it under "write" or "read", or add "url"`, strayKey);
  return [parseRequest(check, fail), writingApp];
}

/** Lists the parts of a request that reach the application. A URL's fragment is never sent. */
function listSentTexts(request: AppRequest): readonly string[] {
  if ('command' in request) return [request.command];
  return [request.url.replace(/#.*/s, ''), request.body ?? '', ...Object.values(request.headers ?? {})];
}

export const hasIdPlaceholder = (request: AppRequest): boolean =>
  listSentTexts(request).some((text) => insertId(text, '') !== text);

/** Fails unless the write and the read contain `{id}`. If ids are optional, the write needs one only if the read has one. */
export function requireIds({ write, read }: WritingApp, ids: IdRule, fail: Fail): void {
  const failFor = (name: string): never =>
    fail(`the ${name} must contain {id} in its URL, body, headers or command; in YAML, put quotes around it`, name);
  const readsId = read !== undefined && hasIdPlaceholder(read.request);
  if (ids === 'optional' && !readsId) return;
  if (!hasIdPlaceholder(write)) failFor('write');
  if (read !== undefined && !readsId) failFor('read');
}

/** The start of a URL-encoded form, such as `name=…`. */
const formPattern = /^[\w.%[\]-]+=/;
const jsonStartPattern = /^\s*(\{\s*"|\[)/;

function inferContentType(body = ''): string | null {
  if (jsonStartPattern.test(body)) return 'application/json';
  return formPattern.test(body) ? 'application/x-www-form-urlencoded' : null;
}

/** Parses a write or a read. Errors never quote it, because it may contain a password. */
function parseTemplate(name: 'write' | 'read', given: Mapping, fail: Fail): AppRequest {
  const httpKey = ['url', 'method', 'headers', 'body', 'status'].find((key) => given[key] !== undefined);
  if (given.command !== undefined && httpKey !== undefined)
    return fail(`the ${name} cannot have both "command" and "${httpKey}"`, httpKey);

  const request = parseRequest(given, fail);
  if ('command' in request) return given.text === undefined ? request : { ...request, text: String(given.text) };

  // Most servers ignore a body whose type is not declared.
  const hasType = Object.keys(request.headers ?? {}).some((header) => /^content-type$/i.test(header));
  const type = inferContentType(request.body);
  if (hasType || type === null) return request;
  return { ...request, headers: { ...request.headers, 'content-type': type } };
}

function parseWrite(value: unknown, fail: Fail): AppRequest {
  const request = parseTemplate('write', toMapping(value, fail), fail);
  return 'command' in request ? request : { method: 'POST', ...request };
}

const maxWithinMs = 300_000;
/** Matches `data.orders`, but not JSONPath such as `$.data[0]`. */
const fieldPathPattern = /^[^.\s$[\]]+(\.[^.\s[\]]+)*$/;

function parseRead(value: unknown, fail: Fail): AppRead {
  const { text, count, within = '0s', ...request } = toMapping(value, fail);
  if (!durationPattern.test(String(within)) || parseDurationMs(String(within)) > maxWithinMs)
    return fail('"within" must be a duration of at most 5m, such as 500ms or 2s', 'within');
  if (text !== undefined && count !== undefined) return fail('the read cannot have both "text" and "count"', 'count');
  if (text === '') return fail('"text" must not be empty', 'text');
  if (count !== undefined && !fieldPathPattern.test(String(count)))
    return fail('"count" must name a field of the JSON answer, such as total, data.orders or 0.count', 'count');

  return {
    request: parseTemplate('read', request, fail),
    ...(text !== undefined && { text: String(text) }),
    ...(count !== undefined && { count: String(count) }),
    withinMs: parseDurationMs(String(within)),
  };
}

function parseRequest(given: Mapping, fail: Fail): AppRequest {
  const { url, command, method, headers, body, status, text } = given;
  if (typeof command === 'string' && command.trim() !== '' && url === undefined) return { command };
  if (typeof url !== 'string') return fail('an app requires either a "url" or a non-empty "command"');
  if (status !== undefined && !/^[1-5]\d\d$/.test(String(status)))
    return fail('the expected status of an app must be an HTTP status code such as 200', 'status');
  if (method !== undefined && !/^[a-z-]+$/i.test(String(method)))
    return fail('the app method must be an HTTP method such as POST', 'method');

  return {
    url: parseAppUrl(url, fail),
    ...(method === undefined ? {} : { method: String(method).toUpperCase() }),
    ...(headers === undefined ? {} : { headers: parseAppHeaders(headers, fail) }),
    ...(body === undefined ? {} : { body: typeof body === 'string' ? body : JSON.stringify(body) }),
    ...(status === undefined ? {} : { status: Number(status) }),
    ...(text === undefined ? {} : { text: String(text) }),
  };
}

/** Validates an app's URL. Errors never include the URL, because it may contain a password. */
function parseAppUrl(text: string, fail: Fail): string {
  const url = URL.parse(text);
  if (url !== null && !isValidPercentEncoding(`${url.username}:${url.password}`))
    return fail('write % as %25 in the user name and password of an app URL', 'url');
  return /^https?:$/.test(url?.protocol ?? '') ? text : fail('the app URL must begin with http:// or https://', 'url');
}

const headerNamePattern = /^[\w!#$%&'*+.^`|~-]+$/;
const latin1LinePattern = /^[\t -~\x80-\xff]*$/;

function parseAppHeaders(value: unknown, fail: Fail): Readonly<Record<string, string>> {
  if (typeof value !== 'object' || value === null || Array.isArray(value)) return fail('app headers must be a mapping');
  const headers = Object.entries(value).map(([name, given]): [string, string] =>
    typeof given === 'object' ? fail(`the app header ${JSON.stringify(name)} must be a string`) : [name, String(given)],
  );
  return headers.every(([name, text]) => headerNamePattern.test(name) && latin1LinePattern.test(text))
    ? Object.fromEntries(headers)
    : fail('an app header needs a valid name and one line of Latin-1 text, as in "Accept: text/html"', 'headers');
}

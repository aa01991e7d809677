/** An application that is health-checked throughout a drill, with an HTTP request or a command (exit code 0 passes). */
export type HealthCheckedApp =
  | {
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
    }
  | { readonly command: string };

type Fail = (problem: string, key?: string) => never;

/** Parses a URL, an app object, or a list of either. Calls `fail` if the value is invalid. */
export function parseApps(value: unknown, fail: Fail): readonly HealthCheckedApp[] {
  if (value === undefined || value === null) return [];
  return (Array.isArray(value) ? value : [value]).map((app: unknown) => parseApp(app, fail));
}

function parseApp(value: unknown, fail: Fail): HealthCheckedApp {
  if (typeof value === 'string') return { url: parseAppUrl(value, fail) };
  if (typeof value !== 'object' || value === null)
    return fail('an app must be a URL, or a mapping with a "url" or "command" key');
  const given = value as Readonly<Record<string, unknown>>;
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
  if (url !== null && !isDecodable(`${url.username}:${url.password}`))
    return fail('write % as %25 in the user name and password of an app URL', 'url');
  return /^https?:$/.test(url?.protocol ?? '') ? text : fail('the app URL must begin with http:// or https://', 'url');
}

function isDecodable(text: string): boolean {
  try {
    decodeURIComponent(text);
    return true;
  } catch {
    return false;
  }
}

function parseAppHeaders(value: unknown, fail: Fail): Readonly<Record<string, string>> {
  if (typeof value !== 'object' || value === null || Array.isArray(value)) return fail('app headers must be a mapping');
  const headers = Object.entries(value).map(([name, given]): [string, string] =>
    typeof given === 'object' ? fail(`the app header ${JSON.stringify(name)} must be a string`) : [name, String(given)],
  );
  return headers.every(([name, text]) => /^[\w!#$%&'*+.^`|~-]+$/.test(name) && /^[\t -~\x80-\xff]*$/.test(text))
    ? Object.fromEntries(headers)
    : fail('an app header needs a valid name and one line of Latin-1 text, as in "Accept: text/html"', 'headers');
}

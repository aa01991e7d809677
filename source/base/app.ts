/** An application that is health-checked throughout a drill, by an HTTP request or a command that must exit with 0. */
export type App =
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
      readonly found?: true;
    }
  | { readonly command: string };

/** Reports a validation error, optionally with the offending key. */
type Fail = (problem: string, key?: string) => never;

/** Parses a URL, an app object, or a list of either. Calls `fail` with a sentence fragment if the value is invalid. */
export function parseApps(value: unknown, fail: Fail): readonly App[] {
  if (value === undefined || value === null) return [];
  return (Array.isArray(value) ? value : [value]).map((one: unknown) => parseApp(one, fail));
}

function parseApp(value: unknown, fail: Fail): App {
  if (typeof value === 'string') return { url: parseAppUrl(value, fail) };
  if (typeof value !== 'object' || value === null) return fail('an app is a URL, or has the keys url or command');
  const given = value as Readonly<Record<string, unknown>>;
  const { url, command, method, headers, body, status, text } = given;
  if (typeof command === 'string' && command.trim() !== '' && url === undefined) return { command };
  if (typeof url !== 'string') return fail('an app needs a url or a command');
  if (status !== undefined && !/^[1-5]\d\d$/.test(String(status)))
    return fail('the status of an app is a number such as 200', 'status');
  if (method !== undefined && !/^[a-z-]+$/i.test(String(method)))
    return fail('the method of an app is a word such as POST', 'method');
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
    return fail('a % in the password of an app is written %25', 'url');
  return url !== null && /^https?:$/.test(url.protocol)
    ? text
    : fail('the URL of an app begins with http:// or https://', 'url');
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
  if (typeof value !== 'object' || value === null || Array.isArray(value)) return fail('headers of an app have names');
  const headers = Object.entries(value).map(
    ([name, one]) =>
      [
        name,
        typeof one === 'object' ? fail(`the header ${JSON.stringify(name)} of an app has no text`) : String(one),
      ] as const,
  );
  return headers.every(([name, text]) => /^[\w!#$%&'*+.^`|~-]+$/.test(name) && /^[\t -~\x80-\xff]*$/.test(text))
    ? Object.fromEntries(headers)
    : fail('a header of an app is a name and one line of Latin letters, such as Accept: text/html', 'headers');
}

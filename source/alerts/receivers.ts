import { StackError } from '../base/errors.ts';
import type { ReceiverKind } from '../commands/flag-table.ts';

/** An alert destination. Every field except `kind` may contain a secret. */
export type Receiver = { readonly kind: 'command'; readonly command: string } | HttpReceiver;
export type HttpReceiver = {
  readonly kind: Exclude<ReceiverKind, 'command'>;
  readonly url: string;
  readonly headers: Readonly<Record<string, string>>;
};

/**
 * Reads a receiver's settings from the environment, or else from `notify` in the project's config file.
 * @throws StackError `usage`; the message never includes the configured value
 */
export async function loadReceiver(
  kind: ReceiverKind,
  env: NodeJS.ProcessEnv,
  fromFile: (kind: ReceiverKind) => Promise<unknown>,
): Promise<Receiver> {
  const variable = kind === 'command' ? 'PAWS_NOTIFY_COMMAND' : `PAWS_${kind.toUpperCase()}_URL`;
  const usageError = (what: string): StackError => new StackError('usage', `--notify ${kind} ${what}`);
  const configured = env[variable] || (await fromFile(kind));
  if (!configured) throw usageError(`needs ${variable}, or notify.${kind} in .paws-top.yaml`);
  if (kind === 'command') {
    if (typeof configured !== 'string') throw usageError('takes one line for the shell');
    return { kind, command: configured };
  }
  const { url, header, ...others }: Record<string, unknown> =
    typeof configured === 'object' ? { ...configured } : { url: configured };
  if (Object.keys(others).length > 0) throw usageError('takes a URL, or { url, header }');
  const parsed = typeof url === 'string' ? URL.parse(url) : null;
  if (parsed === null || !/^https?:$/.test(parsed.protocol))
    throw usageError('takes a URL that begins with http:// or https://');
  if (!isDecodable(`${parsed.username}:${parsed.password}`)) throw usageError('takes a % in a password as %25');
  const line = env[`PAWS_${kind.toUpperCase()}_HEADER`] || header;
  if (!line) return { kind, url: parsed.href, headers: {} };
  const [, name, value] = /^([\w-]+): *([ -~]+)$/.exec(String(line).trim()) ?? [];
  if (name === undefined || value === undefined) throw usageError('takes a header as "Name: value", one line of ASCII');
  return { kind, url: parsed.href, headers: { [name]: value } };
}

/** Whether the text is validly percent-encoded. Node decodes URL credentials on each request and throws otherwise. */
export function isDecodable(text: string): boolean {
  try {
    decodeURIComponent(text);
    return true;
  } catch {
    return false;
  }
}

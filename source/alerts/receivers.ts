import type { AlertReceiverKind } from '../base/alert-receivers.ts';
import { StackError } from '../base/errors.ts';
import { isValidPercentEncoding } from '../base/quoting.ts';

/** An alert destination. Every field except `kind` may contain a secret. */
export type AlertReceiver = { readonly kind: 'command'; readonly command: string } | HttpAlertReceiver;
export type HttpAlertReceiver = {
  readonly kind: Exclude<AlertReceiverKind, 'command'>;
  readonly url: string;
  readonly headers: Readonly<Record<string, string>>;
};

/** `Name: value`, in printable ASCII. */
const headerPattern = /^([\w-]+): *([ -~]+)$/;

/**
 * Reads a receiver's settings from the environment, or else from `notify` in the project's config file.
 * @throws StackError `usage`; the message never includes the configured value
 */
export async function loadAlertReceiver(
  kind: AlertReceiverKind,
  env: NodeJS.ProcessEnv,
  fromFile: (kind: AlertReceiverKind) => Promise<unknown>,
): Promise<AlertReceiver> {
  const variable = kind === 'command' ? 'PAWS_NOTIFY_COMMAND' : `PAWS_${kind.toUpperCase()}_URL`;
  const invalid = (problem: string) => new StackError('usage.invalid-receiver', `--notify ${kind}: ${problem}`);
  const configured = env[variable] || (await fromFile(kind));
  const missing = `--notify ${kind} requires ${variable}, or notify.${kind} in .paws-top.yaml`;
  if (!configured) throw new StackError('usage.missing-receiver', missing);
  if (kind === 'command') {
    if (typeof configured !== 'string') throw invalid('expected a shell command as a single string');
    return { kind, command: configured };
  }

  const { url, header, ...others }: Record<string, unknown> =
    typeof configured === 'object' ? { ...configured } : { url: configured };
  if (Object.keys(others).length > 0) throw invalid('expected a URL or { url, header }');

  const parsed = typeof url === 'string' ? URL.parse(url) : null;
  if (parsed === null || !/^https?:$/.test(parsed.protocol))
    throw invalid('the URL must start with http:// or https://');
  if (!isValidPercentEncoding(`${parsed.username}:${parsed.password}`))
    throw invalid("write % as %25 in the URL's password");

  const line = env[`PAWS_${kind.toUpperCase()}_HEADER`] || header;
  if (!line) return { kind, url: parsed.href, headers: {} };

  const [, name, value] = headerPattern.exec(String(line).trim()) ?? [];
  if (name === undefined || value === undefined)
    throw invalid('the header must be "Name: value" on one line, in ASCII');
  return { kind, url: parsed.href, headers: { [name]: value } };
}

/** Gets the HTTP status out of a user's curl command, as from "Copy as cURL". curl exits with 0 for any status. */

/** How curl's error message begins if it could not connect. */
export const curlRefusal = 'curl: (7)';
const statusMarker = 'paws-top-status:';
const curlPattern = /^\s*curl(?=\s)/;
/** Matches the shell's `$'…'`, `'…'` and `"…"`, and a character that is escaped with a backslash. */
const quotedText = /\$'(?:\\.|[^'\\])*'|'[^']*'|"(?:\\.|[^"\\])*"|\\./gs;

/**
 * Changes a curl command so that it prints the HTTP status on stderr or, failing that, exits with an error for a bad
 * status. Any other command stays as it is, and so does a pipeline or a list, which decides its own exit code.
 */
export function addCurlStatus(command: string): string {
  const unquoted = command.replace(quotedText, '').trim();
  if (!curlPattern.test(command) || /[|;\n]|&&/.test(unquoted)) return command;
  // Only the last --write-out counts. %{stderr} exists since curl 7.63 (its manual page).
  const hasWriteOut = /\s(-[a-z]*w|--write-out)\b/i.test(unquoted);
  const redirectsErrors = /\s(2>|&>|--stderr\b)/.test(unquoted);
  if (!hasWriteOut && !redirectsErrors)
    return command.replace(curlPattern, `curl -sS -w '%{stderr}${statusMarker}%{http_code}'`);
  return unquoted.includes('--fail') ? command : command.replace(curlPattern, 'curl --fail');
}

/** Returns the `shell` option of `spawn`; true is sh. Browsers quote with `$'…'`, which Debian's sh does not know. */
export const chooseShell = (command: string): string | true =>
  curlPattern.test(command) && command.includes(" $'") ? 'bash' : true;

/** Returns 0 for the status if there was no answer, or the command was not curl. */
export function splitCurlStatus(stderr: string): { readonly message: string; readonly status: number } {
  const [message = '', ...statuses] = stderr.split(statusMarker);
  return { message, status: Number.parseInt(statuses.at(-1) ?? '0', 10) };
}

/** The message of an error from anywhere, without the data that some libraries and servers quote in it. */

export const firstLineOf = (text: string): string => text.split('\n', 1)[0] ?? '';

export function codeOf(error: Error): string {
  if ('code' in error && typeof error.code === 'string') return error.code;
  return error.name === 'Error' ? '' : error.name;
}

/** Returns one line. It may still hold a secret that only a redactor recognises. */
export function extractSafeMessage(error: Error): string {
  if (mayQuoteData(error)) return 'the message is left out, because it may quote data';
  // Redis repeats the arguments of a command that it does not know.
  return firstLineOf(error.message || error.name).replace(/, with args beginning with.*/, '');
}

/** JSON.parse quotes its input. So does PostgreSQL for invalid data (class 22), a syntax error and RAISE (class P0). */
function mayQuoteData(error: Error): boolean {
  if (error instanceof SyntaxError) return true;
  // The error that wraps one of PostgreSQL's repeats its message.
  const codes = [error, error.cause].filter((candidate) => candidate instanceof Error).map(codeOf);
  return codes.some((code) => /^(22\w{3}|42601|P0\w{3})$/.test(code));
}

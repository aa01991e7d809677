/** Writes a line to the container log. Use it for state changes only, never once per request. */
export function log(text: string): void {
  process.stdout.write(`${text}\n`);
}

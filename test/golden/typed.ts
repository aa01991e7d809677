/**
 * Runs command lines through the built CLI in one process, and prints each one's output and exit code. Starting Node
 * for each would take ten times as long.
 *
 * Usage: node test/golden/typed.ts 'status --from demo' keys
 */

import { enableCompileCache } from 'node:module';

const cli = new URL('../../dist/bundle/cli.js', import.meta.url);
const { stdout, stderr } = process;
const print = stdout.write.bind(stdout);
const transcripts: string[] = [];
enableCompileCache();

/** Replaces a stream's `write`, whose last argument may be a completion callback. */
const captureWrites = (lines: string[], mark: string) =>
  ((text: string | Uint8Array, ...rest: readonly unknown[]): boolean => {
    lines.push(
      Buffer.from(text as string)
        .toString()
        .replaceAll(/^(?=.)/gm, mark),
    );
    const out = rest.at(-1);
    if (typeof out === 'function') out();
    return true;
  }) as typeof stdout.write;

for (const [index, line] of process.argv.slice(2).entries()) {
  const printed: string[] = [];
  process.argv = [process.execPath, 'paws-top', ...line.split(' ')];
  stdout.write = captureWrites(printed, '');
  stderr.write = captureWrites(printed, '2> ');
  process.exit = ((code: number) => transcripts.push(`$ paws-top ${line}\n${printed.join('')}exit ${code}\n`)) as never;
  for (const stream of [stdout, stderr]) stream.removeAllListeners('error');
  await import(`${cli}?${index}`);
}
print(transcripts.join('\n'));

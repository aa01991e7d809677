import { quoteForShell } from '../../base/quoting.ts';
import { redactShellCommand } from '../../base/redact/arguments.ts';

/** `--only` is replaced. The others are dropped, so that repeating one trial does not overwrite the report files. */
const omittedFlags = ['--only', '--junit', '--html'];

/** Returns the command that repeats trial `id`. A URL that equals a variable's value is shown as `"$NAME"`. */
export function formatRepeatCommand(argv: readonly string[], env: NodeJS.ProcessEnv, id: string): string {
  const end = argv.includes('--') ? argv.indexOf('--') : argv.length;
  const isOmitted = (word: string, index: number): boolean =>
    omittedFlags.some((flag) => word.split('=')[0] === flag || argv[index - 1] === flag);
  const own = argv.slice(0, end).filter((word, index) => !isOmitted(word, index));
  const names = Object.keys(env).filter((name) => /^[A-Z]\w*$/.test(name));
  const words = [...own, '--only', id, ...argv.slice(end)].map((word) => {
    const variable = word.includes('://') ? names.find((name) => env[name] === word) : undefined;
    return variable === undefined ? quoteForShell(word) : `"$${variable}"`;
  });
  return redactShellCommand(`paws-top ${words.join(' ')}`);
}

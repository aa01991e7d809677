import { redactShellCommand } from '../../base/redact/arguments.ts';
import { quoteForShell } from '../../base/shell.ts';

/** One trial must not overwrite the report files of the whole run. */
const omittedFlags = ['--only', '--junit', '--html'];

/** Returns the user's command line for one trial. An address is named by its variable, so that it needs no redaction. */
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

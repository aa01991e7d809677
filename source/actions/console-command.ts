import { type ConsoleCommand, shellExitHint } from '../systems/kit/actions/console.ts';

/** Shells to search for in a container, most preferred first. */
export const preferredShells = ['bash', 'zsh', 'ash', 'sh'] as const;

/**
 * Builds the docker or podman arguments for a console. `-e NAME` reads the value from the CLI's environment, which
 * keeps secrets out of `ps`. The detach keys are remapped because shells need the default Ctrl+P, Ctrl+Q.
 */
export const consoleExecArgs = (
  container: string,
  { argv, env }: Pick<ConsoleCommand, 'argv' | 'env'>,
): readonly string[] => [
  'exec',
  '-it',
  `--detach-keys=${detachKeys}`,
  ...Object.keys(env).flatMap((name) => ['-e', name]),
  container,
  ...argv,
];
const detachKeys = 'ctrl-@,ctrl-@';

/** Builds the command for a shell; `shell` is `['busybox', 'sh']` if the image has no other shell. */
export const shellCommand = (shell: readonly string[]): ConsoleCommand => ({
  argv: shell,
  env: {},
  name: shell.join(' '),
  exitHint: shellExitHint,
  hasOwnExitStatus: false,
});

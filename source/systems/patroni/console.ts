import { posix } from 'node:path';
import type { ContainerDetails } from '../../platform/container.ts';
import { buildCommandsThenShell, type SystemConsole } from '../contract/actions/console.ts';
import { extractCommands } from '../find/command.ts';
import { loadPostgresConsole } from '../postgres/index.ts';

const { libpqEnv } = await loadPostgresConsole();

/** Runs `patronictl list`, then opens a shell with the environment that patronictl and psql need. */
export const patronictlConsole: SystemConsole = {
  clients: ['patronictl'],
  command: (context) => ({
    ...buildCommandsThenShell(['patronictl list'], context),
    env: { ...patronictlEnv(context.details), ...libpqEnv(context.access, context.details) },
    name: 'patronictl',
  }),
};

/** Points patronictl at the configuration that Patroni was started with, unless the container already sets the variable. */
function patronictlEnv({ argv, env }: ContainerDetails): Readonly<Record<string, string>> {
  if (env.PATRONICTL_CONFIG_FILE !== undefined) return {};
  // Patroni's only argument is its configuration file or directory.
  const file = extractCommands(argv, env)
    .filter(({ program }) => /^patroni(\.py)?$/.test(program))
    .flatMap(({ args }) => args)
    .find((arg) => posix.isAbsolute(arg));
  return file === undefined ? {} : { PATRONICTL_CONFIG_FILE: file };
}

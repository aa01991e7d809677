import type { MemberAccess } from '../../../model/access.ts';
import type { ContainerDetails } from '../../../platform/container.ts';
import type { ConnectionStringInput } from '../../clients/connection-strings.ts';

/** A command to run inside a container. Secrets appear only in `env`; `argv` refers to them by variable name. */
export type ConsoleCommand = {
  readonly argv: readonly string[];
  readonly env: Readonly<Record<string, string>>;
  /** The display name, such as `psql` or `bash`. */
  readonly name: string;
  readonly exitHint: string;
  /** True if the exit status is the command's own; a shell exits with the status of the last command typed. */
  readonly hasOwnExitStatus: boolean;
  /** The image's shell, if that is known already; null if it has none. */
  readonly shell?: readonly string[] | null;
};

export type ConsoleContext = {
  readonly access: MemberAccess;
  readonly details: ContainerDetails;
  /** The client program found in the image. */
  readonly client: string;
  /** The command that starts the image's shell; null if it has none. */
  readonly shell: readonly string[] | null;
  readonly database?: string | undefined;
};

/** A console with superuser access to a member. */
export type SystemConsole = {
  /** Usable client programs, in order of preference. */
  readonly clients: readonly [string, ...string[]];
  readonly command: (context: ConsoleContext) => ConsoleCommand;
  /** Returns the database that applications use on these members of one cluster. */
  readonly findDatabase?: (members: readonly MemberAccess[], stack: ConnectionStringInput) => string | undefined;
  /** Asks a server for the `usedDatabases` that `findDatabase` may need. @throws StackError */
  readonly listUsedDatabases?: (server: MemberAccess, stack: ConnectionStringInput) => Promise<readonly string[]>;
  /** Present if the client can also run on this machine, for a member without a container. */
  readonly local?: {
    readonly exitHint: string;
    prepare(context: LocalClientContext): Promise<LocalClientSetup>;
    /** Checks the user's own arguments. @throws StackError `usage` */
    checkArgs?(args: readonly string[]): void;
  };
};

export type LocalClientContext = {
  readonly access: MemberAccess;
  readonly env: NodeJS.ProcessEnv;
  /** A folder that only this user can read, and that is removed when the client ends. */
  readonly folder: string;
};

/** `env` is the whole environment. Secrets appear only there. */
export type LocalClientSetup = { readonly args: readonly string[]; readonly env: NodeJS.ProcessEnv; close?(): void };

const shellExitHint = 'exit or Ctrl+D';

/** Builds a command line that runs `commands` in order and then opens a shell. Without a shell, it runs only the first. */
export function buildCommandsThenShell(
  commands: readonly string[],
  { shell }: ConsoleContext,
): Pick<ConsoleCommand, 'argv' | 'exitHint' | 'hasOwnExitStatus'> {
  if (shell === null) return { argv: commands[0]?.split(' ') ?? [], exitHint: '', hasOwnExitStatus: true };
  const runner = shell[0] === 'busybox' ? shell : ['sh'];
  const script = [...commands, `exec ${shell.join(' ')}`].join('; ');
  return { argv: [...runner, '-c', script], exitHint: shellExitHint, hasOwnExitStatus: false };
}

/** Builds the command for a shell; `shell` is `['busybox', 'sh']` if the image has no other shell. */
export const shellCommand = (shell: readonly string[]): ConsoleCommand => ({
  argv: shell,
  env: {},
  name: shell.join(' '),
  exitHint: shellExitHint,
  hasOwnExitStatus: false,
});

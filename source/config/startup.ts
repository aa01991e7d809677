/** What the command line has selected at startup: server addresses, configuration files and the flags for Compose. */
import { existsSync } from 'node:fs';
import { isAbsolute, join } from 'node:path';

/** Marks the address of a server, from which its cluster is discovered, where an engine address is expected. */
export const startAddressPrefix = 'start:';
/** Joins several start addresses. A space inside an address is percent-encoded. */
export const startAddressSeparator = ' ';

/** The options that are part of a start address's identity. The list is fixed, because state directories are named after it. */
const identifyingOption = /^(host|hostaddr|port|user|dbname|service|passfile|sslmode|sslrootcert)=/;

/** Reduces a stored start address to the parts that select its history, its locks and its password. */
export function identifyStartAddress(address: string): string {
  const [base = '', search = ''] = address.replace(/#.*/, '').split('?');
  const options = search.split('&').filter((option) => identifyingOption.test(option));
  return options.length === 0 ? base : `${base}?${options.join('&')}`;
}

export const projectFileNames = ['.paws-top.yaml', '.paws-top.yml'] as const;

/** Returns the path of the user's settings, if they exist. The XDG Base Directory Specification ignores a relative path. */
export function findUserSettingsFile({ XDG_CONFIG_HOME = '', HOME = '' }: NodeJS.ProcessEnv): string | null {
  const folder = isAbsolute(XDG_CONFIG_HOME) ? XDG_CONFIG_HOME : join(HOME, '.config');
  const paths = isAbsolute(folder) ? ['config.yaml', 'config.yml'].map((name) => join(folder, 'paws-top', name)) : [];
  return paths.find(existsSync) ?? null;
}

/** The variables that paws-top sets at startup, and that its child processes inherit. */
export const startupEnvVarNames = {
  /** The address of an engine that is reached over ssh. */
  remoteEngine: 'PAWS_TOP_FAR_ENGINE',
  composeFlags: 'PAWS_TOP_COMPOSE_FLAGS',
  /** The project file that listed the hosts. */
  hostsFile: 'PAWS_TOP_HOSTS_FILE',
  configFile: 'PAWS_TOP_CONFIG_FILE',
  startPasswords: 'PAWS_TOP_START_PASSWORDS',
} as const;

/** Returns the environment for a user's program. Only the processes of paws-top need the passwords of its addresses. */
export const withoutStartPasswords = (env: NodeJS.ProcessEnv): NodeJS.ProcessEnv => ({
  ...env,
  [startupEnvVarNames.startPasswords]: undefined,
});

/** The flags that select a project's files, as absolute paths. They reach every discovery and action through `env`. */
export type ComposeFlags = {
  /** The project that the other flags are meant for, if the user named one. */
  readonly project?: string | undefined;
  readonly composeFile?: string | undefined;
  readonly envFiles?: readonly string[] | undefined;
  readonly resetFiles?: boolean | undefined;
};

export const readComposeFlags = (env: NodeJS.ProcessEnv): ComposeFlags =>
  JSON.parse(env[startupEnvVarNames.composeFlags] ?? '{}');

/** Replaces any flags that were inherited from another process of paws-top. */
export function setComposeFlags(env: NodeJS.ProcessEnv, flags: ComposeFlags): void {
  if (Object.values(flags).some(Boolean)) env[startupEnvVarNames.composeFlags] = JSON.stringify(flags);
  else delete env[startupEnvVarNames.composeFlags];
}

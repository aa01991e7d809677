import { existsSync } from 'node:fs';
import { isAbsolute, join } from 'node:path';

/** Marks the address of a server, from which its cluster is discovered, where an engine address is expected. */
export const startAddressPrefix = 'start:';

export const projectFileNames = ['.paws-top.yaml', '.paws-top.yml'] as const;

/** Returns the path of the user's settings, if they exist. The XDG Base Directory Specification ignores a relative path. */
export function findUserSettingsFile({ XDG_CONFIG_HOME = '', HOME = '' }: NodeJS.ProcessEnv): string | null {
  const folder = isAbsolute(XDG_CONFIG_HOME) ? XDG_CONFIG_HOME : join(HOME, '.config');
  const paths = isAbsolute(folder) ? ['config.yaml', 'config.yml'].map((name) => join(folder, 'paws-top', name)) : [];
  return paths.find(existsSync) ?? null;
}

/** Variables set at startup: the address of an ssh engine, the project file that listed the hosts, a start address's password. */
export const startupEnvVarNames = {
  remoteEngine: 'PAWS_TOP_FAR_ENGINE',
  hostsFile: 'PAWS_TOP_HOSTS_FILE',
  startPassword: 'PAWS_TOP_START_PASSWORD',
} as const;

/** Marks the address of a server, from which its cluster is discovered, where an engine address is expected. */
export const startAddressPrefix = 'start:';

export const projectFileNames = ['.paws-top.yaml', '.paws-top.yml'] as const;

/** Variables set at startup: the address of an ssh engine, the project file that listed the hosts, a start address's password. */
export const startupEnvVarNames = {
  remoteEngine: 'PAWS_TOP_FAR_ENGINE',
  hostsFile: 'PAWS_TOP_HOSTS_FILE',
  startPassword: 'PAWS_TOP_START_PASSWORD',
} as const;

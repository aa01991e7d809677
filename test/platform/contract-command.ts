import { join } from 'node:path';

/** Returns the command line that checks a platform against the contract; it exits with 0 if the platform keeps it. */
export const contractCommand = (host: string, service?: string, port?: number): [string, ...string[]] => [
  process.execPath,
  join(import.meta.dirname, 'contract.ts'),
  host,
  ...(service === undefined ? [] : [service, String(port)]),
];

/** The same, for a shell. */
export const contractScript = (...args: Parameters<typeof contractCommand>): string =>
  contractCommand(...args)
    .map((arg) => `'${arg}'`)
    .join(' ');

import process from 'node:process';
import { sanitizeLine } from '../../base/format.ts';
import type { CommandDependencies } from '../command-dependencies.ts';
import type { LogsFlags } from './declaration.ts';

export async function printOrArchiveLogs(dependencies: CommandDependencies<LogsFlags>): Promise<number> {
  const { flags, args, env, stdout, stderr } = dependencies;
  const options = {
    flags,
    services: args,
    connect: async () => (await import('../../platform/connect.ts')).connectPlatform({ host: flags.host ?? null, env }),
    stdout: process.stdout,
    color: stdout.color,
    // The notices name services and files.
    print: (line: string) => void stderr.write(`paws-top: ${sanitizeLine(line)}\n`),
    interrupted: dependencies.createInterruptSignal(),
  };
  if (flags.archive !== undefined) return (await import('./logs-archive.ts')).archiveLogs(options);
  return (await import('./logs.ts')).logsCommand(options);
}

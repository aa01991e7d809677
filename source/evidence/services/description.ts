/** Describes a container as `docker inspect` and `docker top` would, without its secrets. */

import { StackError } from '../../base/errors.ts';
import { formatCommand, listCommandSecrets, redactShellCommand } from '../../base/redact/arguments.ts';
import { createLogRedactor } from '../../base/redact/log-redactor.ts';
import { maskKeys, redactVariable } from '../../base/redact/variables.ts';
import type { ContainerConfiguration, ContainerDetails, ContainerProcess } from '../../platform/container.ts';
import { listProjectSecrets } from '../../platform/container-secrets.ts';
import type { Platform } from '../../platform/platform.ts';
import type { DescriptionBlock } from './types.ts';

type Entry = DescriptionBlock['entries'][number];

const maxProcesses = 50;
const maxOutputLines = 10;

/** A part that cannot be read is named in the result. */
export async function describeContainer(
  platform: Pick<Platform, 'hosts' | 'configuration' | 'processes'>,
  all: readonly ContainerDetails[],
  name: string,
): Promise<readonly DescriptionBlock[]> {
  const details = all.find(({ container }) => container.name === name);
  if (details === undefined) return [];

  const { id, state } = details.container;
  const failures: Entry[] = [];
  const noteFailure = (part: string) => (error: unknown) => {
    if (!(error instanceof StackError)) throw error;
    failures.push([part, error.message]);
    return undefined;
  };
  const [configuration, processes = []] = await Promise.all([
    (platform.hosts?.of(id) ?? platform).configuration?.(id).catch(noteFailure('configuration')),
    state === 'running' ? platform.processes?.({ id, pid: details.pid }).catch(noteFailure('processes')) : [],
  ]);

  const commands = [configuration?.healthCheck?.argv ?? [], ...processes.map(({ argv }) => argv)];
  const redactKnown = createLogRedactor(details.env, [
    ...listProjectSecrets(details, all),
    ...commands.flatMap(listCommandSecrets),
  ]);
  const redact = (text: string): string => maskKeys(redactKnown(text));
  // Quoting changes a secret's text, so each argument is redacted before that, too.
  const showCommand = (argv: readonly string[]): string => redact(formatCommand(argv.map(redact)));
  const variables = configuration?.variables ?? Object.entries(details.env).map(([name, value]) => ({ name, value }));

  return [
    { title: 'Ports', entries: details.ports.map(describePort) },
    { title: 'Command', entries: listCommand(details, showCommand) },
    { title: 'Health check', entries: listHealthCheck(configuration?.healthCheck ?? null, showCommand, redact) },
    { title: 'Depends on', entries: configuration?.dependencies ?? [] },
    { title: 'Mounts', entries: configuration?.mounts ?? [] },
    { title: 'Processes', entries: listProcesses(processes, redact) },
    { title: 'Variables', entries: variables.map((variable) => describeVariable(variable, redact)).sort() },
    { title: 'Could not be read', entries: failures },
  ];
}

type ShowCommand = (argv: readonly string[]) => string;
type Redact = (text: string) => string;

function describePort({ port, hostIp, hostPort }: ContainerDetails['ports'][number]): Entry {
  const host = hostIp?.includes(':') ? `[${hostIp}]` : (hostIp ?? '0.0.0.0');
  return [`${port}/tcp`, hostPort === null ? 'not published' : `published on ${host}:${hostPort}`];
}

function listCommand({ argv, workingDirectory }: ContainerDetails, showCommand: ShowCommand): readonly Entry[] {
  const command: Entry = ['command', argv.length === 0 ? "the image's default" : showCommand(argv)];
  return workingDirectory === undefined ? [command] : [command, ['folder', workingDirectory]];
}

function listHealthCheck(
  check: ContainerConfiguration['healthCheck'],
  showCommand: ShowCommand,
  redact: Redact,
): readonly Entry[] {
  if (check === null) return [];
  const lines = check.output.split('\n').filter((line) => line.trim() !== '');
  const output = lines.slice(-maxOutputLines).map((line, index): Entry => [index === 0 ? 'output' : '', redact(line)]);
  return [['test', showCommand(check.argv)], ['last result', check.result], ...output];
}

/** The arguments of a process arrive split at spaces, so a secret may continue up to the next option. */
const wordsAfterMask = /(?<=…|\*{3})(?: +[^\s-]\S*)+/g;

function listProcesses(processes: readonly ContainerProcess[], redact: Redact): readonly Entry[] {
  const entries = processes
    .slice(0, maxProcesses)
    .map(
      ({ owner, argv }): Entry => [
        `user ${owner}`,
        redactShellCommand(redact(argv.join(' '))).replace(wordsAfterMask, ''),
      ],
    );
  return processes.length > maxProcesses ? [...entries, ['', `${processes.length - maxProcesses} more`]] : entries;
}

function describeVariable(variable: NonNullable<ContainerConfiguration['variables']>[number], redact: Redact): Entry {
  const { name } = variable;
  return [name, 'source' in variable ? `from ${variable.source}` : redactVariable(name, variable.value, redact)];
}

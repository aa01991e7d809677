import { fallbackOnStackError } from '../../base/errors.ts';
import { formatList } from '../../base/format.ts';
import type { ArchivedSource } from '../../logs/archive/archive-read.ts';
import { createLogMasker, type LogMasker } from '../../logs/mask.ts';
import type { ContainerDetails } from '../../platform/container.ts';
import type { LogsCommandOptions } from './logs-sources.ts';

/**
 * Returns the masker for logs that were archived unmasked. An archive does not say what its stack's passwords were, so
 * they are taken from the engine, if it still has those containers.
 */
export async function createArchiveMasker(
  sources: readonly ArchivedSource[],
  { connect, print }: Pick<LogsCommandOptions, 'connect' | 'print'>,
): Promise<LogMasker> {
  const all = await listContainers(connect).catch(fallbackOnStackError([]));
  const names = new Set(sources.map(({ container }) => container));
  const found = all.filter(({ container }) => names.has(container.name));
  const projects = new Set(found.map(({ container }) => container.project));
  const masker = createLogMasker();
  masker.addContainers(all.filter(({ container }) => projects.has(container.project)));

  const missing = [...names].filter((name) => !found.some(({ container }) => container.name === name));
  if (missing.length > 0) {
    const problem = `the archive is not masked, and the variables of ${formatList(missing)} cannot be read`;
    print(`${problem}; a password that stands alone in a line is masked only while its container exists`);
  }
  return masker;
}

async function listContainers(connect: LogsCommandOptions['connect']): Promise<readonly ContainerDetails[]> {
  const platform = await connect();
  return platform.list().finally(() => platform.close());
}

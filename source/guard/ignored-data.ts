/**
 * Looks into the storage of a server that is not running, for data that its start would ignore and then overwrite. For
 * example, a Redis that starts with `appendonly yes` ignores its snapshot.
 */

import { posix } from 'node:path';
import { StackError } from '../base/errors.ts';
import { sanitizeLine } from '../base/format.ts';
import { displayName } from '../base/replicas.ts';
import type { StackChange } from '../model/guard.ts';
import type { ContainerDetails } from '../platform/container.ts';
import type { Platform } from '../platform/platform.ts';
import type { ActionDependencies } from '../systems/contract/actions/types.ts';
import type { LastRun, ReadDataFiles } from '../systems/contract/data-rules.ts';
import type { ReadContainerFile } from '../systems/find/discovery-types.ts';
import { findSystemRules, readDataSetup, type Startup } from './directories.ts';
import { checkReads, describeFailedRead } from './failed-reads.ts';
import { readLastRun, unreadLogCode } from './last-run.ts';
import { createRestartReader } from './next-start.ts';

/** A start, with the files that it will see. */
type Start = {
  readonly name: string;
  readonly startup: Startup;
  readonly readSettings: ReadContainerFile;
  /** Takes absolute paths. */
  readonly readData: ReadDataFiles;
  readLastRun(): Promise<LastRun | null>;
};

/** `isUnproven`: the start may ignore a part of the stored data, which must therefore be saved first. */
export type StartRisks = Required<Pick<StackChange, 'dangers' | 'doubts'>> & { readonly isUnproven?: true };

export const maxReadBytes = 8 * 1_024 * 1_024;
export const noRisks: StartRisks = { dangers: [], doubts: [] };

const describeDoubt = (name: string, why: string): StartRisks => ({
  dangers: [],
  doubts: [{ name: sanitizeLine(name), why: sanitizeLine(why) }],
});

/**
 * A loss that the files confirm is a danger, and so is a log that the engine fails to send. Unreadable files and
 * uncertain settings are a doubt.
 */
export async function checkForIgnoredData(start: Start): Promise<StartRisks> {
  const { name, startup, readSettings, readData } = start;
  const findIgnoredData = findSystemRules(startup)?.findIgnoredData;
  const setup = findIgnoredData && (await readDataSetup(startup, readSettings));
  if (!findIgnoredData || !setup) return noRisks;

  const directory = setup.directory ?? (startup.workingDirectory || '/');
  const read: ReadDataFiles = (files) => readData(files.map((file) => posix.resolve(directory, file)));
  try {
    const ignored = await findIgnoredData(setup, read, start.readLastRun);
    if (ignored === null) return noRisks;
    if (ignored === 'unproven') return { ...noRisks, isUnproven: true };
    if ('doubt' in ignored) return describeDoubt(name, ignored.doubt);

    const { loss } = ignored;
    if (!setup.isCertain) return describeDoubt(name, `its settings cannot all be read; at worst, it ${loss}`);
    return { dangers: [{ harm: 'data-loss', text: sanitizeLine(`${name} ${loss}`), hasFix: true }], doubts: [] };
  } catch (error) {
    if (!(error instanceof StackError)) throw error;
    if (error.code === unreadLogCode) return { dangers: [describeFailedRead(name, error.message)], doubts: [] };
    return describeDoubt(name, `its files were not checked: ${error.message}`);
  }
}

/** Checks the start of a container that exists already, by reading the files in that container. */
export function checkContainerForIgnoredData(platform: Platform, details: ContainerDetails): Promise<StartRisks> {
  return checkForIgnoredData({
    name: displayName(details.container),
    startup: details,
    readSettings: createRestartReader(platform, details),
    readLastRun: () => readLastRun(platform, details.container, details),
    async readData(paths) {
      const files = await platform.openFiles?.();
      if (files === undefined) throw new StackError('precondition.unsupported', 'this platform cannot read them');
      return Promise.all(paths.map((path) => files.readEntry(details.container.id, path, maxReadBytes)));
    },
  });
}

/** Checks the start of the named existing containers, and returns the risks as the guard's input. */
export async function describeStarts(
  dependencies: Pick<ActionDependencies, 'platform' | 'containers'>,
  names: readonly string[],
): Promise<readonly StackChange[]> {
  const started = (await dependencies.containers()).filter(({ container }) => names.includes(container.name));
  const changes = started.map(async (details): Promise<StackChange> => {
    // `reads.platform` retries a failed read. One that fails twice is a danger, whatever the check has concluded.
    const reads = checkReads(dependencies.platform);
    const { isUnproven, ...risks } = await checkContainerForIgnoredData(reads.platform, details);
    const failure = reads.failure();
    if (failure === null) return { containers: [], ...risks, unproven: isUnproven ? [details.container.name] : [] };
    return { containers: [], dangers: [describeFailedRead(displayName(details.container), failure)] };
  });
  return Promise.all(changes);
}

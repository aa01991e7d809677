import process from 'node:process';
import { StackError } from '../../base/errors.ts';
import { sanitizeLine } from '../../base/format.ts';
import { shell } from '../../base/quoting.ts';
import { sslEnvVariableNames } from '../../base/ssl-modes.ts';
import { warnOnce } from '../../base/warnings.ts';
import type { HealOptions } from '../../journal/heal.ts';
import { createUndoHandler } from '../../journal/undo-dispatcher.ts';
import type { DiscoveredStack } from '../../model/access.ts';
import { connectPlatform } from '../../platform/connect.ts';
import type { ContainerDetails, UninspectedContainer } from '../../platform/container.ts';
import { createDetailsNeededError, listAllContainersOn, selectUninspected } from '../../platform/listing.ts';
import { isInspected, type Platform } from '../../platform/platform.ts';
import type { JournalEntry, UndoStep } from '../../systems/contract/drills/types.ts';
import { runStackDiscovery } from '../../systems/find/stack-discovery.ts';

/** Returns the dependencies for undoing faults. They connect only when used. */
export function createHealDependencies(env: NodeJS.ProcessEnv): Pick<HealOptions, 'connect' | 'applyUndo'> {
  return {
    connect: (host) => connectPlatform({ host, env }),
    applyUndo: (undo, entry, platform) => withSslFlags(entry, () => applyUndo(undo, entry, platform)),
  };
}

/**
 * Applies one undo step. A step that acts on members assumes that a member that it cannot find has been removed. That
 * is wrong if a container cannot be inspected, or if the members' project file is not trusted. In those cases the step
 * is applied to the other members, and then fails, so that its entry stays in the journal. @throws StackError
 */
async function applyUndo(undo: UndoStep, entry: JournalEntry, platform: Platform): Promise<string | null> {
  if (undo.op === 'revert-restore')
    return (await import('../../changes/snapshots/revert.ts')).revertRestore(undo, platform, entry.project);

  const scope = entry.containers ?? entry.project;
  let uninspected: readonly UninspectedContainer[] = [];
  let untrustedFile: string | undefined;
  const handleUndo = createUndoHandler(async () => {
    const listed = await listAllContainersOn(platform, scope);
    uninspected = selectUninspected(listed, scope).filter(({ origin }) => !origin.isOneOff);
    const { access, topology } = await discoverMembers(entry, platform, listed.filter(isInspected));
    untrustedFile = topology.untrustedFiles?.[0];
    return access;
  });

  const description = await handleUndo(undo, entry, platform);
  if (uninspected.length > 0) throw createDetailsNeededError(uninspected);
  if (untrustedFile !== undefined) throw createUntrustedError(untrustedFile);
  return description;
}

function createUntrustedError(path: string): StackError {
  const problem = `the members in ${path} were left out, because the file is not trusted`;
  const hint = `to check it, run: ${shell`paws-top trust allow ${path}`}`;
  return new StackError('usage.untrusted-file', sanitizeLine(`${problem}; ${hint}`));
}

/** Discovers members with the entry's own project file, because the one in the current directory may be unrelated. */
async function discoverMembers(
  { project, folder, containers: plainContainers }: JournalEntry,
  platform: Platform,
  all: readonly ContainerDetails[],
): Promise<DiscoveredStack> {
  try {
    return await runStackDiscovery(platform, all, { project, plainContainers, folder: folder ?? null });
  } catch (error) {
    // Ignore an invalid project file only for the included stack. Other stacks may have members that only the file lists.
    const needsNoFile = all.some((details) => details.container.project === project && details.origin.isShipped);
    if (!(error instanceof StackError) || error.kind !== 'usage' || !needsNoFile) throw error;
    const stack = await runStackDiscovery(platform, all, { project, folder: null });
    warnOnce(`${error.message}; ignoring this file and continuing to heal`);
    return stack;
  }
}

/** Runs `work` with the TLS flags stored in the journal entry, unless this process was given TLS flags itself. */
async function withSslFlags<T>({ ssl }: JournalEntry, work: () => Promise<T>): Promise<T> {
  const names = Object.values(sslEnvVariableNames);
  if (ssl === undefined || names.some((name) => process.env[name])) return work();

  Object.assign(process.env, {
    [sslEnvVariableNames.mode]: ssl.mode ?? '',
    [sslEnvVariableNames.rootCert]: ssl.rootCert ?? '',
  });
  try {
    return await work();
  } finally {
    for (const name of names) delete process.env[name];
  }
}

/**
 * Gets what servers have only in memory into a snapshot, and back. A server that saves nothing by itself writes and loads a
 * temporary file for that, which must not stay: it would load the same old keys at every start.
 */

import { posix } from 'node:path';
import { StackError } from '../../base/errors.ts';
import { sanitizeLine } from '../../base/format.ts';
import type { MemberAccess } from '../../model/access.ts';
import type { ContainerPath } from '../../platform/volumes.ts';
import type { FileAside } from '../../systems/contract/data-rules.ts';
import { systemByName } from '../../systems/systems.ts';
import { policyOfContainer } from '../included/policy.ts';
import type { SavedFolder } from './copy.ts';
import { findRules, type LiveContainer, type SnapshotContext, withUndo } from './halt.ts';
import { quoteText, runOrThrow } from './mirror.ts';
import { nameSetting } from './settings.ts';
import { liveFolderOf, type Source, type Store, stageOf } from './store.ts';

/** Each server's file has this name in a snapshot. */
const fileName = 'memory';

export function planFileAside({ dependencies }: SnapshotContext, container: LiveContainer): FileAside | undefined {
  const { access, memory } = container;
  return access && memory && findRules(container)?.setFileAside?.(dependencies.platform, access, memory.path);
}

export async function putFileBack(
  { dependencies: { platform } }: SnapshotContext,
  { undo }: FileAside,
  access: readonly MemberAccess[],
): Promise<void> {
  const run = await systemByName(undo.system)?.undo?.[undo.action]?.();
  await run?.(undo, { platform, access });
}

/** Returns a function that lets each server write what it has only in memory. It can be repeated. It throws StackError. */
export function createMemorySaver(
  context: SnapshotContext,
  { shell }: Store,
  containers: readonly LiveContainer[],
): () => Promise<void> {
  const fetched = new Set<Source>();

  async function fetchMemory(container: LiveContainer, access: MemberAccess, memory: Source & ContainerPath) {
    const rules = findRules(container);
    const aside = planFileAside(context, container);
    const folder = liveFolderOf(memory);
    if (aside === undefined || (fetched.has(memory) && (await rules?.isMemorySaved?.(access)))) return;
    await runOrThrow(shell, `rm -rf ${stageOf(memory)} && mkdir -p ${folder}`);
    fetched.delete(memory);
    if (await rules?.isEmpty?.(access)) return;

    await withUndo(context, 'save of memory', [aside.undo], async () => {
      await aside.run();
      await rules?.saveMemory?.(access, { isForced: true });
      if (!(await shell.fetch(memory, stageOf(memory))))
        throw new StackError('rejected.copy-failed', `it has not written ${memory.path}`);
      await putFileBack(context, aside, [access]);
    });
    await runOrThrow(shell, `mv ${stageOf(memory)}/${quoteText(posix.basename(memory.path))} ${folder}/${fileName}`);
    fetched.add(memory);
  }

  async function save(container: LiveContainer): Promise<void> {
    const { access, details, memory, server } = container;
    // The included stack's servers may be waiting for a leader without listening.
    if (access === undefined || (policyOfContainer(details).isManaged && details.container.health !== 'healthy'))
      return;
    if (memory !== undefined) return fetchMemory(container, access, memory);
    // Its files are copied, but its memory is not.
    if (server?.data?.isCache) return;
    const { name, isCertain } = server?.data?.nextFile ?? {};
    await findRules(container)?.saveMemory?.(access, { loads: isCertain ? name : undefined });
  }

  return async () => {
    for (const container of containers) {
      await save(container).catch((error: unknown) => {
        if (!(error instanceof StackError) || context.signal.aborted) throw error;
        const { name } = container;
        const remedy = `correct that, stop ${name}, or list it under ${nameSetting('exclude')}`;
        const message = `cannot make ${name} save its memory: ${error.message}; ${remedy}`;
        throw new StackError(error.code, sanitizeLine(message), { cause: error.cause });
      });
    }
  };
}

/** Puts the saved memory where the server will load it at its next start. @throws StackError */
export async function sendMemory(
  { shell }: Store,
  aside: FileAside,
  memory: Source & ContainerPath,
  saved: NonNullable<SavedFolder['saved']>,
): Promise<void> {
  await aside.run();
  if (!saved.listing.entries.has(`./${fileName}`)) return;
  const sent = `${stageOf(memory)}/${posix.basename(memory.path)}`;
  await runOrThrow(shell, `cp -al ${saved.path}/${fileName} ${quoteText(sent)}`);
  await shell.send(sent, { container: memory.container, path: posix.dirname(memory.path) });
}

/**
 * Records attachments in the fault journal, so that the watchdog or `heal` can undo them. An attachment is a relay that
 * was put into a client's running container.
 */
import { randomBytes } from 'node:crypto';
import { formatList } from '../../base/format.ts';
import { currentProcessIdentity } from '../../base/process/identity.ts';
import { healJournals } from '../../journal/heal.ts';
import { openJournal } from '../../journal/journal.ts';
import { createUndoHandler } from '../../journal/undo-dispatcher.ts';
import { startWatchdog } from '../../journal/watchdog.ts';
import type { UndoStep } from '../../systems/contract/drills/types.ts';
import type { AttachContext, AttachTarget } from './plan.ts';

/** The journal's deadline. A suspended paws-top does the client no harm, so this only ends a forgotten attachment. */
const maxAttachedMs = 24 * 3_600_000;

async function listUndoSteps({ plan, prepared }: AttachTarget): Promise<readonly UndoStep[]> {
  const undo = await prepared.createUndo({ coversRestarts: plan.purpose === 'rehearsal' });
  if (plan.purpose === 'trace') return [undo];
  // A rehearsal restarts the client, and an interrupted restart may leave it paused or stopped.
  const { container, name } = undo;
  return [{ op: 'unpause', container, name }, undo, { op: 'start', container, name }];
}

/** Call it before anything is changed. Returns the function that undoes the attachments, and verifies that. */
export async function journalAttachments(
  { platform, host, env, program }: AttachContext,
  project: string,
  targets: readonly AttachTarget[],
  print: (message: string) => void,
): Promise<() => Promise<void>> {
  const journal = openJournal({ env, project });
  const owner = await currentProcessIdentity();
  await startWatchdog({
    args: { project, owner, isForAttachments: true },
    argv: [...program, 'heal', '--dead-man'],
    env,
  });

  const steps = await Promise.all(targets.map(listUndoSteps));
  const createdAt = Date.now();
  const id = `attach-${createdAt}-${randomBytes(3).toString('hex')}`;
  await journal.write({
    schema: 1,
    id,
    project,
    host,
    engine: platform.address,
    drill: 'attach',
    what: `relay: ${formatList(targets.map(({ plan }) => plan.client))}`,
    createdAt,
    deadlineAt: createdAt + maxAttachedMs,
    undo: steps.flat(),
    owner,
  });

  return async () => {
    if (!targets.some(({ prepared }) => prepared.isUndoNeeded())) return journal.remove(id);
    await healJournals({
      env,
      journals: [journal],
      selection: (entry) => entry.id === id,
      // The platform belongs to the caller.
      connect: async () => ({ ...platform, close: () => {} }),
      // The steps concern only containers, so no members have to be discovered.
      applyUndo: createUndoHandler(async () => []),
      now: Date.now,
      print,
    });
  };
}

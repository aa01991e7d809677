/**
 * Keeps an ordered start in the journal until its last stage has ended, so that the next start can finish or refuse one
 * that was interrupted. The entry has a section of its own, because there is nothing that `heal` could undo.
 */
import { currentProcessIdentity } from '../base/process/identity.ts';
import { orderStart } from '../guard/start-order.ts';
import { openJournal } from '../journal/journal.ts';
import { actionMarker } from '../journal/journal-entry.ts';
import type { Platform } from '../platform/platform.ts';
import { engineDirName } from '../platform/state-dir.ts';
import { refuseStart, type StartOrder, type StoredMember } from '../systems/contract/actions/start-order.ts';

type StartedStack = { readonly env: NodeJS.ProcessEnv; readonly platform: Platform; readonly project: string };

export type StartJournal = {
  /** Whether an earlier start has not ended, so that even members that all run may lack their roles. */
  readonly isInterrupted: boolean;
  /** Like `orderStart`. The caller must call the result's `journal.begin` before the first stage, and `end` after the last. */
  order(listMembers: (reader: Platform) => readonly StoredMember[], leader: string | null): Promise<StartOrder>;
};

/** @throws StackError */
export async function openStartJournal({ env, platform, project }: StartedStack): Promise<StartJournal> {
  const journal = openJournal({ env, project, section: 'starts' });
  const id = engineDirName(platform.address).replaceAll('@', '_');
  const { entries, unreadable } = await journal.list();
  const interrupted = entries.find((entry) => entry.id === id) ?? null;

  async function write(containers: readonly string[]): Promise<void> {
    const createdAt = Date.now();
    await journal.write({
      schema: 1,
      id,
      project,
      host: null,
      engine: platform.address,
      drill: actionMarker,
      what: 'a start in stages',
      createdAt,
      deadlineAt: createdAt,
      undo: [],
      containers,
      owner: await currentProcessIdentity(),
    });
  }

  async function order(listMembers: (reader: Platform) => readonly StoredMember[], leader: string | null) {
    const members = listMembers(platform);
    if (leader === null && !members.some(({ isStarted, isAwaited }) => isStarted || isAwaited))
      return orderStart(platform, listMembers);
    if (unreadable.length > 0)
      return refuseStart(`cannot tell whether an earlier start has ended: ${unreadable[0]}; remove that file`);

    // A member that has been started since, as by Compose, no longer waits for the others.
    const waiting = members.filter(
      ({ container, run }) =>
        interrupted?.containers?.includes(container) && (run?.startedAt ?? 0) < interrupted.createdAt,
    );
    const { deferred, ...found } = await orderStart(
      platform,
      listMembers,
      leader,
      waiting.map(({ container }) => container),
    );
    const remaining = waiting
      .filter(({ isStarted, state }) => !isStarted && state !== 'running')
      .map(({ container }) => container);
    const hasTasks = found.stages.some(({ task }) => task !== undefined);
    async function begin(): Promise<void> {
      if (hasTasks) await write([...deferred, ...remaining]);
    }
    async function end(): Promise<void> {
      if (remaining.length === 0 && (hasTasks || interrupted !== null)) await journal.remove(id);
    }
    return { ...found, journal: { begin, end } };
  }
  return { isInterrupted: interrupted !== null, order };
}

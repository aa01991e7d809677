/** Remembers the acknowledged writes to one store, and which member's volume has which of them. */
import type { Acknowledgement } from './client-program.ts';

export type WriteRecord = {
  readonly acknowledged: Set<number>;
  /** The ids that each member had when it was last read. A killed process loses nothing that it has written to a file. */
  readonly held: Map<string, ReadonlySet<number>>;
  readonly deletedVolumes: ReadonlySet<string>;
  /** The member that acknowledged the last write. */
  lastLeader: string | null;
};

export const createWriteRecord = (deletedVolumes: ReadonlySet<string>): WriteRecord => ({
  acknowledged: new Set(),
  held: new Map(),
  deletedVolumes,
  lastLeader: null,
});

export function noteAcknowledgement(record: WriteRecord, id: number, { member, ids }: Acknowledgement): void {
  record.acknowledged.add(id);
  record.held.set(member, new Set(ids));
  record.lastLeader = member;
}

export function listWritesOfLastLeader({ acknowledged, held, lastLeader }: WriteRecord): number[] {
  return [...acknowledged].filter((id) => lastLeader !== null && held.get(lastLeader)?.has(id));
}

const listRemainingCopies = ({ held, deletedVolumes }: WriteRecord): ReadonlySet<number>[] =>
  [...held].filter(([member]) => !deletedVolumes.has(member)).map(([, ids]) => ids);

/**
 * Lists the writes that a recovery must keep: those of the last leader that some remaining volume has. A write that the
 * last leader lacks was lost in a failover that the faults caused.
 */
export function listWritesToKeep(record: WriteRecord): number[] {
  const copies = listRemainingCopies(record);
  return listWritesOfLastLeader(record).filter((id) => copies.some((ids) => ids.has(id)));
}

export function hasCompleteCopy(record: WriteRecord): boolean {
  const writes = listWritesOfLastLeader(record);
  return listRemainingCopies(record).some((ids) => writes.every((id) => ids.has(id)));
}

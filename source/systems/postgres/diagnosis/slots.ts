import { formatBytes, formatDuration } from '../../../base/format.ts';
import { shell } from '../../../base/quoting.ts';
import type { Finding } from '../../../model/finding.ts';
import { type Fix, prefixFix } from '../../../model/finding.ts';
import type { Snapshot } from '../../../model/snapshot.ts';
import { postgresRiskyFixes, type SlotUse } from '../../advice/risky-fixes/postgres.ts';
import { createFinding } from '../../contract/diagnosis/check.ts';
import type { Rule, RuleInput, Subject } from '../../contract/diagnosis/rule.ts';
import { judgeSlot } from '../probes/status-query.ts';
import type { PostgresSystemName } from '../servers.ts';
import { type PostgresFacts, postgresFacts } from './facts.ts';

const walSegmentBytes = 16 * 2 ** 20;
/** A slot that retains this much WAL counts as abandoned. A slot in use retains only one or two segments. */
const abandonedSlotBytes = 4 * walSegmentBytes;
/** The threshold for a member's slot is higher, because even a few minutes of downtime make the slot retain WAL. */
const memberSlotBytes = 16 * walSegmentBytes;

type Slot = PostgresFacts['slots'][number];
type Server = { readonly name: string; readonly value: PostgresFacts };
/** What the system knows about a server's slots. */
type SlotManagement = {
  /** Returns the member that a slot is kept for. */
  readonly ownerOf?: (slot: string) => string | null;
  /** Returns advice for a slot that SQL alone cannot drop. */
  readonly howToDrop?: (slot: SlotUse) => Fix | null;
};

/** The check reports each slot once, on the primary if possible, because a slot may be kept on the standbys too. */
export const createSlotCheck = <S extends PostgresSystemName>(
  system: S,
  describeManagement: (server: Subject<S>, input: RuleInput<S>) => SlotManagement,
): Rule<S> => ({
  when: 'doctor',
  id: `${system}.slots`,
  what: 'no unused replication slot retains WAL',
  why: 'WAL retained for an unused slot fills the disk; if it exceeds max_slot_wal_keep_size, the WAL is removed and the consumer must be synchronised from scratch.',
  source: 'postgresql.org/docs/current/view-pg-replication-slots.html (wal_status); max_slot_wal_keep_size',
  find(input) {
    const reported = new Set<string>();
    return input
      .readEach(postgresFacts, input.members)
      .toSorted((a, b) => rankPrimaryFirst(a) - rankPrimaryFirst(b))
      .flatMap((server) => {
        const slots = server.value.slots.filter(({ name }) => !reported.has(name));
        for (const { name } of slots) reported.add(name);
        const management = describeManagement(server, input);
        return slots.flatMap((slot) => findSlotProblems(system, slot, { ...server, ...management }, input.snapshot));
      });
  },
});

const rankPrimaryFirst = ({ value }: Server): number => Number(value.inRecovery);

/** Whether the slot may belong to a standby. Any slot may if some server has never answered, because its slot is unknown. */
function mayBeOfStandby(slot: string, { postgres: servers }: Snapshot): boolean {
  return servers == null || servers.some(({ reading }) => reading.value === null || reading.value.slotName === slot);
}

/** Detects a slot that is about to become a problem. The doctor reports it before the verdict does. */
function predictSlotProblem(slot: Slot, { slots }: PostgresFacts, owner: string | null): ReturnType<typeof judgeSlot> {
  if (slot.walStatus === 'unreserved') return 'lost';
  // An inactive slot matters only if it retains more WAL than the active slots keep anyway.
  const activeBytes = slots.filter(({ active }) => active).map(({ heldBytes }) => heldBytes ?? 0);
  const usualBytes = Math.max(owner === null ? abandonedSlotBytes : memberSlotBytes, ...activeBytes);
  return !slot.active && (slot.heldBytes ?? 0) > usualBytes ? 'unused' : null;
}

function findSlotProblems(
  system: PostgresSystemName,
  slot: Slot,
  { name: member, value: postgres, ownerOf, howToDrop }: Server & SlotManagement,
  snapshot: Snapshot,
): readonly Finding[] {
  const { name } = slot;
  const owner = ownerOf?.(name) ?? null;
  const problems = [judgeSlot(slot, postgres), predictSlotProblem(slot, postgres, owner)];

  const query = 'select * from pg_replication_slots';
  const mayBeOfMember = ownerOf === undefined ? mayBeOfStandby(name, snapshot) : owner !== null;
  const slotUse = { name, isActive: slot.active, mayBeOfMember };
  const dropFix = howToDrop?.(slotUse) ?? postgresRiskyFixes.dropSlot.advise(slotUse);
  const fix =
    owner === null
      ? dropFix
      : `Start ${owner}. If it does not stream, its log says why: ${shell`paws-top logs ${owner}`}`;
  if (problems.includes('lost')) {
    const text = `slot ${name} needs WAL that has been removed or is about to be`;
    const resyncFix = owner === null ? prefixFix('Its consumer must start over from a new snapshot.', fix) : fix;
    return [{ ...createFinding(`${system}.slot-lost`, 'bad', member, text, query, resyncFix), slot: name }];
  }
  if (!problems.includes('unused')) return [];

  const limit = postgres.slotLimitBytes;
  const since = slot.since === null ? '' : ` for ${formatDuration(Math.max(0, snapshot.at - slot.since))}`;
  const consumer =
    owner === null ? `slot ${name}, which has been unused${since}` : `${owner}, which has been disconnected${since}`;
  const limitNote = limit === null ? 'it can grow until the disk is full' : `the limit is ${formatBytes(limit)}`;
  const text = `${formatBytes(slot.heldBytes ?? 0)} of WAL is retained for ${consumer}; ${limitNote}`;
  return [{ ...createFinding(`${system}.slot-unused`, 'warning', member, text, query, fix), slot: name }];
}

import { formatBytes, formatDuration } from '../../../base/format.ts';
import type { CheckProblem, DoctorCheck } from '../../kit/check.ts';
import type { DoctorFacts } from '../../kit/doctor-facts.ts';
import { recordOrEmpty } from '../../kit/fields.ts';
import { describeSlotLoss, slotsLostByFailover } from '../logical-slots.ts';
import type { PatroniFacts } from './examine.ts';

const walSegmentBytes = 16 * 2 ** 20;
/** A slot that retains this much WAL counts as abandoned. A slot in use retains only one or two segments. */
const abandonedSlotBytes = 4 * walSegmentBytes;
/** The threshold for a member's slot is higher, because even a few minutes of downtime make the slot retain WAL. */
const memberSlotBytes = 16 * walSegmentBytes;

export const patroniSlotChecks: readonly DoctorCheck[] = [
  {
    id: 'patroni.slots',
    area: 'patroni',
    what: 'no unused replication slot retains WAL',
    why: 'WAL retained for an unused slot fills the disk; if it exceeds max_slot_wal_keep_size, the WAL is removed and the consumer must be synchronised from scratch.',
    fix: 'Start the consumer of the slot, or drop the slot.',
    source: 'postgresql.org/docs/current/view-pg-replication-slots.html (wal_status); max_slot_wal_keep_size',
    find: findSlotsRetainingWal,
  },
  {
    id: 'patroni.logical-slots',
    area: 'patroni',
    what: 'logical replication slots survive a failover',
    why: 'Without its slot, a subscriber or a change data capture tool misses changes and must start over from a new snapshot.',
    fix: 'Add the slot to the `slots` setting: patronictl edit-config',
    source: 'https://patroni.readthedocs.io/en/latest/dynamic_configuration.html (slots)',
    find({ stackState }) {
      if (stackState === null) return [];
      const slot = `slots.${slotsLostByFailover(stackState)[0]}`;
      const fix = `Let Patroni copy the slot to the replicas:\npatronictl edit-config --set ${slot}.type=logical --set ${slot}.database=DATABASE --set ${slot}.plugin=PLUGIN`;
      const how = 'select * from pg_replication_slots; GET /config: slots';
      return describeSlotLoss(stackState).map((text) => ({ level: 'warning', subject: null, text, how, fix }));
    },
  },
];

type Slot = NonNullable<PatroniFacts['postgres']>['slots'][number];

/** Reports each slot once, on the leader if possible, because Patroni also keeps its permanent slots on the replicas. */
function findSlotsRetainingWal(facts: DoctorFacts): readonly CheckProblem[] {
  const owners = slotOwnersOf(facts);
  const reported = new Set<string>();
  const leaderFirst = facts.patroni.toSorted((a, b) => rank(a) - rank(b));
  return leaderFirst.flatMap((member) => {
    const slots = (member.postgres?.slots ?? []).filter(({ name }) => !reported.has(name));
    for (const { name } of slots) reported.add(name);
    return slots.flatMap((slot) => slotProblemsOf(slot, member, owners.get(slot.name) ?? null, facts));
  });
}

const rank = ({ postgres }: PatroniFacts): number => (postgres?.inRecovery === false ? 0 : 1);

/**
 * Maps slot names to members, including members that are stopped or belong to other profiles. Slot names are
 * derived as in Patroni (patroni/dcs, slot_name_from_member_name).
 */
function slotOwnersOf({ stackState, patroni, compose }: DoctorFacts): ReadonlyMap<string, string> {
  const known = (stackState?.snapshot.patroni ?? []).map(
    ({ name, reading }) => [reading.value?.name || name, name] as const,
  );
  const others = [...(compose?.file.services ?? []).map(({ name }) => name), ...patroni.map(({ member }) => member)];
  return new Map(
    [...others.map((name) => [name, name] as const), ...known].map(([own, name]) => [slotNameOf(own), name]),
  );
}

const slotNameOf = (member: string): string =>
  member
    .toLowerCase()
    .replace(/[^a-z0-9_]/g, (character) =>
      /[-.]/.test(character) ? '_' : `u${String(character.codePointAt(0)).padStart(4, '0')}`,
    )
    .slice(0, 63);

function slotProblemsOf(
  slot: Slot,
  { member, postgres, config }: PatroniFacts,
  owner: string | null,
  { stackState }: DoctorFacts,
): readonly CheckProblem[] {
  const how = 'select * from pg_replication_slots';
  const { name, walStatus } = slot;
  const fix = owner === null ? dropSlotAdvice(name, config) : `Start ${owner}; reinitialise it if it does not stream.`;
  if (walStatus === 'lost' || walStatus === 'unreserved') {
    const text = `slot ${name} needs WAL that has been removed or is about to be`;
    const resyncFix = owner === null ? `Its consumer must start over from a new snapshot. ${fix}` : fix;
    return [{ level: 'bad', subject: member, text, how, fix: resyncFix }];
  }
  const others = (postgres?.slots ?? []).flatMap(({ active, heldBytes }) => (active ? [heldBytes ?? 0] : []));
  const limit = postgres?.slotLimitBytes ?? null;
  const defaultThreshold = owner === null ? abandonedSlotBytes : memberSlotBytes;
  const threshold = Math.min(defaultThreshold, (limit ?? Number.POSITIVE_INFINITY) / 2);
  const bytesHeld = slot.heldBytes ?? 0;
  if (slot.active || bytesHeld <= Math.max(threshold, ...others)) return [];
  const now = stackState?.snapshot.at ?? null;
  const since = slot.since === null || now === null ? '' : ` for ${formatDuration(Math.max(0, now - slot.since))}`;
  const consumer =
    owner === null ? `slot ${name}, which has been unused${since}` : `${owner}, which has been disconnected${since}`;
  const limitNote = limit === null ? 'it can grow until the disk is full' : `the limit is ${formatBytes(limit)}`;
  const text = `${formatBytes(bytesHeld)} of WAL is retained for ${consumer}; ${limitNote}`;
  return [{ level: 'warning', subject: member, text, how, fix }];
}

/** Explains how to drop a slot. Patroni recreates a permanent slot within one cycle unless it is removed from the config. */
function dropSlotAdvice(name: string, config: PatroniFacts['config']): string {
  return name in recordOrEmpty(config?.slots)
    ? `If the slot is no longer needed, drop it by removing it from Patroni's configuration:\npatronictl edit-config --set slots.${name}=null`
    : `If the slot is no longer needed, drop it on the leader:\nselect pg_drop_replication_slot('${name}')`;
}

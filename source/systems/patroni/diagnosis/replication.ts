/** The rules about the replicas' streams, the archive, and the replication slots. */
import { recordOrEmpty } from '../../../base/fields.ts';
import { shell } from '../../../base/quoting.ts';
import type { Finding } from '../../../model/finding.ts';
import type { StackState } from '../../../model/view.ts';
import { patroniRiskyFixes } from '../../advice/risky-fixes/patroni.ts';
import { createFinding } from '../../contract/diagnosis/check.ts';
import type { Rule, RuleInput } from '../../contract/diagnosis/rule.ts';
import { loadPostgresRules, type ReplicationSlot } from '../../postgres/index.ts';
import { reportsPrimary } from '../leader.ts';
import { describeSlotLoss, slotsLostByFailover } from '../logical-slots.ts';
import { toSlotName } from '../rows.ts';
import { dynamicConfig } from './facts.ts';

const { createArchiveCheck, createSlotCheck, createStreamCheck, plainStreamFixes, postgresFacts, streamCauses } =
  await loadPostgresRules();

type Input = RuleInput<'patroni'>;

/** The advice for each reason why a replica may not stream. `hba` is a missing entry in pg_hba.conf. */
const fixes = {
  password:
    'If the members have different replication passwords, give the replica that of the leader, and restart it. If all have the same, reset the role to it in psql on the leader (key `E`). If it is in their YAML file, use \\password "$1". If it is in their environment:\n\\getenv it PATRONI_REPLICATION_PASSWORD \\\\ alter role "$1" password :\'it\';',
  hba: plainStreamFixes.hba,
  removedWal: patroniRiskyFixes.reinitialise.advise,
  diverged: patroniRiskyFixes.reinitialise.advise,
  settings: 'Restart the replica with the action "Restart pending", or with the flag --pending of patronictl restart.',
};

export const patroniStreamCauses = streamCauses(fixes);

export const replicationRules: readonly Rule<'patroni'>[] = [
  {
    when: 'doctor',
    id: 'patroni.timeline',
    what: 'all members are on one timeline',
    why: 'A replica that stays on another timeline receives no more writes and cannot take over.',
    source:
      'https://patroni.readthedocs.io/en/latest/rest_api.html (timeline); postgresql.org/docs/current/app-pgrewind.html',
    lists: isAboutTimeline,
    severity: 'bad',
  },
  createStreamCheck('patroni', 'patroni.not-streaming', 'patroni.stream-dropped', 'patroni.source-not-streaming'),
  createArchiveCheck('patroni'),
  createSlotCheck('patroni', (server, input) => ({
    ownerOf: (slot) => findSlotOwner(slot, input),
    // A slot that Patroni's `slots` setting lists is dropped by removing it from that setting.
    howToDrop: (slot) =>
      slot.name in recordOrEmpty(input.read(dynamicConfig, server)?.slots)
        ? patroniRiskyFixes.dropSlot.advise(slot)
        : null,
  })),
  {
    when: 'doctor',
    id: 'patroni.logical-slots',
    what: 'logical replication slots survive a failover',
    why: 'Without its slot, a subscriber or a change data capture tool misses changes and must start over from a new snapshot.',
    source: 'https://patroni.readthedocs.io/en/latest/dynamic_configuration.html (slots)',
    find(input) {
      const slots = input.readEach(postgresFacts, input.members).flatMap(({ value }) => value.slots);
      const fix = adviseOnLogicalSlots(slotsLostByFailover(input), slots);
      const how = 'select * from pg_replication_slots; GET /config: slots';
      return describeSlotLoss(input).map((text) =>
        createFinding('patroni.logical-slots', 'warning', null, text, how, fix),
      );
    },
  },
];

function isAboutTimeline({ code, member }: Finding, { snapshot }: StackState): boolean {
  if (code !== 'patroni.not-streaming') return code === 'patroni.old-timeline';

  const statuses =
    snapshot.patroni?.flatMap(({ name, reading }) => (reading.value ? { ...reading.value, name } : [])) ?? [];
  const replica = statuses.find(({ name }) => name === member);
  const leader = statuses.find((status) => status.scope === replica?.scope && reportsPrimary(status));
  return replica?.timeline != null && leader?.timeline != null && replica.timeline !== leader.timeline;
}

export function adviseOnLogicalSlots(names: readonly string[], slots: readonly ReplicationSlot[]): string {
  const flags = names.flatMap((name) => {
    const slot = slots.find((candidate) => candidate.name === name);
    const settings = ['type=logical', `database=${slot?.database ?? 'DATABASE'}`, `plugin=${slot?.plugin ?? 'PLUGIN'}`];
    return settings.map((setting) => shell`--set ${`slots.${name}.${setting}`}`);
  });
  return `Let Patroni copy each slot to the replicas:\npatronictl edit-config ${flags.join(' ')}`;
}

/** Returns the member that a slot is kept for, also one that is stopped or belongs to another profile. */
function findSlotOwner(slot: string, { members, snapshot }: Input): string | null {
  const member = members.find(({ name, polled }) =>
    [name, polled.reading.value?.name ?? ''].map(toSlotName).includes(slot),
  );
  return member?.name ?? snapshot.project?.inactiveServices.find((name) => toSlotName(name) === slot) ?? null;
}

import { roleDisplayName } from '../../base/format.ts';
import { findMemberByAddress } from '../../base/members.ts';
import { isLoginFailure } from '../../model/presence.ts';
import { type DescribedMember, type DescribeTopology, lagFacts, rateFacts, syncModeOf } from '../contract/topology.ts';
import { dcsTitleOf, findNonEtcdDcs } from './dcs/assess.ts';
import type { PatroniReport, PatroniRow } from './types.ts';

export const describeTopology: DescribeTopology<PatroniReport> = ({ leader, paused, members }, { snapshot }) => {
  const probed = (snapshot.patroni ?? []).filter(({ container }) => members.some((row) => row.container === container));
  const dcs = findNonEtcdDcs(probed);

  function describeMember(row: PatroniRow): DescribedMember {
    const { name, role, postgres } = row;
    const isUnmanagedPrimary = name !== leader && postgres.reading === 'ok' && postgres.inRecovery === false;
    const lacksLogin = isLoginFailure(postgres.code);
    const traffic = lacksLogin ? ['postgres: no login'] : rateFacts(postgres.tps, 'tps');
    const member = {
      name,
      facts: [isUnmanagedPrimary ? 'primary' : roleDisplayName(role), ...traffic],
      problem: postgres.reading === 'failed' && !lacksLogin ? 'postgres: no answer' : undefined,
    };
    if (name === leader || isUnmanagedPrimary) return { ...member, isLeader: true };
    return { ...member, upstream: describeUpstream(row) };
  }

  function describeUpstream({ role, state, tags, lagBytes }: PatroniRow): NonNullable<DescribedMember['upstream']> {
    // Patroni falls back to the leader if the member in `replicatefrom` is gone (patroni/ha.py, get_node_to_follow).
    const tagged = typeof tags.replicatefrom === 'string' ? findMemberByAddress(probed, tags.replicatefrom) : null;
    const from = tagged === null || tagged.reading.status === 'absent' ? leader : tagged.name;
    // A replica still reports its stream for some seconds after the leader has died.
    if (state === 'streaming' && from !== null) return { name: from, facts: [syncModeOf(role), ...lagFacts(lagBytes)] };

    const why = state === null || state === 'running' || state === 'streaming' ? 'not streaming' : state;
    return { name: from, isBroken: true, facts: [why] };
  }

  const facts: string[] = [];
  if (paused) facts.push('paused');
  if (dcs !== null) facts.push(`DCS ${dcsTitleOf(dcs)}`);

  return {
    kind: 'database',
    facts,
    hasOwnCoordinator: dcs !== null,
    isReadOnly: members.some(({ role }) => role === 'standby_leader'),
    members: members.map(describeMember),
  };
};

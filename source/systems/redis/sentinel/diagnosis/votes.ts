/** The rules about the Sentinels' quorum. A *voter* is a Sentinel that counts towards the majority for one master. */
import { formatList, plural } from '../../../../base/format.ts';
import { quoteForRedis } from '../../../../base/quoting.ts';
import { majorityOf } from '../../../../base/tolerance.ts';
import type { Finding } from '../../../../model/finding.ts';
import { createFinding, hasCode } from '../../../contract/diagnosis/check.ts';
import type { Rule, RuleInput } from '../../../contract/diagnosis/rule.ts';
import { countStalePeers } from '../peers.ts';
import { listViews, sentinelDocs, sentinelsOf, type View } from './facts.ts';

type Input = RuleInput<'sentinel'>;
type Master = { readonly name: string; readonly views: readonly (View & { readonly voters: number })[] };

const votersEvidence = 'SENTINEL MASTERS: num-other-sentinels';

export const voteRules: readonly Rule<'sentinel'>[] = [
  {
    when: 'doctor',
    id: 'sentinel.few',
    what: 'there are at least three Sentinels',
    why: 'A failover requires a majority of the Sentinels, so with fewer than three, losing any one of them prevents all failovers.',
    fix: 'Run three Sentinels, on separate machines if possible.',
    source: `${sentinelDocs} (fundamental things to know before deploying)`,
    find: (input) =>
      listAgreedMasters(input)
        .filter(({ voters }) => voters < 3)
        .map(({ name, voters }) => {
          const text = voters === 1 ? `only one Sentinel monitors ${name}` : `only ${voters} Sentinels monitor ${name}`;
          return createFinding('sentinel.few', 'warning', null, text, votersEvidence);
        }),
  },
  {
    when: 'doctor',
    id: 'sentinel.even-voters',
    what: 'the number of voters is odd',
    why: 'An even number of Sentinels adds no fault tolerance: four survive one failure, as three do, but need more votes for a majority.',
    fix: 'Add a Sentinel.',
    source: `${sentinelDocs} (Sentinel quorum)`,
    find: (input) =>
      listAgreedMasters(input)
        // Two Sentinels are already reported as too few.
        .filter(({ voters }) => voters % 2 === 0 && voters >= 4)
        .map(({ name, voters }) => {
          const text = `${name} has ${voters} Sentinels and can lose ${voters / 2 - 1}, no more than with ${voters - 1} Sentinels`;
          return createFinding('sentinel.even-voters', 'warning', null, text, votersEvidence);
        }),
  },
  {
    when: 'doctor',
    explains: ['sentinel.no-quorum', 'sentinel.quorum-check-failed'],
    id: 'sentinel.quorum',
    what: 'the quorum is a majority',
    why: 'If the quorum is below a majority, a minority of Sentinels can declare the master down; if it is above, losing a minority can prevent failovers.',
    source: `${sentinelDocs} (Sentinel quorum)`,
    find: (input) => listAgreedMasters(input).flatMap(findBadQuorums),
  },
  {
    when: 'doctor',
    id: 'sentinel.voters-differ',
    what: 'all Sentinels count the same number of voters',
    why: 'A Sentinel that still counts a removed peer may never get enough votes; one that is missing a peer can fail over without a true majority.',
    source: `${sentinelDocs} (adding or removing Sentinels); gitlab.com/gitlab-com/gl-infra/observability/team/-/issues/1385`,
    find: (input) => findDifferences(input, 'voters', 'the number of voters'),
  },
  {
    when: 'doctor',
    id: 'sentinel.settings-differ',
    what: 'all Sentinels have the same settings',
    why: 'SENTINEL SET changes only one Sentinel. If their settings differ, the Sentinels disagree about when to fail over.',
    fix: 'Run the same SENTINEL SET command on every Sentinel.',
    source: `${sentinelDocs} (reconfiguring Sentinel at runtime)`,
    find: (input) => [
      ...findDifferences(input, 'quorum', 'quorum'),
      ...findDifferences(input, 'downAfterMs', 'down-after-milliseconds'),
      ...findDifferences(input, 'failoverTimeoutMs', 'failover-timeout'),
    ],
  },
];

/** Voters that no longer exist are not counted, because the verdict advises a reset for those. */
function listMasters(input: Input): readonly Master[] {
  const views = listViews(input).map((view) => ({
    ...view,
    voters: view.sentinels.length + 1 - countStalePeers(view, input.snapshot),
  }));
  return [...Map.groupBy(views, ({ name }) => name)].map(([name, group]) => ({ name, views: group }));
}

/** Leaves out the masters whose voters are miscounted. A quorum advised from too low a count lets one Sentinel fail over. */
function listAgreedMasters(input: Input): readonly (Master & { readonly voters: number })[] {
  const miscounts = input.report.verdict.reasons.filter(
    hasCode('sentinel.undiscovered-peer', 'sentinel.duplicate-id', 'sentinel.advertised-address'),
  );
  return listMasters(input).flatMap(({ name, views }) => {
    const [voters = 0, ...otherCounts] = new Set(views.map((view) => view.voters));
    // With several clusters, each is named `MASTER`, or `MASTER/SERVER` if their master names collide.
    const isMiscounted = miscounts.some(({ cluster = name }) => cluster === name || cluster.startsWith(`${name}/`));
    return isMiscounted || otherCounts.length > 0 ? [] : { name, views, voters };
  });
}

function findBadQuorums({ name, views, voters }: Master & { readonly voters: number }): readonly Finding[] {
  const majority = majorityOf(voters);
  const nonMajority = views.filter(({ quorum }) => quorum !== majority).toSorted((a, b) => a.quorum - b.quorum);
  return [...Map.groupBy(nonMajority, ({ quorum }) => quorum)].map(([quorum, group]) => {
    const where = group.length === views.length ? 'every Sentinel' : formatList(sentinelsOf(group));
    const text = `the quorum for ${name} is ${quorum} of ${voters} on ${where}: ${describeQuorumRisk(quorum, voters, majority)}`;
    const fix = `Run \`SENTINEL SET ${quoteForRedis(name)} quorum ${majority}\` on every Sentinel.`;
    const severity = quorum > voters ? 'bad' : 'warning';
    return createFinding('sentinel.quorum', severity, null, text, 'SENTINEL MASTERS: quorum', fix);
  });
}

function describeQuorumRisk(quorum: number, voters: number, majority: number): string {
  if (quorum > voters) return 'the quorum can never be reached, so no failover is possible';
  if (quorum < majority) return `a majority is ${majority}`;
  return `losing ${plural(voters - quorum + 1, 'Sentinel')} prevents all failovers`;
}

function findDifferences(
  input: Input,
  field: 'voters' | 'quorum' | 'downAfterMs' | 'failoverTimeoutMs',
  settingName: string,
): readonly Finding[] {
  return listMasters(input).flatMap(({ name, views }) => {
    if (new Set(views.map((view) => view[field])).size < 2) return [];
    const text = `${settingName} for ${name} is ${formatList(views.map((view) => `${view[field]} on ${view.sentinel.name}`))}`;
    const code = field === 'voters' ? 'sentinel.voters-differ' : 'sentinel.settings-differ';
    const fix = `Compare \`SENTINEL SENTINELS ${quoteForRedis(name)}\` on each Sentinel. They find each other through the master, so check that each can log in to it.`;
    const evidence = 'SENTINEL MASTERS on each Sentinel';
    return createFinding(code, 'warning', null, text, evidence, field === 'voters' ? fix : undefined);
  });
}

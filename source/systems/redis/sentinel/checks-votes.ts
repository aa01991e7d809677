/**
 * The doctor's checks of how many Sentinels vote, and of their quorum. A *voter* is a Sentinel that counts towards the
 * majority for one master.
 */

import { formatList, plural } from '../../../base/format.ts';
import { quoteForRedis } from '../../../base/quoting.ts';
import { majorityOf } from '../../../base/tolerance.ts';
import type { Finding } from '../../../model/finding.ts';
import { type CauseSearch, readFactsOf, toCauses } from '../../contract/diagnosis/cause-search.ts';
import { createFinding, type DoctorCheck } from '../../contract/diagnosis/check.ts';
import type { DoctorFacts } from '../../contract/diagnosis/doctor-facts.ts';
import { readSentinelFacts, type SentinelFacts } from './examine.ts';
import { countStalePeers } from './peers.ts';

const docs = 'https://redis.io/docs/latest/operate/oss_and_stack/management/sentinel/';

const quorumFix =
  'Run `SENTINEL SET NAME quorum NUMBER` on every Sentinel, where NUMBER is a majority of the Sentinels.';

export const sentinelQuorumChecks: readonly DoctorCheck[] = [
  {
    id: 'sentinel.few',
    area: 'sentinel',
    what: 'there are at least three Sentinels',
    why: 'A failover requires a majority of the Sentinels, so with fewer than three, losing any one of them prevents all failovers.',
    fix: 'Run three Sentinels, on separate machines if possible.',
    source: `${docs} (fundamental things to know before deploying)`,
    find: (facts) => findTooFewSentinels(withAgreedVoters(facts)),
  },
  {
    id: 'sentinel.even-voters',
    area: 'sentinel',
    what: 'the number of voters is odd',
    why: 'An even number of Sentinels adds no fault tolerance: four survive one failure, as three do, but need more votes for a majority.',
    fix: 'Add a Sentinel.',
    source: `${docs} (Sentinel quorum)`,
    find: (facts) => findEvenVoterCount(withAgreedVoters(facts)),
  },
  {
    id: 'sentinel.quorum',
    area: 'sentinel',
    what: 'the quorum is a majority',
    why: 'If the quorum is below a majority, a minority of Sentinels can declare the master down; if it is above, losing a minority can prevent failovers.',
    fix: quorumFix,
    source: `${docs} (Sentinel quorum)`,
    find: (facts) => findBadQuorums(withAgreedVoters(facts)),
  },
  {
    id: 'sentinel.voters-differ',
    area: 'sentinel',
    what: 'all Sentinels count the same number of voters',
    why: 'A Sentinel that still counts a removed peer may never get enough votes; one that is missing a peer can fail over without a true majority.',
    fix: 'Compare `SENTINEL SENTINELS NAME` on each Sentinel. They find each other through the master, so check that each can log in to it.',
    source: `${docs} (adding or removing Sentinels); gitlab.com/gitlab-com/gl-infra/observability/team/-/issues/1385`,
    find: (facts) => findDifferingSetting(withExistingVoters(facts), 'voters', 'the number of voters'),
  },
  {
    id: 'sentinel.settings-differ',
    area: 'sentinel',
    what: 'all Sentinels have the same settings',
    why: 'SENTINEL SET changes only one Sentinel. If their settings differ, the Sentinels disagree about when to fail over.',
    fix: 'Run the same SENTINEL SET command on every Sentinel.',
    source: `${docs} (reconfiguring Sentinel at runtime)`,
    find: ({ sentinel }) => [
      ...findDifferingSetting(sentinel, 'quorum', 'quorum'),
      ...findDifferingSetting(sentinel, 'downAfterMs', 'down-after-milliseconds'),
      ...findDifferingSetting(sentinel, 'failoverTimeoutMs', 'failover-timeout'),
    ],
  },
];

export const quorumSearch: CauseSearch = {
  what: "whether the Sentinels' quorum can be reached",
  explains: ['sentinel.no-quorum', 'sentinel.quorum-check-failed'],
  async find(context) {
    const sentinel = await readFactsOf(context.running, context, (member) =>
      readSentinelFacts(member, context.unchecked),
    );
    return toCauses(findBadQuorums(withAgreedVoters({ sentinel, stackState: context })));
  },
};

const miscountCodes: readonly string[] = [
  'sentinel.undiscovered-peer',
  'sentinel.duplicate-id',
  'sentinel.advertised-address',
];

/** Drops the masters whose voters are miscounted. A quorum advised from too low a count lets one Sentinel fail over. */
function withAgreedVoters(facts: Pick<DoctorFacts, 'sentinel' | 'stackState'>): readonly SentinelFacts[] {
  const miscounts = facts.stackState?.report.verdict.reasons.filter(({ code }) => miscountCodes.includes(code)) ?? [];
  // With several clusters, each is named `MASTER`, or `MASTER/SERVER` if their master names collide.
  const isMiscounted = (master: string): boolean =>
    miscounts.some(({ cluster = master }) => cluster === master || cluster.startsWith(`${master}/`));

  const sentinels = withExistingVoters(facts);
  const agreed = groupByMaster(sentinels)
    .filter(([name, views]) => !isMiscounted(name) && views.every(({ voters }) => voters === maxVoters(views)))
    .map(([name]) => name);
  return sentinels.map((sentinel) => ({
    ...sentinel,
    monitors: sentinel.monitors.filter(({ name }) => agreed.includes(name)),
  }));
}

/** Subtracts voters that no longer exist. The verdict advises a reset for those, after which they no longer count. */
function withExistingVoters({
  sentinel,
  stackState,
}: Pick<DoctorFacts, 'sentinel' | 'stackState'>): readonly SentinelFacts[] {
  if (stackState === null) return sentinel;
  const { snapshot } = stackState;
  return sentinel.map((facts) => {
    const masters = snapshot.sentinel?.find(({ name }) => name === facts.member)?.reading.value?.masters;
    const monitors = facts.monitors.map((monitor) => {
      const master = masters?.find(({ name }) => name === monitor.name);
      return { ...monitor, voters: monitor.voters - countStalePeers(master, snapshot) };
    });
    return { ...facts, monitors };
  });
}

/** What the Sentinel `member` knows about one master. `voters` counts the Sentinels that it knows, including itself. */
type MonitorView = SentinelFacts['monitors'][number] & { readonly member: string };

function groupByMaster(sentinel: readonly SentinelFacts[]): readonly (readonly [string, readonly MonitorView[]])[] {
  const views = sentinel.flatMap(({ member, monitors }) => monitors.map((monitored) => ({ ...monitored, member })));
  return Object.entries(Object.groupBy(views, ({ name }) => name)).map(([name, group = []]) => [name, group] as const);
}

const maxVoters = (views: readonly MonitorView[]): number => Math.max(...views.map(({ voters }) => voters));

function findTooFewSentinels(sentinel: readonly SentinelFacts[]): readonly Finding[] {
  return groupByMaster(sentinel).flatMap(([name, views]) => {
    const voters = maxVoters(views);
    if (voters >= 3) return [];
    const text = voters === 1 ? `only one Sentinel monitors ${name}` : `only ${voters} Sentinels monitor ${name}`;
    return [createFinding('sentinel.few', 'warning', null, text, 'SENTINEL MASTERS: num-other-sentinels')];
  });
}

function findEvenVoterCount(sentinel: readonly SentinelFacts[]): readonly Finding[] {
  return groupByMaster(sentinel).flatMap(([name, views]) => {
    const voters = maxVoters(views);
    // Two Sentinels are already reported as too few.
    if (voters % 2 === 1 || voters < 4) return [];
    const text = `${name} has ${voters} Sentinels and can lose ${voters / 2 - 1}, no more than with ${voters - 1} Sentinels`;
    return [createFinding('sentinel.even-voters', 'warning', null, text, 'SENTINEL MASTERS: num-other-sentinels')];
  });
}

function findBadQuorums(sentinel: readonly SentinelFacts[]): readonly Finding[] {
  return groupByMaster(sentinel).flatMap(([name, views]) => {
    const voters = maxVoters(views);
    const majority = majorityOf(voters);
    const nonMajority = views.filter(({ quorum }) => quorum !== majority);
    const groups = [...Map.groupBy(nonMajority, ({ quorum }) => quorum)].toSorted(([a], [b]) => a - b);

    return groups.map(([quorum, group]): Finding => {
      const where = group.length === views.length ? 'every Sentinel' : formatList(group.map(({ member }) => member));
      const text = `the quorum for ${name} is ${quorum} of ${voters} on ${where}: ${describeQuorumRisk(quorum, voters, majority)}`;
      const fix = `Run \`SENTINEL SET ${quoteForRedis(name)} quorum ${majority}\` on every Sentinel.`;
      const severity = quorum > voters ? 'bad' : 'warning';
      return createFinding('sentinel.quorum', severity, null, text, 'SENTINEL MASTERS: quorum', fix);
    });
  });
}

function describeQuorumRisk(quorum: number, voters: number, majority: number): string {
  if (quorum > voters) return 'the quorum can never be reached, so no failover is possible';
  if (quorum < majority) return `a majority is ${majority}`;
  return `losing ${plural(voters - quorum + 1, 'Sentinel')} prevents all failovers`;
}

function findDifferingSetting(
  sentinel: readonly SentinelFacts[],
  field: 'voters' | 'quorum' | 'downAfterMs' | 'failoverTimeoutMs',
  settingName: string,
): readonly Finding[] {
  return groupByMaster(sentinel).flatMap(([name, views]) => {
    if (new Set(views.map((view) => view[field])).size < 2) return [];
    const descriptions = views.map((view) => `${view[field]} on ${view.member}`);
    const text = `${settingName} for ${name} is ${formatList(descriptions)}`;
    const code = field === 'voters' ? 'sentinel.voters-differ' : 'sentinel.settings-differ';
    return [createFinding(code, 'warning', null, text, 'SENTINEL MASTERS on each Sentinel')];
  });
}

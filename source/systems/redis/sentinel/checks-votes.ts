import { list } from '../../../base/format.ts';
import { majorityOf } from '../../../base/tolerance.ts';
import type { Check, CheckProblem } from '../../kit/check.ts';
import type { SentinelFacts } from './examined.ts';

const docs = 'https://redis.io/docs/latest/operate/oss_and_stack/management/sentinel/';

/** Doctor checks for the Sentinels' quorum and voting configuration. */
export const sentinelVoteChecks: readonly Check[] = [
  {
    id: 'sentinel.few',
    area: 'sentinel',
    what: 'there are at least three Sentinels',
    why: 'A failover needs the votes of a majority: of two Sentinels none may be lost, and one alone sees no more than itself.',
    mend: 'Run three Sentinels, each on a machine of its own where there are several.',
    source: `${docs} (fundamental things to know before deploying)`,
    find: ({ sentinel }) => findTooFewSentinels(sentinel),
  },
  {
    id: 'sentinel.even-voters',
    area: 'sentinel',
    what: 'the number of voters is odd',
    why: 'One Sentinel more than an odd number survives no more losses, but needs one more to agree.',
    mend: 'Add a Sentinel or take one away; then SENTINEL RESET NAME on all, so that they forget the one that is gone.',
    source: `${docs} (Sentinel quorum)`,
    find: ({ sentinel }) => findEvenVoterCount(sentinel),
  },
  {
    id: 'sentinel.quorum',
    area: 'sentinel',
    what: 'the quorum is a majority',
    why: 'Below it few Sentinels start failovers that the others must stop; above it losing a few stops every failover.',
    mend: 'SENTINEL SET NAME quorum NUMBER on every Sentinel, with a number that is more than half of them.',
    source: `${docs} (Sentinel quorum)`,
    find: ({ sentinel }) => findBadQuorums(sentinel),
  },
  {
    id: 'sentinel.voters-differ',
    area: 'sentinel',
    what: 'the Sentinels know the same voters',
    why: 'Who still counts a Sentinel that is long gone needs more votes than there are; who misses one elects beside it.',
    mend: 'SENTINEL RESET NAME on every Sentinel, one after the other, 30 s apart, while the master is up.',
    source: `${docs} (adding or removing Sentinels); gitlab.com/gitlab-com/gl-infra/observability/team/-/issues/1385`,
    find: ({ sentinel }) => findDifferingSetting(sentinel, 'voters', 'voters'),
  },
  {
    id: 'sentinel.settings-differ',
    area: 'sentinel',
    what: 'the Sentinels are set alike',
    why: 'SENTINEL SET changes one of them: the others then decide by other rules.',
    mend: 'Give every Sentinel the same SENTINEL SET.',
    source: `${docs} (reconfiguring Sentinel at runtime)`,
    find: ({ sentinel }) => [
      ...findDifferingSetting(sentinel, 'quorum', 'quorum'),
      ...findDifferingSetting(sentinel, 'downAfterMs', 'down-after-milliseconds'),
      ...findDifferingSetting(sentinel, 'failoverTimeoutMs', 'failover-timeout'),
    ],
  },
];

type Monitored = SentinelFacts['monitors'][number];
type MonitorView = Monitored & { readonly member: string };

/** Groups the Sentinels' views by the name of the monitored master. */
function byMaster(sentinel: readonly SentinelFacts[]): readonly (readonly [string, readonly MonitorView[]])[] {
  const views = sentinel.flatMap(({ member, monitors }) => monitors.map((monitored) => ({ ...monitored, member })));
  return Object.entries(Object.groupBy(views, ({ name }) => name)).map(([name, of]) => [name, of ?? []] as const);
}

const maxVoters = (views: readonly MonitorView[]): number => Math.max(...views.map(({ voters }) => voters));

function findTooFewSentinels(sentinel: readonly SentinelFacts[]): readonly CheckProblem[] {
  return byMaster(sentinel).flatMap(([name, views]) => {
    const voters = maxVoters(views);
    if (voters >= 3) return [];
    const text = voters === 1 ? `one Sentinel alone watches ${name}` : `only ${voters} Sentinels watch ${name}`;
    return [{ level: 'warning' as const, subject: null, text, how: 'SENTINEL MASTERS: num-other-sentinels' }];
  });
}

function findEvenVoterCount(sentinel: readonly SentinelFacts[]): readonly CheckProblem[] {
  return byMaster(sentinel).flatMap(([name, views]) => {
    const voters = maxVoters(views);
    // Two Sentinels are already reported as too few.
    if (voters % 2 === 1 || voters < 4) return [];
    const text = `${voters} Sentinels vote on ${name}: ${voters / 2 - 1} may be lost, as with ${voters - 1}`;
    return [{ level: 'warning' as const, subject: null, text, how: 'SENTINEL MASTERS: num-other-sentinels' }];
  });
}

function findBadQuorums(sentinel: readonly SentinelFacts[]): readonly CheckProblem[] {
  return byMaster(sentinel).flatMap(([name, views]) => {
    const voters = maxVoters(views);
    const majority = majorityOf(voters);
    const nonMajority = views.filter(({ quorum }) => quorum !== majority);
    return Object.entries(Object.groupBy(nonMajority, ({ quorum }) => quorum)).map(
      ([text, group = []]): CheckProblem => {
        const quorum = Number(text);
        const sentinelNames =
          group.length === views.length ? 'every Sentinel' : list(group.map(({ member }) => member));
        return {
          level: quorum > voters ? 'bad' : 'warning',
          subject: null,
          text: `quorum ${quorum} for ${name} on ${sentinelNames}, of ${voters} voters: ${describeQuorumRisk(quorum, voters, majority)}`,
          how: 'SENTINEL MASTERS: quorum',
        };
      },
    );
  });
}

function describeQuorumRisk(quorum: number, voters: number, majority: number): string {
  if (quorum > voters) return 'the master is never found down, and never replaced';
  if (quorum < majority) return `a majority is ${majority}`;
  return quorum === voters ? 'losing one stops every failover' : `losing ${voters - quorum + 1} stops every failover`;
}

function findDifferingSetting(
  sentinel: readonly SentinelFacts[],
  field: 'voters' | 'quorum' | 'downAfterMs' | 'failoverTimeoutMs',
  settingName: string,
): readonly CheckProblem[] {
  return byMaster(sentinel).flatMap(([name, views]) => {
    if (new Set(views.map((view) => view[field])).size < 2) return [];
    const each = views.map((view) => `${view[field]} on ${view.member}`);
    const text = `${settingName} for ${name} is ${list(each)}`;
    return [{ level: 'warning' as const, subject: null, text, how: 'SENTINEL MASTERS, at each of them' }];
  });
}

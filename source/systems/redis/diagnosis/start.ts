/** The rules about nodes for which the usual fix, starting them or waiting, would lose writes or never end. */
import { formatList } from '../../../base/format.ts';
import { findUpCommand } from '../../../model/presence.ts';
import type { MemberFact } from '../../contract/diagnosis/facts.ts';
import { type Cause, namesOf, type Rule, type RuleInput } from '../../contract/diagnosis/rule.ts';
import {
  describeDoubt,
  describeHoldings,
  listCandidates,
  readScriptedNode,
  repairAdvice,
  runsStartScript,
  type ScriptedNode,
} from '../included/label.ts';
import { withRedisSession } from '../inspection/client-probe.ts';
import { findConflictTime } from '../start-order/conflicts.ts';

export const startRules: readonly Rule<'redis'>[] = [
  { when: 'trouble', explains: ['redis.member-down'], find: findSavedConflicts },
  {
    when: 'trouble',
    explains: [
      'redis.no-leader',
      'redis.leader-down',
      'redis.leader-disagreement',
      'redis.link-down',
      'redis.wrong-master',
    ],
    find: findWaitingScripts,
  },
];

/** Whether paws-top stopped the node during a start, because it has writes that its master lacks. */
const wasStoppedForWrites: MemberFact<boolean> = {
  name: 'redis.conflict',
  describe: (member) => `whether a start has stopped ${member} for its writes`,
  async read({ details }) {
    const recordedAt = details && findConflictTime(details.container);
    // Ignore a record from before the node's last start: the node may have copied its master's data since.
    return recordedAt !== null && recordedAt >= (details?.lastStartAt ?? 0);
  },
};

function findSavedConflicts({ members, read }: RuleInput<'redis'>): readonly Cause[] {
  return namesOf(members.filter((node) => read(wasStoppedForWrites, node))).map((member) => ({
    code: 'redis.member-down',
    member,
    text: `${member} was stopped for its writes`,
    evidence: [`an earlier start stopped ${member}, which had returned as a master and accepted writes`],
    fix: `Do not start ${member} with Docker, which would erase those writes. Back up the volumes, and say whose data to keep: run \`paws-top up\` with --leader NAME.`,
  }));
}

const scriptState: MemberFact<ScriptedNode> = {
  name: 'redis.start-script',
  describe: (member) => `whether the start script of ${member} waits for a choice`,
  read: ({ access }) => withRedisSession(access, (session) => readScriptedNode(access.member.name, session)),
};

/** Finds nodes of the included stack whose start scripts wait for the user. */
function findWaitingScripts(input: RuleInput<'redis'>): readonly Cause[] {
  const scripted = input.members.filter(
    ({ details, isResponding }) => isResponding && details && runsStartScript(details),
  );
  const nodes = input.readEach(scriptState, scripted).map(({ value }) => value);
  const waiting = namesOf(nodes.filter(({ phase }) => phase === 'undecided' || phase === 'stalled'));
  // The advice names the nodes to choose from, so it needs all of them.
  if (waiting.length === 0 || nodes.length < scripted.length) return [];

  const holdings = nodes.map(describeHoldings).map(({ name, holds }) => `${name} ${holds}`);
  return [
    {
      code: 'redis.choice-needed',
      ...(nodes.some(({ isMaster }) => isMaster) && { members: waiting }),
      text: `${formatList(waiting)} ${waiting.length > 1 ? 'wait' : 'waits'}, because ${describeDoubt(nodes)}`,
      evidence: [holdings.join('; ')],
      fix: advise(nodes, input),
    },
  ];
}

function advise(nodes: readonly ScriptedNode[], { snapshot, platform }: RuleInput<'redis'>): string {
  const names = listCandidates(nodes).map(({ name }) => name);
  if (names.length === 0) return `${repairAdvice}.`;

  // paws-top orders a start only where it can read the members' files.
  const up = platform.openFiles === undefined ? null : findUpCommand(snapshot);
  const choice =
    up === null
      ? 'back up the volumes, and run /etc/paws/redis/choose in the container of the node whose data to keep'
      : `run \`${up} --leader NAME\` with the node whose data to keep (${names.join(' or ')}); the data of the others is first saved as a snapshot`;
  if (nodes.some(({ phase }) => phase === 'undecided')) return `To choose the master, ${choice}.`;
  return `Start the other Redis nodes${up === null ? '' : ` with \`${up}\``}. If their data is gone for good, ${choice}.`;
}

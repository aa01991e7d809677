/** Finds nodes of the included stack whose start scripts wait for the user, and replaces the usual fixes with their question. */
import { formatList } from '../../../base/format.ts';
import { findUpCommand } from '../../../model/presence.ts';
import { type CauseContext, type CauseSearch, readFactsOf } from '../../contract/diagnosis/cause-search.ts';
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

export const waitingScriptSearch: CauseSearch = {
  what: 'whether a start script waits for a choice',
  explains: [
    'redis.no-leader',
    'redis.leader-down',
    'redis.leader-disagreement',
    'redis.link-down',
    'redis.wrong-master',
  ],
  async find(context) {
    const scripted = context.running.filter(({ details }) => details !== null && runsStartScript(details));
    const nodes = await readFactsOf(scripted, context, ({ access }) =>
      withRedisSession(access, (session) => readScriptedNode(access.member.name, session)),
    );
    const waiting = nodes.filter(({ phase }) => phase === 'undecided' || phase === 'stalled').map(({ name }) => name);
    if (waiting.length === 0) return [];

    const hasMaster = nodes.some(({ isMaster }) => isMaster);
    return [
      {
        code: 'redis.choice-needed',
        ...(hasMaster && { members: waiting }),
        text: `${formatList(waiting)} ${waiting.length > 1 ? 'wait' : 'waits'}, because ${describeDoubt(nodes)}`,
        evidence: [
          nodes
            .map(describeHoldings)
            .map(({ name, holds }) => `${name} ${holds}`)
            .join('; '),
        ],
        fix: advise(nodes, context),
      },
    ];
  },
};

function advise(nodes: readonly ScriptedNode[], { snapshot, platform }: CauseContext): string {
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

/**
 * Starts the included stack's Redis nodes. Their start scripts compare the data and choose the master themselves
 * (compose/redis/decide), so this reads no file. It only passes on their question, and the user's answer.
 */
import { fallbackOnStackError, StackError } from '../../../base/errors.ts';
import { formatList } from '../../../base/format.ts';
import { shell } from '../../../base/quoting.ts';
import { isAnswer } from '../../../base/reading.ts';
import type { MemberAccess } from '../../../model/access.ts';
import type { Snapshot } from '../../../model/snapshot.ts';
import {
  anyOrder,
  askForLeader,
  describeEmptyMember,
  listStartedContainers,
  type OrderStart,
  refuseStart,
  type StartContext,
  type StartOrder,
  type StartTask,
  type StoredMember,
} from '../../contract/actions/start-order.ts';
import { createStartTask } from '../../contract/actions/start-task.ts';
import { withRedisSession } from '../inspection/client-probe.ts';
import {
  describeDoubt,
  describeHoldings,
  listCandidates,
  readScriptedNode,
  repairAdvice,
  type ScriptedNode,
  sendChoice,
} from './label.ts';

/** A script needs a moment to notice that its question has been settled. */
const steadyPolls = 4;

const isActive = ({ state, isStarted }: StoredMember): boolean => isStarted || state === 'running';
const isUndecided = ({ phase }: ScriptedNode): boolean => phase === 'undecided';
const hasRole = ({ phase }: ScriptedNode): boolean => phase === 'ready' || phase === 'chosen';
const formatNames = (nodes: readonly { readonly name: string }[]): string => formatList(nodes.map(({ name }) => name));

/** Returns null if the node does not answer. */
async function askNode(name: string, access: MemberAccess | null | undefined): Promise<ScriptedNode | null> {
  if (!access) return null;
  return withRedisSession(access, (session) => readScriptedNode(name, session)).catch(fallbackOnStackError(null));
}

export const orderIncludedStart: OrderStart = async (members, leader) => {
  const nodes = members.filter(({ system }) => system === 'redis');
  const sentinels = members.filter(({ system }) => system === 'sentinel');
  const chosen = nodes.find(({ name }) => name === leader);
  if (chosen === undefined && !nodes.some(({ isStarted, isAwaited }) => isStarted || isAwaited)) return anyOrder;

  const running = nodes.filter(({ state }) => state === 'running');
  const replies = await Promise.all(running.map(async (node) => askNode(node.name, await node.findAccess())));
  const answers = replies.filter((answer) => answer !== null);
  if (chosen !== undefined) return orderChoice(chosen, nodes, sentinels, answers);
  if (nodes.some(({ isStarted }) => isStarted)) return orderByScripts(nodes, sentinels);
  // A start takes one answer, so a choice for another system must not be refused for this question.
  if (leader !== null || !answers.some(isUndecided)) return anyOrder;

  // A user who overrides the refusal gets the likeliest node, because the scripts would go on waiting.
  const likeliest = nodes.find(({ name }) => name === listCandidates(answers)[0]?.name);
  const { dangers, candidates } = ask(answers);
  return { ...(likeliest ? orderChoice(likeliest, nodes, sentinels, answers) : anyOrder), dangers, candidates };
};

function ask(nodes: readonly ScriptedNode[]): StartOrder {
  const candidates = listCandidates(nodes).map(({ name }) => name);
  if (candidates.length === 0)
    return refuseStart(`${formatNames(nodes)} cannot load the damaged files. ${repairAdvice}`);
  return { ...askForLeader(describeDoubt(nodes), nodes.map(describeHoldings)), candidates };
}

function orderByScripts(nodes: readonly StoredMember[], sentinels: readonly StoredMember[]): StartOrder {
  const active = nodes.filter(isActive);
  const starting = nodes.filter(({ state, isStarted }) => state === 'stopped' && isStarted);
  const empty = starting.filter(({ missingVolume }) => missingVolume !== null);
  const notes = empty.map((node) => `${describeEmptyMember(node)}. It copies the node with the newest data.`);
  const effects = empty.length < nodes.length ? notes : [];
  const containers = listStartedContainers([...nodes, ...sentinels]);
  const task = awaitRoles(active);
  if (starting.length === 0 || nodes.every(({ state }) => state !== 'suspended'))
    return { ...anyOrder, stages: [{ containers, task }], effects };

  // The Sentinels would promote an outdated replica as soon as it is resumed, unless its master answers by then.
  const first = listStartedContainers(starting);
  const stages = [
    { containers: first, task: createTask('the stopped Redis nodes answer', starting, async () => null) },
    { containers: containers.filter((container) => !first.includes(container)), task },
  ];
  return { ...anyOrder, stages, effects };
}

function orderChoice(
  chosen: StoredMember,
  nodes: readonly StoredMember[],
  sentinels: readonly StoredMember[],
  answers: readonly ScriptedNode[],
): StartOrder {
  const others = nodes.filter((node) => node !== chosen);
  const own = answers.find(({ name }) => name === chosen.name);
  if (!isActive(chosen))
    return refuseStart(
      `cannot make ${chosen.name} the master, because it is not started; choose a profile that has it`,
    );
  if (own?.isDamaged) return ask(answers);
  const isReplicating = ({ isMaster, isLinked }: ScriptedNode): boolean => isMaster || isLinked;
  const isSettled = answers.length === nodes.length && answers.every(isReplicating);
  if (isSettled && answers.filter(({ isMaster }) => isMaster).length === 1) return anyOrder;

  // Beside other nodes, a starting one may copy their data before it learns of the choice.
  const rivals = others.filter(({ state }) => state === 'running');
  if (chosen.state !== 'running' && rivals.length > 0) {
    const stop = shell`docker stop ${rivals.map(({ container }) => container)}`;
    return refuseStart(
      `${chosen.name} may copy ${formatNames(rivals)} before it can lead; run ${stop}, and then try again`,
    );
  }
  return {
    ...anyOrder,
    stages: [
      { containers: listStartedContainers([chosen, ...sentinels]), task: appoint(chosen, [chosen]) },
      { containers: listStartedContainers(others), task: appoint(chosen, nodes.filter(isActive)) },
    ],
    effects: [`Makes ${chosen.name} the Redis master. The other nodes replace their data with a copy of it.`],
    overwritten: others.filter(({ missingVolume }) => missingVolume === null).map(({ container }) => container),
  };
}

/** Ends when the scripts have done what they can, and fails if they need the user's choice. */
function awaitRoles(nodes: readonly StoredMember[]): StartTask {
  let polls = 0;
  return createTask('the Redis nodes have their roles', nodes, async (answers) => {
    const waiting = answers.filter((node) => !hasRole(node));
    if (waiting.length === 0) return null;
    polls = waiting.every((node) => isUndecided(node) || node.phase === 'stalled') ? polls + 1 : 0;
    if (polls < steadyPolls) return `the start script of ${formatNames(waiting)} has not finished`;
    if (waiting.some(isUndecided)) throw createRefusal(answers);
    return null;
  });
}

/** Repeats the choice until the given nodes have followed it, because the script may overwrite its label. */
function appoint(chosen: StoredMember, nodes: readonly StoredMember[]): StartTask {
  return createTask(`${chosen.name} is the Redis master`, nodes, async (answers, access) => {
    const own = answers.find(({ name }) => name === chosen.name);
    const login = access.find(({ member }) => member.container === chosen.container);
    if (own === undefined || login === undefined) return `there is no answer from ${chosen.name}`;
    if (own.isDamaged) throw createRefusal(answers);

    const behind = answers.filter((node) => node !== own && !(hasRole(node) && node.isLinked));
    // The script forgets the choice once all nodes follow it. Nodes that have yet to start must still find it.
    const isKnown = own.phase === 'chosen' || (behind.length === 0 && answers.length > 1);
    if (own.isMaster && isKnown) return behind.length === 0 ? null : `${formatNames(behind)} cannot copy it yet`;
    if (own.phase !== 'chosen') await withRedisSession(login, sendChoice).catch(fallbackOnStackError(null));
    return `${chosen.name} has not been promoted`;
  });
}

const createRefusal = (answers: readonly ScriptedNode[]): StackError =>
  new StackError('precondition.action-refused', ask(answers).dangers[0]?.text ?? '');

/** Returns the remaining obstacle, or null when the task is done. */
type Step = (answers: readonly ScriptedNode[], access: readonly MemberAccess[]) => Promise<string | null>;

/** Lists the containers that have exited, or that reject paws-top's queries. The start's final wait reports those. */
function listFailedContainers(snapshot: Snapshot | undefined): readonly string[] {
  const ended = (snapshot?.containers ?? []).filter(({ state }) => state === 'exited' || state === 'restarting');
  const refusing = (snapshot?.redis ?? []).filter(({ reading }) => isAnswer(reading) && reading.status !== 'ok');
  return [...ended.map(({ name }) => name), ...refusing.map(({ container }) => container)];
}

/** Repeats `step` whenever the nodes have loaded their data. */
function createTask(what: string, nodes: readonly StoredMember[], step: Step): StartTask {
  async function findObstacle({ dependencies }: StartContext): Promise<string | null> {
    const access = await dependencies.access();
    const failed = listFailedContainers(dependencies.stackState()?.snapshot);
    const expected = nodes.filter(({ container }) => !failed.includes(container));
    const replies = await Promise.all(
      expected.map(({ name, container }) =>
        askNode(
          name,
          access.find(({ member }) => member.container === container),
        ),
      ),
    );
    const answers = replies.filter((answer) => answer !== null).filter(({ phase }) => phase !== 'loading');
    const silent = expected.filter(({ name }) => !answers.some((answer) => answer.name === name));
    return silent.length > 0 ? `there is no answer from ${formatNames(silent)}` : step(answers, access);
  }

  return createStartTask({ what, findObstacle, fix: `look for the lines with "start:" in the nodes' logs` });
}

/**
 * Gives the nodes their roles between the stages of a start, so that none overwrites the newest data. The *source* is
 * the node with that data. The *leader* is the node that the others must copy: the source, unless the Sentinels promote
 * a running replica first.
 *
 * A full start runs three tasks: `lead` makes the source the master, `join` makes the other nodes copy it, and `align`
 * hands the role on to the node that clients are sent to. If the master runs already, only `demote` is needed.
 */

import { setTimeout as sleep } from 'node:timers/promises';
import { StackError } from '../../../base/errors.ts';
import { arrayOrEmpty } from '../../../base/fields.ts';
import { formatList, sanitizeLine } from '../../../base/format.ts';
import { findMemberByAddress } from '../../../base/members.ts';
import { shell } from '../../../base/quoting.ts';
import { isAnswer, type Reading } from '../../../base/reading.ts';
import { createObstacleReporter } from '../../../base/wait.ts';
import type { Snapshot } from '../../../model/snapshot.ts';
import { type StartContext, type StartTask, startTaskTimeoutMs } from '../../contract/actions/start-order.ts';
import { openRedisNodes, type RedisAddress, type RedisNodeHandle, rewriteConfig } from '../actions/nodes.ts';
import { parseInfoReply, type RedisCommand } from '../probes/client.ts';
import { type CallsByCommand, readOwnSuccesses } from '../probes/own-commands.ts';
import type { SentinelMaster } from '../sentinel/types.ts';
import { clearConflict } from './conflicts.ts';
import type { StoredState } from './foreign-writes.ts';
import { handOver } from './hand-over.ts';
import { releaseReturnedMaster } from './returned-master.ts';

type Node = NonNullable<Snapshot['redis']>[number];
type Polled = { readonly name: string; readonly container: string; readonly reading: Reading<unknown> };

/** A replication group. Its members are named by their containers. */
export type StartedGroup = {
  readonly project: string | null;
  readonly nodes: readonly string[];
  readonly sentinels: readonly string[];
  /** By container: what the files held of each node that was stopped when the plan was made. */
  readonly stored: ReadonlyMap<string, StoredState>;
  /** The node with the newest data. */
  readonly source: { readonly name: string; readonly container: string };
  /** The running replicas. The Sentinels may be promoting one of them already. */
  readonly successors: readonly string[];
  /** The master that a group without Sentinels is declared to have. */
  readonly declaredMaster: string | null;
  /** The source starts as the master, and no other node would, so no command is expected to be needed. */
  readonly isRoutine: boolean;
  /** The user has accepted that the other nodes lose what the source lacks. */
  readonly isChosen: boolean;
  /** The group is the included stack's, whose start scripts find the master by themselves. */
  readonly findsOwnRoles: boolean;
  /** Matters only with `findsOwnRoles`: most Sentinels will run and know a master, so they can confirm or replace it. */
  readonly canSentinelsDecide: boolean;
};

/** What a Sentinel says about the group. `named` is the node that it takes for the master, if that is a known one. */
type Opinion = { readonly master: SentinelMaster; readonly named: Node | null };

const intervalMs = 200;

/** Returns the node's INFO; null unless its last poll succeeded. */
const statusOf = (node: Node | null | undefined) => (node?.reading.status === 'ok' ? node.reading.value : null);

const isMasterNode = (node: Node): boolean => statusOf(node)?.role === 'master';

/** Whether the node runs, but its role is unknown for now. */
const hasMissedPoll = ({ reading }: Node): boolean => reading.status === 'stale' || reading.status === 'failed';

/** A rejected login counts as an answer too, so a member that has answered may still have no status. */
const hasAnswered = (member: Polled | undefined): boolean => member !== undefined && isAnswer(member.reading);

/** Splits `IP:PORT` at the colon before the port, and removes the brackets around an IPv6 address. */
function toAddress({ address }: SentinelMaster): RedisAddress {
  const [ip = '', port = ''] = address.split(/:(?=\d+$)/);
  return { ip: ip.replace(/^\[|\]$/g, ''), port };
}

/** One poll of a group. */
class GroupView {
  readonly nodes: readonly Node[];
  /** Sorted by config epoch, with the highest first. */
  readonly opinions: readonly Opinion[];
  readonly #snapshot: Snapshot;

  constructor(snapshot: Snapshot, group: StartedGroup) {
    this.#snapshot = snapshot;
    this.nodes = (snapshot.redis ?? []).filter(({ container }) => group.nodes.includes(container));
    this.opinions = (snapshot.sentinel ?? [])
      .filter(({ container, reading }) => group.sentinels.includes(container) && reading.status === 'ok')
      .flatMap(({ reading }) => reading.value?.masters ?? [])
      .map((master) => ({ master, named: findMemberByAddress(this.nodes, master.address) }))
      .filter((opinion) => opinion.named !== null || this.nodes.some((node) => this.listsAsReplica(opinion, node)))
      .sort((a, b) => b.master.configEpoch - a.master.configEpoch);
  }

  find = (container: string): Node | undefined => this.nodes.find((node) => node.container === container);

  listsAsReplica = ({ master }: Opinion, node: Node): boolean =>
    master.replicas.some(({ address }) => findMemberByAddress(this.nodes, address) === node);

  /** Whether a Sentinel takes the node for a replica of another master, and would make it one again. */
  needsFailover = (node: Node): boolean =>
    this.opinions.some((opinion) => opinion.named !== node && this.listsAsReplica(opinion, node));

  follows = (node: Node, master: Node): boolean =>
    findMemberByAddress(this.nodes, statusOf(node)?.masterAddress ?? null) === master;

  hasExited = (container: string): boolean =>
    this.#snapshot.containers.some(({ name, state }) => name === container && state === 'exited');

  listRunning = (containers: readonly string[]): readonly string[] =>
    containers.filter((container) =>
      this.#snapshot.containers.some(({ name, state }) => name === container && state === 'running'),
    );

  /** Lists the containers that have not answered yet. An exited one is left out: the start's final wait reports it. */
  listSilent(containers: readonly string[]): readonly string[] {
    const members: readonly Polled[] = [...this.nodes, ...(this.#snapshot.sentinel ?? [])];
    const isSilent = (name: string): boolean => !hasAnswered(members.find(({ container }) => container === name));
    return containers.filter((name) => isSilent(name) && !this.hasExited(name));
  }

  /** Describes the first of these nodes that answers with an error, and whose role is therefore unknown; null if none does. */
  describeUnreadable(containers: readonly string[]): string | null {
    const nodes = this.nodes.filter(({ container }) => containers.includes(container) && !this.hasExited(container));
    const unreadable = nodes.find((node) => hasAnswered(node) && statusOf(node) === null);
    return unreadable === undefined ? null : `cannot query ${unreadable.name}: ${unreadable.reading.problem?.message}`;
  }

  /** Whether a node that has not exited is silent, answers with an error, or is loading its data. */
  isRoleAwaited(container: string): boolean {
    const status = statusOf(this.find(container));
    return status === null ? !this.hasExited(container) : status.loading === true;
  }

  /** Says why the roles of these nodes are awaited; null for an empty list. */
  describeAwaited(containers: readonly string[]): string | null {
    if (containers.length === 0) return null;
    return this.describeUnreadable(containers) ?? `there is no answer from ${formatList(containers)}`;
  }

  /** Unless a Sentinel has named a master, lists the running ones that have not answered, and may still name one. */
  listAwaitedSentinels = (sentinels: readonly string[]): readonly string[] =>
    this.opinions.length > 0 ? [] : this.listSilent(this.listRunning(sentinels));
}

/** One attempt at a task, repeated after each poll. Returns the remaining obstacle, or null when the task is done. */
type Step = (view: GroupView, context: StartContext) => Promise<string | null>;

/** The tasks of one start. They share the leader, which a failover may change. */
export class RoleKeeper {
  readonly #group: StartedGroup;
  #leader: string;
  /** By container: our commands before the node's start. The server's counts omit them, so ours must omit them too. */
  readonly #ownCommands = new Map<string, CallsByCommand>();

  constructor(group: StartedGroup) {
    this.#group = group;
    this.#leader = group.source.container;
    this.#noteOwnCommands();
  }

  #noteOwnCommands(): void {
    for (const container of this.#group.nodes) this.#ownCommands.set(container, readOwnSuccesses(container));
  }

  /** Makes the source the master, once none of these Sentinels would turn it into a replica again. */
  lead(sentinels: readonly string[]): StartTask {
    const { source, isRoutine } = this.#group;
    return this.#createTask(`${source.name} is the master`, async (view, context) => {
      // The other nodes start right after this task, so the last counts from here are those before their start.
      this.#noteOwnCommands();
      if (view.hasExited(source.container)) throw createStartError(`${source.name} has exited`, source.name);
      if (view.listSilent([source.container]).length > 0) return `there is no answer from ${source.name}`;

      const node = view.find(source.container);
      const status = statusOf(node);
      if (node === undefined || status === null) {
        // A routine start needs no command, so it can go on without access to the source.
        if (isRoutine) return null;
        throw createStartError(`cannot query ${source.name}: ${node?.reading.problem?.message}`, source.name);
      }
      if (status.loading) return `${source.name} is loading its data`;
      if (this.#acceptSuccessor(view)) return null;
      return this.#establishMaster(context, view, node, view.listSilent(sentinels));
    });
  }

  /** Promotes the node if it may be. Returns what it still waits for, or null when the node is the undisputed master. */
  async #establishMaster(
    context: StartContext,
    view: GroupView,
    node: Node,
    silentSentinels: readonly string[],
  ): Promise<string | null> {
    const isMaster = isMasterNode(node);
    if (!isMaster && this.#mayPromote(view, node, silentSentinels)) {
      await this.#connectAndSetRole(context, node, ['replicaof', 'no', 'one']);
      context.log(`promoted ${node.name}`);
    }
    const { isChosen, findsOwnRoles } = this.#group;
    if (isMaster && isChosen && findsOwnRoles) {
      const isAnnounced = await announceChoice(context, node);
      if (!isAnnounced) return `the start script of ${node.name} has not finished`;
    }
    if (silentSentinels.length > 0) return `there is no answer from ${formatList(silentSentinels)}`;
    if (isMaster) return this.#findObjection(view, node);
    return view.needsFailover(node) ? describeDispute(view, node) : `${node.name} has not been promoted`;
  }

  /** If the Sentinels have failed over to a replica that was running, makes that node the leader and returns true. */
  #acceptSuccessor({ opinions }: GroupView): boolean {
    const named = opinions[0]?.named;
    if (!named || !this.#group.successors.includes(named.container) || !isMasterNode(named)) return false;
    this.#leader = named.container;
    return true;
  }

  /**
   * Whether paws-top may promote the node itself. Sentinels would undo a promotion that they have not made, so as a
   * rule none may list the node as a replica. The included stack has exceptions, because a node's start script there
   * keeps the Sentinels from promoting the node, and tells them when paws-top has promoted it.
   */
  #mayPromote(view: GroupView, node: Node, silentSentinels: readonly string[]): boolean {
    const { successors, isRoutine, findsOwnRoles, canSentinelsDecide } = this.#group;
    // Too few Sentinels will run to appoint a master.
    if (findsOwnRoles && !canSentinelsDecide) return true;
    // The start script takes the role by itself.
    if (findsOwnRoles && isRoutine) return false;
    // No replica runs that the Sentinels could be promoting at the same time.
    if (findsOwnRoles && successors.length === 0) return true;
    return silentSentinels.length === 0 && !view.needsFailover(node);
  }

  /** Says why the Sentinels may still take the role from this master; null if they will not. */
  #findObjection(view: GroupView, node: Node): string | null {
    const isDisputed = this.#group.findsOwnRoles
      ? view.opinions.some(({ named }) => named !== node)
      : view.needsFailover(node);
    if (isDisputed) return describeDispute(view, node);
    // A Sentinel that takes the master for down promotes the first replica that appears, so no replica may start yet.
    const isDoubted = view.opinions.some(({ master, named }) => named === node && (master.sdown || master.odown));
    return isDoubted ? `the Sentinels still take ${node.name} for down` : null;
  }

  /** Makes the nodes that have returned replicas of the leader. */
  join(returned: readonly string[]): StartTask {
    return this.#createTask('the other Redis nodes have copied the master', async (view, context) => {
      const silent = view.listSilent(returned);
      const leader = view.find(this.#leader);
      if (leader === undefined || !isMasterNode(leader))
        return this.#group.isRoutine && silent.length === 0 ? null : `${this.#leader} does not answer as the master`;

      const unreadable = view.describeUnreadable(returned);
      if (unreadable !== null) return unreadable;

      const others = view.nodes.filter((node) => node !== leader && statusOf(node) !== null);
      // A node that is loading its data rejects REPLICAOF.
      const strays = others.filter((other) => !view.follows(other, leader) && !statusOf(other)?.loading);
      for (const node of this.#orderNewReplicas(strays, returned)) {
        assertNoSecondMaster(node, returned);
        await this.#makeReplicaSafely(context, view, node, leader);
      }

      if (silent.length > 0) return `there is no answer from ${formatList(silent)}`;
      const behind = others.filter((node) => !view.follows(node, leader) || statusOf(node)?.link !== 'up');
      if (behind.length > 0) return `${formatList(behind.map(({ name }) => name))} cannot copy ${leader.name}`;

      await this.#endConflicts(leader, others);
      return null;
    });
  }

  /**
   * Removes the records of conflicts (conflicts.ts) for the nodes that have copied the leader. The leader's own
   * record goes only if the user has chosen its data.
   */
  async #endConflicts(leader: Node, copies: readonly Node[]): Promise<void> {
    const { project, isChosen } = this.#group;
    const settled = isChosen ? [leader, ...copies] : copies;
    for (const { container } of settled) await clearConflict({ project, name: container });
  }

  /**
   * Orders the nodes that must become replicas. A master that was running already comes first, so that it fails the start
   * before anything changes. A master that has just returned comes last: if it is stopped to keep its writes, no replica
   * follows it any more.
   */
  #orderNewReplicas(nodes: readonly Node[], returned: readonly string[]): readonly Node[] {
    if (this.#group.findsOwnRoles) return nodes;
    function rank(node: Node): number {
      if (!isMasterNode(node)) return 1;
      return returned.includes(node.container) ? 2 : 0;
    }
    return nodes.toSorted((a, b) => rank(a) - rank(b));
  }

  /**
   * Demotes the nodes that have returned as masters beside the Sentinels' master. The Sentinels would do so only after
   * 8 s, whatever the node has accepted by then (src/sentinel.c, sentinelRefreshInstanceInfo). The rest is left to them.
   */
  demote(returned: readonly string[]): StartTask {
    const pending = new Set(returned);
    return this.#createTask('no other Redis node is a master', async (view, context) => {
      if (view.listSilent([this.#leader]).length > 0) return `there is no answer from ${this.#leader}`;
      const silent = view.listAwaitedSentinels(this.#group.sentinels);
      if (silent.length > 0) return `there is no answer from ${formatList(silent)}`;

      // Demote nothing unless the leader is a master, and the Sentinels name it too.
      const leader = view.find(this.#leader);
      if (leader === undefined || !isMasterNode(leader) || view.opinions[0]?.named !== leader) return null;

      for (const container of pending) {
        const node = view.find(container);
        if (view.isRoleAwaited(container)) continue;
        if (node !== undefined && isMasterNode(node)) await this.#makeReplicaSafely(context, view, node, leader);
        pending.delete(container);
      }
      return view.describeAwaited([...pending]);
    });
  }

  /**
   * Makes a node a replica of the leader, unless that would erase writes that the node has accepted as a master. In the
   * included stack, the node's own start script makes that check.
   */
  async #makeReplicaSafely(context: StartContext, view: GroupView, node: Node, leader: Node): Promise<void> {
    const { project, isChosen, findsOwnRoles } = this.#group;
    if (findsOwnRoles && !isChosen && (await mustCompareDataItself(context, node, leader))) return;
    if (findsOwnRoles || !isMasterNode(node)) return this.#makeReplica(context, view, node, leader);

    // Prepare first, because that can fail, and `releaseReturnedMaster` leaves the node without a role.
    const command = await prepareToFollow(context, view, node, leader);
    const stored = this.#group.stored.get(node.container) ?? { isEmpty: false, logBytes: null };
    const baseline = { ...stored, ownCommands: this.#ownCommands.get(node.container) ?? new Map<string, number>() };
    await withNode(context, node, async (handle) => {
      await releaseReturnedMaster(context, { node: handle, project, leader: leader.name, baseline, isChosen });
      await this.#setRole(handle, command);
    });
    context.log(`made ${node.name} a replica of ${leader.name}`);
  }

  /**
   * Hands the master's role to the *heir*, once it has caught up. That is the node that the Sentinels name, or else the
   * declared master.
   */
  align(sentinels: readonly string[]): StartTask {
    // The leader's offset at the first attempt. The heir must reach it before writes are paused for the rest.
    let awaitedOffset: number | null = null;
    return this.#createTask('clients are sent to the Redis master', async (view, context) => {
      const silent = new Set([...view.listSilent(sentinels), ...view.listAwaitedSentinels(this.#group.sentinels)]);
      if (silent.size > 0) return `there is no answer from ${formatList([...silent])}`;

      const leader = view.find(this.#leader);
      const heir = view.opinions[0]?.named ?? view.find(this.#group.declaredMaster ?? '');
      if (leader === undefined || heir === undefined || heir === leader) return null;
      if (hasMissedPoll(heir)) return `there is no answer from ${heir.name}`;
      if (!view.follows(heir, leader)) return null;

      awaitedOffset ??= statusOf(leader)?.offset ?? null;
      const status = statusOf(heir);
      const isNearlyCaughtUp = status?.link === 'up' && status.offset >= (awaitedOffset ?? Infinity);
      const isHandedOver = isNearlyCaughtUp && (await this.#handOver(context, view, leader, heir));
      if (!isHandedOver) return `${heir.name} has not caught up with ${leader.name}`;

      const others = view.nodes.filter((node) => node !== heir && node !== leader && statusOf(node) !== null);
      for (const node of others) await this.#makeReplica(context, view, node, heir);
      return null;
    });
  }

  /** Addresses, logins and connections are prepared first, so that the pause of writes is short. */
  async #handOver(context: StartContext, view: GroupView, leader: Node, heir: Node): Promise<boolean> {
    const command = await prepareToFollow(context, view, leader, heir);
    const { log } = context;
    return withNode(context, leader, (leaderHandle) =>
      withNode(context, heir, (heirHandle) => {
        const swap = async (): Promise<void> => {
          await this.#setRole(heirHandle, ['replicaof', 'no', 'one']);
          log(`promoted ${heir.name}, which has copied ${leader.name}`);
          await this.#setRole(leaderHandle, command);
          log(`made ${leader.name} a replica of ${heir.name}`);
        };
        return handOver({ master: leaderHandle, heir: heirHandle, command, swap });
      }),
    );
  }

  /** Creates a task that polls the stack and repeats `step`, until it reports no obstacle or the time is up. */
  #createTask(what: string, step: Step): StartTask {
    const run = async (context: StartContext): Promise<void> => {
      const { dependencies, signal } = context;
      const deadline = performance.now() + startTaskTimeoutMs;
      const report = createObstacleReporter(context.log);
      for (;;) {
        await dependencies.refresh();
        const snapshot = dependencies.stackState()?.snapshot;
        const obstacle = snapshot ? await step(new GroupView(snapshot, this.#group), context) : 'no poll has ended';
        if (obstacle === null) return;
        if (performance.now() > deadline) {
          const problem = `timed out after ${startTaskTimeoutMs / 1_000} s waiting until ${what}: ${obstacle}`;
          throw new StackError('timeout.condition', `${problem}; ${describeHalt(this.#group.source.name)}`);
        }
        report(obstacle);
        await sleep(intervalMs, undefined, { signal });
      }
    };
    return { what, run };
  }

  async #makeReplica(context: StartContext, view: GroupView, node: Node, master: Node): Promise<void> {
    await this.#connectAndSetRole(context, node, await prepareToFollow(context, view, node, master));
    context.log(`made ${node.name} a replica of ${master.name}`);
  }

  #connectAndSetRole(context: StartContext, node: Node, command: RedisCommand): Promise<void> {
    return withNode(context, node, (handle) => this.#setRole(handle, command));
  }

  /** Saves the role in the node's configuration file only if the group has Sentinels, which rewrite that file too. */
  async #setRole({ session }: RedisNodeHandle, command: RedisCommand): Promise<void> {
    await session.send(command);
    if (this.#group.sentinels.length > 0) await rewriteConfig(session);
  }
}

/** A master that this start did not start may have accepted writes since the plan was made, so it is never demoted. */
function assertNoSecondMaster(node: Node, returned: readonly string[]): void {
  if (isMasterNode(node) && !returned.includes(node.container))
    throw createStartError(`${node.name} is running as a second master`, node.name);
}

/** Gives the node a login for the master, and returns the command that makes it a replica. */
async function prepareToFollow(
  context: StartContext,
  view: GroupView,
  node: Node,
  master: Node,
): Promise<RedisCommand> {
  // The Sentinels' own spelling of the address is preferred, because they reconfigure a replica that uses another.
  const opinion = view.opinions.find(({ named }) => named === master);
  const { ip, port } = opinion ? toAddress(opinion.master) : await readAddress(context, master);
  await lendLogin(context, node, master);
  return ['replicaof', ip, port];
}

function describeDispute({ opinions }: GroupView, node: Node): string {
  const others = opinions.filter(({ named }) => named !== node);
  const names = new Set(others.map(({ named, master }) => named?.name ?? sanitizeLine(master.address)));
  return `a Sentinel names ${formatList([...names])} as the master, and has yet to switch to ${node.name}`;
}

const describeHalt = (name: string): string =>
  `the rest was not started, so that the data is safe; look for the cause with ${shell`paws-top logs ${name}`}, and try again`;

const createStartError = (problem: string, name: string): StackError =>
  new StackError('rejected.service-failed', `${problem}; ${describeHalt(name)}`);

async function withNode<Result>(
  { dependencies }: StartContext,
  { name, container }: Node,
  use: (handle: RedisNodeHandle) => Promise<Result>,
): Promise<Result> {
  const access = (await dependencies.access()).filter(({ member }) => member.container === container);
  const handles = openRedisNodes(access, commandTimeoutMs);
  const [handle] = handles.redis;
  if (handle === undefined) throw createStartError(`${name} has disappeared`, name);
  return use(handle).finally(handles.close);
}

/** A busy node needs longer for a change of role and a rewrite of its file than for a poll. */
const commandTimeoutMs = 10_000;

/**
 * The included stack's start scripts publish their phase and their gaps in these settings, which have no effect outside
 * Redis Cluster (compose/redis/survey).
 */
const phaseSetting = 'cluster-announce-hostname';
const gapSetting = 'cluster-announce-human-nodename';

const readSetting = (context: StartContext, node: Node, setting: string): Promise<string> =>
  withNode(context, node, async ({ session }) => {
    const [reply] = await session.send(['config', 'get', setting]);
    return String(arrayOrEmpty(reply)[1] ?? '');
  });

/** Whether the node's start script has yet to give it a role. */
const isWaitingForRole = async (context: StartContext, node: Node): Promise<boolean> =>
  (await readSetting(context, node, phaseSetting)).startsWith('waiting.');

/**
 * Whether the role of a waiting node must be left to its start script. A *gap* records that the master began to lead
 * without some node, and only that node's script can compare their data (compose/redis/gaps).
 */
const mustCompareDataItself = async (context: StartContext, node: Node, master: Node): Promise<boolean> =>
  (await readSetting(context, master, gapSetting)) !== '' && (await isWaitingForRole(context, node));

/**
 * Lets the included stack's nodes copy this master although they have other data (compose/redis/survey). Returns false
 * while its own start script has yet to write the same setting.
 */
async function announceChoice(context: StartContext, master: Node): Promise<boolean> {
  if (await isWaitingForRole(context, master)) return false;
  await withNode(context, master, ({ session }) => session.send(['config', 'set', phaseSetting, 'chosen']));
  return true;
}

/**
 * Gives the node paws-top's login for the master, unless it has one. A node that was declared as the master may have no
 * login with which to replicate.
 */
async function lendLogin(context: StartContext, node: Node, master: Node): Promise<void> {
  const { username, password } = await withNode(context, master, async ({ access }) => access.credentials);
  if (password === null) return;

  await withNode(context, node, async ({ session }) => {
    const [reply] = await session.send(['config', 'get', 'masterauth']);
    if (arrayOrEmpty(reply)[1]) return;
    await session.send(['config', 'set', 'masterauth', password], ['config', 'set', 'masteruser', username ?? '']);
    context.log(`gave ${node.name} the login for ${master.name}`);
  }).catch((error: unknown) => {
    // CONFIG may be renamed. The wait for the copy then shows whether the node has a login.
    if (!(error instanceof StackError) || error.kind !== 'rejected') throw error;
  });
}

/** The container's name serves as the host, because the engine resolves it on every network that Compose creates. */
const readAddress = (context: StartContext, node: Node): Promise<RedisAddress> =>
  withNode(context, node, async ({ session }) => {
    const [info] = await session.send(['info', 'server']);
    const port = parseInfoReply(String(info)).get('tcp_port');
    if (port === undefined) throw createStartError(`${node.name} does not report its port`, node.name);
    return { ip: node.container, port };
  });

/**
 * Gives the nodes their roles between the stages of a start: `lead` makes the source the master, `join` makes the other
 * nodes copy it, and `align` hands the role on to the node that clients are sent to.
 */
import { StackError } from '../../../base/errors.ts';
import { arrayOrEmpty } from '../../../base/fields.ts';
import { formatList } from '../../../base/format.ts';
import { findMemberByAddress, hostOfAddress } from '../../../base/members.ts';
import { shell } from '../../../base/quoting.ts';
import { isAnswer } from '../../../base/reading.ts';
import type { Snapshot } from '../../../model/snapshot.ts';
import type { StartTask, StoredMember, TaskContext } from '../../contract/actions/start-order.ts';
import { createStartTask } from '../../contract/actions/start-task.ts';
import { openRedisNodes, type RedisNodeHandle, rewriteConfig } from '../actions/nodes.ts';
import { parseInfoReply, type RedisCommand } from '../probes/client.ts';
import { forgetOwnSuccesses } from '../probes/own-commands.ts';
import { clearConflict } from './conflicts.ts';
import { handOver } from './hand-over.ts';
import type { Group, NodeFacts } from './read.ts';
import { releaseReturnedMaster } from './returned-master.ts';

/** Why the source leads: it takes the role by itself and no other node would, it has every write, or the user chose it. */
export type Basis = 'routine' | 'proven' | 'chosen';

export const mayBePromoted = ({ state, live }: NodeFacts): boolean =>
  state === 'running' && live?.role === 'slave' && !live.neverMaster;

/** A busy node needs longer for a change of role and a rewrite of its file than for a poll. */
const commandTimeoutMs = 10_000;
const promotion: RedisCommand = ['replicaof', 'no', 'one'];

/** Returns one poll of the group. `opinions` are the Sentinels', with the latest failover first. */
function viewGroup(snapshot: Snapshot, { nodes, sentinels }: Group) {
  const redis = snapshot.redis ?? [];
  const sentinel = snapshot.sentinel ?? [];
  const findNode = (address: string | null) =>
    nodes.find(({ container }) => container === findMemberByAddress(redis, address)?.container);
  const opinions = sentinel
    .filter(({ container, reading }) => reading.status === 'ok' && sentinels.some((own) => own.container === container))
    .flatMap(({ reading }) => reading.value?.masters ?? [])
    .map((master) => ({
      master,
      named: findNode(master.address),
      listed: master.replicas.map(({ address }) => findNode(address)),
    }))
    .filter(({ named, listed }) => named !== undefined || listed.some(Boolean))
    .sort((a, b) => b.master.configEpoch - a.master.configEpoch);
  function statusOf(node: NodeFacts | undefined) {
    const reading = redis.find(({ container }) => container === node?.container)?.reading;
    return reading?.status === 'ok' && !reading.value?.loading ? reading.value : null;
  }
  const readingOf = (member: StoredMember) =>
    [...redis, ...sentinel].find(({ container }) => container === member.container)?.reading;
  const hasExited = ({ container }: StoredMember) =>
    snapshot.containers.some(({ name, state }) => name === container && ['exited', 'restarting'].includes(state));
  const describeSilence = (member: StoredMember): string =>
    `cannot query ${member.name}: ${readingOf(member)?.problem?.message ?? 'it is starting'}`;
  /** Describes a member that has yet to answer. A rejected login counts as an answer. */
  function findSilence(members: readonly StoredMember[]): string | null {
    for (const member of members) {
      const reading = readingOf(member);
      if (!(reading && isAnswer(reading)) && !hasExited(member)) return describeSilence(member);
    }
    return null;
  }
  const isMaster = (node: NodeFacts): boolean => statusOf(node)?.role === 'master';
  const follows = (node: NodeFacts, master: NodeFacts) => findNode(statusOf(node)?.masterAddress ?? null) === master;
  return { opinions, statusOf, isMaster, follows, hasExited, describeSilence, findSilence };
}
type View = ReturnType<typeof viewGroup>;

export class RoleKeeper {
  readonly #group: Group;
  readonly #source: NodeFacts;
  readonly #basis: Basis;
  /** The source, unless the Sentinels promote a replica that kept running first. */
  #leader: NodeFacts;
  /** The node that has returned as a master. Without Sentinels, clients expect it to be one. */
  #returnedMaster: NodeFacts | undefined;

  constructor(group: Group, source: NodeFacts, basis: Basis) {
    this.#group = group;
    this.#source = source;
    this.#basis = basis;
    this.#leader = source;
  }

  /** Makes the source the master, and waits until none of these Sentinels would take the role from it. */
  lead(sentinels: readonly StoredMember[]): StartTask {
    const source = this.#source;
    return this.#createTask(`${source.name} is the master`, async (view, context) => {
      for (const node of this.#group.nodes) forgetOwnSuccesses(node.container);
      if (view.hasExited(source)) throw this.#createError('rejected.service-failed', `${source.name} has exited`);
      // A routine start can go on without access to the source.
      if (view.statusOf(source) === null)
        return this.#basis === 'routine' ? view.findSilence([source]) : view.describeSilence(source);
      const named = view.opinions[0]?.named;
      this.#leader = named && mayBePromoted(named) && view.isMaster(named) ? named : source;
      return this.#leader === source ? this.#establishSource(context, view, view.findSilence(sentinels)) : null;
    });
  }

  /** Returns what the source still waits for. `silence` describes a Sentinel that has yet to answer. */
  async #establishSource(context: TaskContext, view: View, silence: string | null): Promise<string | null> {
    const source = this.#source;
    const isDisputed = view.opinions.some(({ named, listed }) => named !== source && listed.includes(source));
    const objection = silence ?? (isDisputed ? `a Sentinel has yet to switch to ${source.name}` : null);
    if (!view.isMaster(source)) {
      // The Sentinels may be promoting another node already.
      const mayRace = objection !== null && this.#group.nodes.some((node) => node !== source && mayBePromoted(node));
      if (!mayRace) await this.#withNode(context, source, (handle) => this.#setRole(handle, promotion));
      return objection ?? `${source.name} is not the master yet`;
    }
    // A Sentinel that takes the master for down promotes the first replica that appears.
    const isDoubted = view.opinions.some(({ master, named }) => named === source && (master.sdown || master.odown));
    return objection ?? (isDoubted ? `the Sentinels still take ${source.name} for down` : null);
  }

  /** Makes these nodes replicas of the leader. One that has exited is left to the start's final wait, which reports it. */
  join(joining: readonly NodeFacts[]): StartTask {
    return this.#createTask('the other Redis nodes have copied the master', async (view, context) => {
      const { statusOf, follows } = view;
      const leader = this.#leader;
      if (!view.isMaster(leader)) return `${leader.name} does not answer as the master`;
      const others = [this.#source, ...joining].filter((node) => node !== leader && !view.hasExited(node));
      this.#returnedMaster ??= others.find((node) => node.masterHost === null && view.isMaster(node));
      // The replicas come first, so that none follows a master that is stopped to keep its writes.
      for (const role of ['slave', 'master'])
        for (const node of others.filter((other) => statusOf(other)?.role === role && !follows(other, leader)))
          await this.#makeReplica(context, view, node, leader);

      const silent = others.find((node) => statusOf(node) === null);
      if (silent !== undefined) return view.describeSilence(silent);
      const behind = others.filter((node) => !follows(node, leader) || statusOf(node)?.link !== 'up');
      if (behind.length > 0) return `${formatList(behind.map(({ name }) => name))} cannot copy ${leader.name}`;
      for (const { project, container } of [leader, ...others]) await clearConflict({ project, name: container });
      return null;
    });
  }

  /** Hands the master's role to the *heir*, which is the node that the Sentinels name, or else the declared master. */
  align(sentinels: readonly StoredMember[]): StartTask {
    // The heir must reach the leader's offset of the first attempt before writes are paused for the rest.
    let awaitedOffset: number | undefined;
    return this.#createTask('clients are sent to the Redis master', async (view, context) => {
      const silence = view.findSilence(sentinels);
      if (silence !== null) return silence;
      const leader = this.#leader;
      const declared = this.#returnedMaster ?? findMemberByAddress(this.#group.nodes, leader.masterHost) ?? undefined;
      const heir = this.#group.sentinels.length > 0 ? view.opinions[0]?.named : declared;
      if (heir === leader) return this.#followSentinelsAddress(context, view);
      if (heir === undefined || view.hasExited(heir)) return null;
      if (!heir.isStarted && heir.state !== 'running') return null;

      awaitedOffset ??= view.statusOf(leader)?.offset;
      const status = view.statusOf(heir);
      const isNear =
        view.follows(heir, leader) && status?.link === 'up' && status.offset >= (awaitedOffset ?? Infinity);
      if (!isNear || !(await this.#swap(context, view, heir)))
        return `${heir.name} has not caught up with ${leader.name}`;
      context.log(`promoted ${heir.name}, which has copied ${leader.name}`);
      for (const node of this.#group.nodes.filter((other) => other !== heir && view.follows(other, leader)))
        await this.#makeReplica(context, view, node, heir);
      return null;
    });
  }

  /** The replicas have joined before any Sentinel ran, and so by a name that the Sentinels may be unable to resolve. */
  async #followSentinelsAddress(context: TaskContext, view: View): Promise<null> {
    const address = view.opinions[0]?.master.address;
    const isMisspelt = (node: NodeFacts): boolean =>
      address !== undefined && view.follows(node, this.#leader) && view.statusOf(node)?.masterAddress !== address;
    for (const node of this.#group.nodes.filter(isMisspelt)) await this.#makeReplica(context, view, node, this.#leader);
    return null;
  }

  /** Addresses, logins and connections are prepared first, so that the pause of writes is short. */
  async #swap(context: TaskContext, view: View, node: NodeFacts): Promise<boolean> {
    return this.#withNode(context, this.#leader, (master) =>
      this.#withNode(context, node, async (heir) => {
        const command = await prepareToFollow(view, master, heir);
        const swap = () => this.#setRole(heir, promotion).then(() => this.#setRole(master, command));
        return handOver({ master, heir, command, swap });
      }),
    );
  }

  async #makeReplica(context: TaskContext, view: View, facts: NodeFacts, master: NodeFacts): Promise<void> {
    await this.#withNode(context, facts, async (node) => {
      const command = await this.#withNode(context, master, (handle) => prepareToFollow(view, node, handle));
      // The statistics of a node that was only paused have the writes of its whole run, which the plan has judged.
      if (facts.state !== 'suspended')
        await releaseReturnedMaster(context, { node, facts, leader: master.name, isChosen: this.#basis === 'chosen' });
      await this.#setRole(node, command);
    });
    context.log(`made ${facts.name} a replica of ${master.name}`);
  }

  /** Saves the role in the node's configuration file only if the group has Sentinels, which rewrite that file too. */
  async #setRole({ session }: RedisNodeHandle, command: RedisCommand): Promise<void> {
    await session.send(command);
    if (this.#group.sentinels.length > 0) await rewriteConfig(session);
  }

  async #withNode<Result>(
    context: TaskContext,
    node: NodeFacts,
    use: (handle: RedisNodeHandle) => Promise<Result>,
  ): Promise<Result> {
    const access = (await context.dependencies.access()).filter(({ member }) => member.container === node.container);
    const handles = openRedisNodes(access, commandTimeoutMs);
    const [handle] = handles.redis;
    if (handle === undefined) throw this.#createError('rejected.service-failed', `${node.name} has disappeared`);
    return use(handle).finally(handles.close);
  }

  /** Creates a task that polls the stack and repeats `step`, until that returns no obstacle or the time is up. */
  #createTask(what: string, step: (view: View, context: TaskContext) => Promise<string | null>): StartTask {
    const findObstacle = async (context: TaskContext): Promise<string | null> => {
      const snapshot = context.dependencies.stackState()?.snapshot;
      return snapshot ? step(viewGroup(snapshot, this.#group), context) : 'no poll has ended';
    };
    return createStartTask({ what, findObstacle, fix: this.#describeFix() });
  }

  #createError(code: StackError['code'], problem: string): StackError {
    return new StackError(code, `${problem}; ${this.#describeFix()}`);
  }

  #describeFix(): string {
    const logs = shell`paws-top logs ${this.#source.name}`;
    return `the rest was not started, so that the data is safe; look for the cause with ${logs}, and try again; if its data is damaged, name another node with --leader NAME`;
  }
}

/** Gives the node paws-top's login for the master unless it has one, and returns the command that makes it a replica. */
async function prepareToFollow(
  { opinions }: View,
  { session }: RedisNodeHandle,
  master: RedisNodeHandle,
): Promise<RedisCommand> {
  const { username, password } = master.access.credentials;
  try {
    if (password !== null && !arrayOrEmpty((await session.send(['config', 'get', 'masterauth']))[0])[1])
      await session.send(['config', 'set', 'masterauth', password], ['config', 'set', 'masteruser', username ?? '']);
  } catch (error) {
    // CONFIG may be renamed. The wait for the copy then shows whether the node has a login.
    if (!(error instanceof StackError) || error.kind !== 'rejected') throw error;
  }
  // The Sentinels reconfigure a replica that spells the address in another way than they do.
  const address = opinions.find(({ named }) => named?.container === master.member.container)?.master.address;
  if (address !== undefined) return ['replicaof', hostOfAddress(address), address.replace(/.*:/, '')];
  // The engine resolves a container's name on every network that Compose creates.
  const [info] = await master.session.send(['info', 'server']);
  return ['replicaof', master.member.container, parseInfoReply(String(info)).get('tcp_port') ?? '6379'];
}

import { debug } from '../../base/debug.ts';
import { fallbackOnStackError, StackError } from '../../base/errors.ts';
import { arrayOrEmpty, omitNullish, stringOrEmpty } from '../../base/fields.ts';
import { firstAnswer } from '../../base/first-answer.ts';
import { formatList, sanitizeLine } from '../../base/format.ts';
import { resolveAdvertisedHost } from '../../base/members.ts';
import { withRequestTimeout } from '../../base/timeout.ts';
import { warnOnce } from '../../base/warnings.ts';
import type { ConfiguredConnectionSettings, ListedMember } from '../../config/project-file.ts';
import { readRedisTlsSettings } from '../../config/redis-address.ts';
import type { MemberAccess } from '../../model/access.ts';
import type { ClusterSearch, FindCluster } from '../find/discovery-types.ts';
import { joinHostPort } from '../find/ports.ts';
import { openRedisClient, parseInfoReply, type RedisCommand, translateRedisError } from './probes/client.ts';
import { isCommandRefusal, parseRedisInfo } from './probes/probe.ts';
import { openRedisSession } from './probes/session.ts';
import { redisRefusals } from './rows.ts';
import { redisReplyToObject } from './sentinel/probe.ts';

const timeoutMs = 2_000;
/** Each Sentinel announces itself on this channel of every node, every 2 s (redis src/sentinel.c, sentinelSendHello). */
const hello = { channel: '__sentinel__:hello', timeoutMs: 3_000 };

type DiscoveredCluster = {
  readonly name: string;
  readonly nodes: readonly ListedMember[];
  readonly sentinels: readonly ListedMember[];
};

/** Finds a master, its replicas and its Sentinels from any one of them. All of them get the same credentials. */
export const findRedisCluster: FindCluster = async (search) => {
  const { address, known, env } = search;
  const password = address.password ?? env.REDISCLI_AUTH;
  debug?.writeIfNew('login', `Redis and Sentinel: ${describePasswordSource(address.password, password)}`);

  const settings = omitNullish({
    user: address.user,
    password: password || null,
    ...readRedisTlsSettings(address),
  });

  const finder = new RedisMemberFinder(search, settings);
  const givenMembers = address.servers.map(({ host, port }) => finder.memberAt({ host }, host, port ?? 6_379));
  // `known` is the result of an earlier search, or null. A repeated search asks its Sentinels, or else its nodes.
  const candidates = (known?.systems.sentinel ?? known?.systems.redis)?.members ?? givenMembers;
  const { name, nodes, sentinels } = await firstAnswer(candidates.map((member) => finder.ask(member)));

  // A node can be found twice, from its master and from its replica.
  const members = [...new Map(nodes.map((node) => [node.name, node])).values()];
  const sentinel = sentinels.length === 0 ? {} : { sentinel: { members: sentinels, settings } };
  return { name, systems: { redis: { members, settings }, ...sentinel } };
};

/** Asks a node or a Sentinel for the other members. */
class RedisMemberFinder {
  readonly #address: ClusterSearch['address'];
  readonly #known: ClusterSearch['known'];
  readonly #accessOf: ClusterSearch['accessOf'];
  readonly #settings: ConfiguredConnectionSettings;

  constructor({ address, known, accessOf }: ClusterSearch, settings: ConfiguredConnectionSettings) {
    this.#address = address;
    this.#known = known;
    this.#accessOf = accessOf;
    this.#settings = settings;
  }

  /**
   * A Sentinel can list all members, so it is the preferred source. On the first search, a node is used to overhear a
   * Sentinel's address. Without a Sentinel, the members are found by following the node's replication links.
   */
  async ask(member: ListedMember): Promise<DiscoveredCluster> {
    const info = await this.#sendIfAllowed(member, ['info']);
    if (info === null) return this.#keepKnown(member);
    const isSentinel = parseInfoReply(info).has('sentinel_tilt');
    if (isSentinel) {
      // A path of digits is a database's number, not a master's name.
      const { path } = this.#address;
      const nameInAddress = /^\d*$/.test(path) ? null : path;
      return this.#askSentinel(member, this.#known?.name ?? nameInAddress);
    }

    if (this.#known === null) return this.#askOverheardSentinelOrNode(member, info);

    // A former member may replicate from another cluster by now, so only a known master is trusted to name new ones.
    if (parseInfoReply(info).get('role') !== 'master')
      throw new StackError('rejected', `${member.name} is not a master`);
    return this.#askNode(member, info);
  }

  async #askOverheardSentinelOrNode(member: ListedMember, info: string): Promise<DiscoveredCluster> {
    const access = await this.#accessOf('redis', member, this.#settings);
    const announced = await awaitSentinelHello(access);
    debug?.writeIfNew('discovery', `Redis at ${member.name} hears ${announced === null ? 'no' : 'a'} Sentinel`);
    if (announced === null) return this.#askNode(member, info);

    const [host, port, id, _epoch, name = ''] = announced.split(',');
    const sentinel = this.memberAt(member, host, port, id);
    // A Sentinel that cannot be asked is listed all the same, so that polling reports why.
    const fromSentinel = await this.#askSentinel(sentinel, name).catch(fallbackOnStackError(null));
    if (fromSentinel !== null) return fromSentinel;

    const fromNode = await this.#askNode(member, info);
    return { ...fromNode, name, sentinels: [sentinel] };
  }

  /** Builds a member from an address that the server `by` advertises. A loopback address stands for that server. */
  memberAt(by: Pick<ListedMember, 'host'>, ip: unknown, port: unknown, id?: unknown): ListedMember {
    const host = resolveAdvertisedHost(String(ip), by.host);
    const name = sanitizeLine(joinHostPort(host, Number(port)));
    return {
      name,
      host,
      port: Number(port),
      tls: this.#address.scheme === 'rediss',
      ...(id ? { id: String(id) } : {}),
    };
  }

  #parseAddress(by: ListedMember, text: string, id?: string): ListedMember {
    // Split only at the colon before the port, because an IPv6 address contains others.
    const [ip, port] = text.split(/:(?=\d+$)/);
    return this.memberAt(by, ip, port, id);
  }

  async #send(member: ListedMember, ...commands: readonly RedisCommand[]): Promise<readonly unknown[]> {
    const session = openRedisSession(await this.#accessOf('redis', member, this.#settings), timeoutMs);
    return session.send(...commands).finally(() => session.close());
  }

  /** Returns null if the command is renamed or denied, or if the server rejects every client. */
  async #sendIfAllowed(member: ListedMember, command: RedisCommand): Promise<string | null> {
    try {
      const [reply] = await this.#send(member, command);
      return String(reply);
    } catch (error) {
      if (error instanceof StackError && isCommandRefusal(error.message)) return null;
      if (error instanceof StackError && redisRefusals.some(({ pattern }) => pattern.test(error.message))) return null;
      throw error;
    }
  }

  async #askSentinel(sentinel: ListedMember, wanted: string | null): Promise<DiscoveredCluster> {
    const [id, list] = await this.#send(sentinel, ['sentinel', 'myid'], ['sentinel', 'masters']);
    const masters = arrayOrEmpty(list).map(redisReplyToObject);
    const matching = wanted === null ? masters : masters.filter(({ name }) => name === wanted);
    const [master] = matching;
    if (master === undefined || matching.length > 1) {
      const names = formatList(masters.map(({ name }) => sanitizeLine(stringOrEmpty(name)))) || 'no master';
      const hint = `name one of its masters, as in redis://${sentinel.name}/NAME`;
      throw new StackError('usage.ambiguous-master', `the Sentinel ${sentinel.name} monitors ${names}: ${hint}`);
    }

    const name = stringOrEmpty(master.name);
    const lists = await this.#send(sentinel, ['sentinel', 'replicas', name], ['sentinel', 'sentinels', name]);
    const [replicas = [], peers = []] = lists.map((reply) => arrayOrEmpty(reply).map(redisReplyToObject));
    const toMember = ({ ip, port, runid }: typeof master) => this.memberAt(sentinel, ip, port, runid);
    const sentinels = [{ ...sentinel, id: String(id) }, ...peers.map(toMember)];
    const nodes = [master, ...replicas].map(toMember);
    debug?.writeIfNew('discovery', `the Sentinel ${sentinel.name} names ${listNames([...nodes, ...sentinels])}`);
    return { name, nodes, sentinels };
  }

  /** `hops`: how many more masters to follow, because replicas can be chained, even in a circle. */
  async #askNode(node: ListedMember, info: string, hops = 3): Promise<DiscoveredCluster> {
    const { runId, masterAddress, replicas, provider } = parseRedisInfo(info, node.name);
    const withoutSentinels = { name: this.#known?.name ?? node.name, sentinels: [] };
    if (parseInfoReply(info).get('cluster_enabled') === '1') {
      const clusterNodes = (await this.#sendIfAllowed(node, ['cluster', 'nodes'])) ?? '';
      // Each line begins with `ID IP:PORT@BUSPORT`. A node without an address has port 0.
      const lines = clusterNodes.matchAll(/^(\w+) (\S+:[1-9]\d*)@/gm);
      const nodes = [...lines].map(([, id, address = '']) => this.#parseAddress(node, address, id));
      return { ...withoutSentinels, nodes: nodes.length > 0 ? nodes : [node] };
    }
    // A provider's nodes know each other by addresses in its own network.
    if (provider !== undefined) return { ...withoutSentinels, nodes: [{ ...node, id: runId }] };

    // A backup, such as `redis-cli --rdb`, is listed as a replica with port 0.
    const downstream = replicas.map((replica) => this.#parseAddress(node, replica.address)).filter(({ port }) => port);
    const nodes = [{ ...node, id: runId }, ...downstream];
    debug?.writeIfNew('discovery', `Redis at ${node.name} replicates from: ${masterAddress ?? 'none'}`);
    debug?.writeIfNew('discovery', `Redis at ${node.name} has replicas that announce: ${listNames(downstream)}`);
    if (masterAddress === null || hops === 0) return { ...withoutSentinels, nodes };

    const master = this.#parseAddress(node, masterAddress);
    const upstream = await this.#send(master, ['info'])
      .then(([reply]) => this.#askNode(master, String(reply), hops - 1))
      .catch(fallbackOnStackError(null));
    if (upstream === null) return { ...withoutSentinels, nodes: [master, ...nodes] };

    // While the link is up, the master has listed this node by its real address, which may differ from the one that was
    // typed. Only the node's replicas are added then, so that it does not appear under two names.
    const isListed = parseInfoReply(info).get('master_link_status') === 'up';
    return { ...upstream, nodes: [...upstream.nodes, ...(isListed ? downstream : nodes)] };
  }

  /** A node that refuses INFO cannot list other members, so the previous result is kept. Polling reports the refusal. */
  #keepKnown(member: ListedMember): DiscoveredCluster {
    return {
      name: this.#known?.name ?? member.name,
      nodes: this.#known?.systems.redis?.members ?? [member],
      sentinels: this.#known?.systems.sentinel?.members ?? [],
    };
  }
}

const listNames = (members: readonly ListedMember[]): string => members.map(({ name }) => name).join(', ') || 'none';

function describePasswordSource(inAddress: string | null, used: string | undefined): string {
  if (!used) return 'found no password in the address or in REDISCLI_AUTH';
  return `the password for all members is from ${inAddress === null ? 'REDISCLI_AUTH' : 'the address'}`;
}

/** Returns a Sentinel's next announcement: `ip,port,id,epoch,master name,…`. Null if no Sentinel monitors the node. */
async function awaitSentinelHello(access: MemberAccess): Promise<string | null> {
  const { endpoint, member } = access;
  if (endpoint === null) return null;

  const client = openRedisClient(endpoint, access, timeoutMs);

  async function listen(): Promise<string | null> {
    const [reply] = await client.send([['pubsub', 'numsub', hello.channel]]);
    if (reply instanceof Error) throw reply;
    const [, subscriberCount] = arrayOrEmpty(reply);
    if (Number(subscriberCount) === 0) return null;

    const heard = Promise.withResolvers<string | null>();
    await client.subscribe(
      hello.channel,
      (_, message) => heard.resolve(message),
      () => heard.resolve(null),
    );
    return heard.promise;
  }

  try {
    return await withRequestTimeout(listen(), hello.timeoutMs, member.name);
  } catch (error) {
    const stackError = error instanceof StackError ? error : translateRedisError(error, member.name);
    if (stackError === null) throw error;
    warnOnce(
      sanitizeLine(`cannot look for Sentinels (${stackError.message}); start from a Sentinel's address instead`),
    );
    return null;
  } finally {
    client.close();
  }
}

/** Reads what each Redis node and Sentinel has before a start, and which of them belong together. Functions throw StackError. */
import { posix } from 'node:path';
import { fallbackOnStackError } from '../../../base/errors.ts';
import { findMemberByAddress } from '../../../base/members.ts';
import type { StoredMember } from '../../contract/actions/start-order.ts';
import { mergeOverlappingGroups } from '../../contract/clusters.ts';
import type { DataSetup } from '../../contract/data-rules.ts';
import { extractCommands } from '../../find/command.ts';
import { readRedisSetup } from '../data-setup.ts';
import { findBitnamiMaster, sentinelConfigPaths } from '../discovery.ts';
import { withRedisSession } from '../inspection/client-probe.ts';
import { parseRedisInfo } from '../probes/probe.ts';
import type { RedisProbeResult } from '../types.ts';
import { type NodeFiles, readNodeFiles } from './files.ts';

/** `masterHost` is the host that the node is set to replicate from. */
type ConfiguredNode = StoredMember & { readonly setup: DataSetup; readonly masterHost: string | null };
/** `live` is the INFO of a server that runs and answers. */
export type NodeFacts = ConfiguredNode & { readonly files: NodeFiles; readonly live: RedisProbeResult | null };
/** `master` is the node that the Sentinel's file names. Every failover raises the `epoch`, which is -1 without a saved state. */
export type SentinelFacts = StoredMember & { readonly master: NodeFacts | null; readonly epoch: number };

export type Group = {
  readonly nodes: readonly NodeFacts[];
  readonly sentinels: readonly SentinelFacts[];
  /** The nodes whose master may be any other, because their settings do not show it. */
  readonly strays: readonly NodeFacts[];
};

type MonitoredMaster = { readonly host: string; readonly replicas: readonly string[]; readonly epoch: number };

async function addSetup(member: StoredMember): Promise<ConfiguredNode> {
  const setup = await readRedisSetup(member.startup, member.readSettings);
  return { ...member, setup, masterHost: setup.master ?? findBitnamiMaster(member.startup.env) };
}

async function askNode({ run, state, name, findAccess, setup }: ConfiguredNode): Promise<RedisProbeResult | null> {
  // A server that the plan replaces counts as stopped, but has yet to save what it has in memory.
  const isReplaced = state === 'stopped' && run?.endedAt === null && setup.files?.length !== 0;
  const access = state === 'running' || isReplaced ? await findAccess() : null;
  if (access === null) return null;
  const replies = await withRedisSession(access, (session) => session.send(['info'])).catch(fallbackOnStackError(null));
  const status = replies && parseRedisInfo(String(replies[0]), name);
  return status?.loading === false ? status : null;
}

async function addData(node: ConfiguredNode): Promise<NodeFacts> {
  return { ...node, files: await readNodeFiles(node, node.setup), live: await askNode(node) };
}

const findStream = ({ live, files }: NodeFacts): string | undefined => live?.replicationIds[0] ?? files.position?.id;

/**
 * Returns the replication groups. Settings, Sentinels' files and replication ids link nodes, so a cache is in no group.
 * A user who names a `leader` says that the strays are its replicas.
 */
export async function readGroups(members: readonly StoredMember[], leader: string | null): Promise<readonly Group[]> {
  const configured = await Promise.all(members.filter(({ system }) => system === 'redis').map(addSetup));
  const sentinels = members.filter(({ system }) => system === 'sentinel');
  const isUnrelated = ({ masterHost, setup }: ConfiguredNode): boolean => masterHost === null && setup.isCertain;
  if (sentinels.length === 0 && configured.every(isUnrelated)) return [];

  const [nodes, monitored] = await Promise.all([
    Promise.all(configured.map(addData)),
    Promise.all(sentinels.map(readMonitoredMasters)),
  ]);
  const find = (host: string | null): NodeFacts | null => findMemberByAddress(nodes, host);
  const isPeer = (node: NodeFacts, other: NodeFacts) =>
    findStream(node) !== undefined && findStream(other) === findStream(node);
  // A name with a domain is a server outside the project.
  const hasUnknownMaster = ({ masterHost }: NodeFacts): boolean =>
    masterHost !== null && find(masterHost) === null && !/\.[a-z]/i.test(masterHost);
  // If a script sets the roles, a node that has replicated may copy any other that has replicated or has no data.
  const scripted = nodes.filter(
    ({ masterHost, setup, files }) => !masterHost && !setup.isCertain && (files.position || files.kind !== 'sound'),
  );
  const isUnlinked = (node: NodeFacts): boolean =>
    scripted.includes(node)
      ? node.files.position !== null && scripted.some((other) => other.isStarted && !isPeer(node, other))
      : hasUnknownMaster(node) && nodes.filter((other) => isPeer(node, other)).every(hasUnknownMaster);
  const unlinked = nodes.filter(isUnlinked);
  const unsure = nodes.filter((node) => hasUnknownMaster(node) || !node.setup.isCertain);
  const links = [
    ...nodes.map(({ name, masterHost }) => [name, masterHost]),
    ...unsure.map((node) => nodes.filter((other) => isPeer(node, other)).map(({ name }) => name)),
    ...monitored.flat().map(({ host, replicas }) => [host, ...replicas]),
    find(leader) === null ? [] : [leader, ...unlinked.map(({ name }) => name)],
  ];
  const toNames = (hosts: readonly (string | null)[]) => hosts.flatMap((host) => find(host)?.name ?? []);

  return mergeOverlappingGroups(links.map(toNames)).map((names) => {
    const watching = sentinels.flatMap((sentinel, index): SentinelFacts[] => {
      const masters = monitored[index] ?? [];
      const own = masters.find(({ host, replicas }) => toNames([host, ...replicas]).some((at) => names.includes(at)));
      const watchesOthers = own === undefined && masters.length > 0 && masters.every(({ host }) => find(host));
      return watchesOthers ? [] : [{ ...sentinel, master: find(own?.host ?? null), epoch: own?.epoch ?? -1 }];
    });
    const own = nodes.filter(({ name }) => names.includes(name));
    // The proof covers an unlinked node if something else links it to a node that may be its master.
    const isLinked = watching.some(({ master }) => master !== null) || own.some((node) => !unlinked.includes(node));
    return { nodes: own, sentinels: watching, strays: isLinked ? [] : own };
  });
}

/** Returns the masters of the first file that a Sentinel has saved, or else of the first that it would start from. */
async function readMonitoredMasters(member: StoredMember): Promise<readonly MonitoredMaster[]> {
  const { argv, env, workingDirectory } = member.startup;
  const args = extractCommands(argv, env).flatMap((command) => command.args);
  const named = args.filter((arg) => /^[^-].*\.conf$/.test(arg));
  // A command that copies a template names the copy last.
  const paths = named.toReversed().map((arg) => posix.resolve(workingDirectory || '/', arg));
  const files = await member.readFiles(paths.length > 0 ? [...new Set(paths)] : sentinelConfigPaths);
  const parsed = files.map((file) => parseMonitoredMasters(file?.head.toString() ?? ''));
  const saved = parsed.find((masters) => masters.some(({ epoch }) => epoch >= 0));
  return saved ?? parsed.find((masters) => masters.length > 0) ?? [];
}

/** Parses lines of the form `sentinel DIRECTIVE MASTER VALUE …` (src/sentinel.c, rewriteConfigSentinelOption). */
function parseMonitoredMasters(text: string): readonly MonitoredMaster[] {
  const lines = [...text.replaceAll('"', '').matchAll(/^\s*sentinel +(\S+) +(\S+) +(\S+)/gim)];
  const listValues = (directive: RegExp, master: string | undefined): readonly string[] =>
    lines.filter(([, word = '', name]) => directive.test(word) && name === master).map(([, , , value = '']) => value);
  return lines
    .filter(([, word]) => word === 'monitor')
    .map(([, , name, host = '']) => {
      const [epoch = -1] = listValues(/^config-epoch$/, name);
      return { host, replicas: listValues(/^known-(replica|slave)$/, name), epoch: Number(epoch) };
    });
}

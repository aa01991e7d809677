/**
 * Speaks to the included stack's start script, which publishes a node's state as a *label* in a setting that has no
 * effect outside Redis Cluster (compose/redis/survey). Functions throw StackError.
 */
import { arrayOrEmpty, stringOrEmpty } from '../../../base/fields.ts';
import { plural } from '../../../base/format.ts';
import type { Candidate } from '../../contract/actions/start-order.ts';
import { parseRedisInfo } from '../probes/probe.ts';
import type { RedisSession } from '../probes/session.ts';

const setting = 'cluster-announce-hostname';
const phases = ['loading', 'waiting', 'stalled', 'undecided', 'chosen', 'ready'] as const;

/** `stalled`: the node needs another one that is away. `undecided`: it needs the user's choice. */
type Phase = (typeof phases)[number];

export type ScriptedNode = {
  readonly name: string;
  readonly phase: Phase;
  /** Its server cannot load its files, and an empty one stands in. */
  readonly isDamaged: boolean;
  readonly isMaster: boolean;
  readonly isLinked: boolean;
  readonly keys: number;
};

export const runsStartScript = ({ argv }: { readonly argv: readonly string[] }): boolean =>
  argv.includes('/etc/paws/redis/start');

async function readLabel(session: RedisSession): Promise<string> {
  const [reply] = await session.send(['config', 'get', setting]);
  return stringOrEmpty(arrayOrEmpty(reply)[1]);
}

/** A node without the script counts as ready. The number at the end tells a label from a real host name. */
function parsePhase(label: string): Phase {
  return phases.find((phase) => label.startsWith(`${phase}.`) && /\.\d+\.\d+\./.test(label)) ?? 'ready';
}

/** Whether the script has yet to give the node its role. Until then, it holds the node's replica-priority at 0. */
export async function isWaitingForRole(session: RedisSession): Promise<boolean> {
  return !['chosen', 'ready'].includes(parsePhase(await readLabel(session)));
}

export async function readScriptedNode(name: string, session: RedisSession): Promise<ScriptedNode> {
  const label = await readLabel(session);
  const [info] = await session.send(['info']);
  const { role, link, keys } = parseRedisInfo(String(info), name);
  return {
    name,
    phase: parsePhase(label),
    isDamaged: label.split('.')[1] === 'damaged',
    isMaster: role === 'master',
    isLinked: link === 'up',
    keys,
  };
}

/** Tells the script that the user has chosen this node's data, as compose/redis/choose does. */
export async function sendChoice(session: RedisSession): Promise<void> {
  const label = await readLabel(session);
  await session.send(['config', 'set', setting, label.replace(/^[a-z]+/, 'chosen')], ['config', 'rewrite']);
}

export function describeHoldings({ name, isDamaged, isMaster, keys }: ScriptedNode): Candidate {
  if (isDamaged) return { name, holds: 'cannot load its damaged files' };
  return { name, holds: `${isMaster ? 'is the master, and ' : ''}has ${plural(keys, 'key')}` };
}

/** Lists the nodes that are worth choosing, with the likeliest first. */
export const listCandidates = (nodes: readonly ScriptedNode[]): readonly ScriptedNode[] =>
  nodes
    .filter(({ isDamaged }) => !isDamaged)
    .toSorted((a, b) => Number(b.isMaster) - Number(a.isMaster) || b.keys - a.keys);

/** Says why the scripts wait for the user, as a clause. */
export function describeDoubt(nodes: readonly ScriptedNode[]): string {
  if (nodes.some(({ isDamaged }) => isDamaged))
    return 'a Redis node with damaged files may have had writes that the others lack';
  if (nodes.some(({ phase }) => phase === 'stalled'))
    return 'a Redis node that is away may have writes that the others lack';
  return 'the Redis nodes have different data';
}

/** The way out if no node that runs can load its files. */
export const repairAdvice =
  'Start the other Redis nodes, if there are any. Otherwise save a snapshot, and repair the files as the log of the node says';

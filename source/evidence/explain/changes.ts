/** Names what happened to a cluster shortly before a problem: a restart, a new image or address, or a new leader. */
import { formatList, sanitizeLine } from '../../base/format.ts';
import type { Fact } from '../../model/evidence.ts';
import type { ContainerDetails } from '../../platform/container.ts';
import { findLeaderOf } from '../leaders.ts';
import { logWindowMs } from '../observe/log-source.ts';
import type { QuoteInput } from './quotes.ts';
import { isRunning, type Scope, type Source, startupMs } from './scope.ts';

export type ChangeInput = QuoteInput & {
  /** The containers when the stack last had no problem. A single `status` does not know them. */
  readonly healthyContainers: readonly ContainerDetails[];
};

/** `what` completes a sentence about one member or several. */
type Change = { readonly name: string; readonly what: string; readonly at: number };

/** Compose creates all containers before it starts one, so one that is created later belongs to another command. */
const laterCreationMs = 3_000;
/** What a new leader logs: PostgreSQL's xlog.c, Redis's replication.c and cluster_legacy.c, and etcd's raft.go. */
const promotionPattern =
  /selected new timeline ID|(?:MASTER|PRIMARY) MODE enabled|Failover election won|became leader at term/;

/** Lists the changes, the latest first. */
export async function listChanges(scope: Scope, input: ChangeInput): Promise<readonly Fact[]> {
  const sources = [...scope.subjects, ...scope.peers, ...scope.dependencies];
  const found = await Promise.all(
    sources.flatMap((source) => [findNewStart(source, input), findPromotion(source, input)]),
  );
  const since = Math.max(input.healthyAt, input.snapshot.at - logWindowMs);
  const changes = found
    .filter((change) => change !== null)
    .filter(({ at }) => at >= since)
    .sort((a, b) => b.at - a.at);

  // One command often changes several members.
  const findLatestAlike = ({ what, at }: Change) =>
    changes.find((other) => other.what === what && other.at - at < startupMs);
  const groups = Map.groupBy(changes, (change) => findLatestAlike(change) ?? change);
  return [...groups].map(([{ what, at }, group]) => {
    const names = [...new Set(group.map(({ name }) => name))].sort();
    return { text: sanitizeLine(`${formatList(names)} ${what}`), at: Math.round(at) };
  });
}

const findAddress = (details: ContainerDetails | undefined) =>
  details?.networks.find(({ address }) => address)?.address;

/** Returns a change if a container was restarted, or was created later than the rest of its stack. */
async function findNewStart({ name, details, system }: Source, input: ChangeInput): Promise<Change | null> {
  // If the engine restarts a failing service, that is an effect of the problem and not its cause.
  if (details === null || (system === null && details.container.restarts > 0)) return null;
  const { container, createdAt = 0, lastExitAt } = details;
  const previous = input.healthyContainers.find((other) => other.container.name === container.name);
  const isNew =
    input.containers.some((other) => (other.lastStartAt ?? Infinity) + laterCreationMs < createdAt) ||
    (previous !== undefined && previous.container.id !== container.id);
  const isRestarted = lastExitAt !== undefined;
  const at = isRestarted ? container.startedAt : createdAt || container.startedAt;
  if (at === null || (!isRestarted && !isNew)) return null;

  const platform = input.platform.hosts?.of(container.id) ?? input.platform;
  const skew = await input.unchecked.attempt(`the clock of ${name}`, () => platform.skew());
  const novelties = previous === undefined ? [] : listNovelties(previous, details);
  const event = isRestarted ? 'restarted' : 'got a new container';
  const what = novelties.length === 0 ? event : `${event}, with ${formatList(novelties)}`;
  return { name, what, at: at - (skew?.ms ?? 0) };
}

function listNovelties(previous: ContainerDetails, current: ContainerDetails): readonly string[] {
  const novelties: string[] = [];
  const { image } = current.container;
  if (image !== previous.container.image) novelties.push(`the image ${image} instead of ${previous.container.image}`);
  else if (current.imageId !== previous.imageId) novelties.push(`another build of ${image}`);

  const address = findAddress(current);
  const previousAddress = findAddress(previous);
  if (address && previousAddress && address !== previousAddress)
    novelties.push(`the address ${address} instead of ${previousAddress}`);
  return novelties;
}

async function findPromotion(source: Source, { report, readMessages }: ChangeInput): Promise<Change | null> {
  const { name, system, details } = source;
  if (system === null || !isRunning(source) || findLeaderOf(report, system, name) !== name) return null;

  const log = await readMessages(source);
  const promotion = log?.messages.findLast(({ text }) => promotionPattern.test(text));
  if (!log || !promotion) return null;
  // A cluster may elect a leader at every start.
  const since = (details?.container.startedAt ?? 0) + startupMs;
  return promotion.at < since ? null : { name, what: 'became the leader', at: promotion.at - log.skewMs };
}

/**
 * Finds the IP addresses in `text` that are on the stack's networks, but that no container has. Without a history, only
 * such a message shows that a container's address has changed.
 */
export function listVacantAddresses(text: string, containers: readonly ContainerDetails[]): readonly Fact[] {
  const addresses = containers.flatMap(({ networks }) => networks.map(({ address }) => address ?? ''));
  const toNetwork = (address: string): string => address.replace(/\d+$/, '');
  const vacant = [...new Set(text.match(/\b\d{1,3}(?:\.\d{1,3}){3}\b/g))].filter((address) => {
    // The first address of a network is its gateway's.
    if (addresses.includes(address) || /\.[01]$/.test(address)) return false;
    return addresses.some((used) => toNetwork(used) === toNetwork(address));
  });
  return vacant.map((address) => ({ text: `no running container of the stack has the address ${address}` }));
}

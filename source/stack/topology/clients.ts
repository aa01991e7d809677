/** Places the real clients of one database cluster above the members and proxies that they use. */
import { plural, sanitizeLine } from '../../base/format.ts';
import { isOwnClient, type Link } from '../../model/link.ts';
import type { TopologyLink, TopologyNode } from '../../model/topology.ts';
import type { PlacedMember } from './nodes.ts';

/** `depth` is its tier, counted from the members. */
type PlacedClient = { readonly node: TopologyNode; readonly depth: number; readonly routes: readonly TopologyLink[] };
/** A client's link, with the member or proxy that it leads to. */
type Use = { readonly link: Link; readonly target: PlacedMember; readonly depth: number };

/** More clients in one tier would not fit side by side, so the further healthy ones share a node. */
const maxClientsInTier = 4;

export const clientNode = (
  key: string,
  name: string,
  level: TopologyNode['level'],
  facts: readonly string[] = [],
): TopologyNode => ({
  key: `client:${key}`,
  kind: 'client',
  name: sanitizeLine(name),
  host: null,
  isLeader: false,
  level,
  facts,
});

/** Returns a node for each client, with its routes. `rows` are the members, and then each tier of proxies. */
export function placeClients(
  links: readonly Link[],
  rows: readonly (readonly PlacedMember[])[],
): readonly PlacedClient[] {
  const all = rows.flatMap((row, depth) =>
    row.flatMap((target) =>
      links
        .filter((link) => isOwnClient(link) && link.member === target.name && link.system === target.system)
        .map((link): Use => ({ link, target, depth })),
    ),
  );
  // A client's unused addresses are drawn only if it uses none.
  const isInUse = ({ link }: Use): boolean =>
    link.state === 'connected' || link.state === 'failing' || link.lostAt !== undefined;
  const uses = all.filter(
    (use) => isInUse(use) || !all.some((other) => other.link.client === use.link.client && isInUse(other)),
  );

  return [...Map.groupBy(uses, ({ depth }) => depth)].flatMap(([depth, tier]) => {
    const names = [...new Set(tier.map(({ link }) => link.client))].sort();
    const isHealthy = (name: string): boolean =>
      tier.every((use) => use.link.client !== name || describeUse(use).state === 'ok');
    const folded = names.length > maxClientsInTier ? names.slice(maxClientsInTier - 1).filter(isHealthy) : [];
    const byName = Map.groupBy(tier, ({ link }) =>
      folded.includes(link.client) ? `+${folded.length} more` : link.client,
    );
    return [...byName].map(([name, own]) => placeClient(name, depth, own));
  });
}

function placeClient(name: string, depth: number, uses: readonly Use[]): PlacedClient {
  const routes = uses.map(describeUse);
  const broken = routes.find(({ state }) => state !== 'ok');
  const node = clientNode(`${depth} ${name}`, name, broken ? 'degraded' : 'ok', ['client']);
  // Of several links to one target, a broken one comes last and is kept.
  const byTarget = new Map([...routes, ...(broken ? [broken] : [])].map((route) => [route.to, route]));
  return { node, depth, routes: [...byTarget.values()].map((route) => ({ ...route, from: node.key })) };
}

/** Returns a link's state and label. A member that is gone breaks it at once, before an inspection can confirm that. */
function describeUse({ link, target }: Use): Omit<TopologyLink, 'from'> {
  const to = target.node.key;
  if (target.isGone || link.lostAt !== undefined) return { to, state: 'broken', facts: ['link lost'] };
  if (link.state === 'failing')
    return { to, state: 'broken', facts: [link.problem ? `fails: ${link.problem.step}` : 'failing'] };

  const counts = link.connections ? [plural(link.connections, 'connection')] : [];
  return { to, state: 'ok', facts: [link.state.replace('-', ' '), ...counts] };
}

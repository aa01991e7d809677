/** Draws a cluster with one line for each node, for a small terminal or a large cluster. */
import { formatList } from '../../base/format.ts';
import type { TopologyCluster, TopologyGroup, TopologyLink, TopologyNode } from '../../model/topology.ts';
import { span, spansWidth } from '../../text/spans.ts';
import { type DiagramLine, factCell, linkCells, nameCells, placeCells, titleCells } from './cells.ts';

type FoldedNodes = { readonly shown: readonly TopologyNode[]; readonly hiddenCount: number };

const maxFactWidth = 24;
const maxHostWidth = 16;
const minColumnsForHosts = 76;

/** With `isFolded`, the healthy followers are only counted. */
export function drawList(group: TopologyGroup, columns: number, isFolded: boolean): readonly DiagramLine[] {
  const { tiers, members, routes, replication, coordinators } = group;
  const isUnremarkable = ({ key, level, isLeader }: TopologyNode): boolean =>
    level === 'ok' && !isLeader && [...routes, ...replication].every(({ to, state }) => to !== key || state === 'ok');

  function fold(nodes: readonly TopologyNode[]): FoldedNodes {
    const hidden = isFolded ? nodes.filter(isUnremarkable) : [];
    if (hidden.length < 2) return { shown: nodes, hiddenCount: 0 };
    return { shown: nodes.filter((node) => !hidden.includes(node)), hiddenCount: hidden.length };
  }

  const allNodes = [...tiers.flat(), ...members];
  const nameOf = (key: string | null): string => allNodes.find((node) => node.key === key)?.name ?? '';
  const { shown, hiddenCount } = fold(members);
  // A healthy client is left out of a folded list. If no client is known, a placeholder named `application` stands for
  // them. It has no facts, and is never listed.
  const isListed = ({ kind, level, facts }: TopologyNode): boolean =>
    kind !== 'client' || level !== 'ok' || (!isFolded && facts.length > 0);
  const nodes = [...tiers.flat().filter(isListed), ...shown];

  const longestName = Math.max(0, ...nodes.map(({ name }) => name.length));
  // The width allows for a problem's mark and the leader's star, so that it does not change with the roles.
  const nameWidth = Math.min(Math.floor(columns / 3), longestName + 4);
  const factWidth = Math.min(maxFactWidth, Math.floor(columns / 4));
  const neededHostWidth = Math.max(0, ...nodes.map(({ host }) => (host === null ? 0 : host.length + 1)));
  const hostWidth = columns < minColumnsForHosts ? 0 : Math.min(maxHostWidth, neededHostWidth);
  const linksLeft = 3 + nameWidth + factWidth + hostWidth;

  /** Draws where a replica replicates from, or else where a client or proxy sends its traffic. */
  function drawLinks({ key }: TopologyNode): DiagramLine {
    const upstream = replication.find(({ to }) => to === key);
    if (upstream !== undefined) {
      const [first = '', ...rest] = upstream.facts;
      const facts = [upstream.from === null ? first : `${first} from ${nameOf(upstream.from)}`, ...rest];
      return linkCells({ ...upstream, facts }, '←', columns - linksLeft);
    }

    // Routes with a problem come first.
    const outgoing = routes
      .filter(({ from }) => from === key)
      .sort((a, b) => Number(a.state === 'ok') - Number(b.state === 'ok'));
    const labelOf = ({ facts }: TopologyLink): string => facts[0] ?? '';
    const facts = [...Map.groupBy(outgoing, labelOf)].map(([label, links]) => {
      const targetNames = links.map(({ to }) => nameOf(to));
      return `${formatList(targetNames)} ${label}`;
    });
    return outgoing[0] === undefined ? [] : linkCells({ state: outgoing[0].state, facts }, '→', columns - linksLeft);
  }

  const drawHost = (node: TopologyNode): DiagramLine =>
    hostWidth === 0 ? [] : [factCell({ ...node, level: 'ok', facts: [node.host ?? ''] }, hostWidth - 1)];

  const rows = nodes.map((node) =>
    placeCells([
      [1, nameCells(node, nameWidth)],
      [2 + nameWidth, drawHost(node)],
      [2 + nameWidth + hostWidth, [factCell(node, factWidth)]],
      [linksLeft, drawLinks(node)],
    ]),
  );
  if (hiddenCount > 0) rows.push([span(` +${hiddenCount} healthy`, 'faint')]);

  const coordinatorLines = coordinators.flatMap((cluster) => drawCoordinator(cluster, fold(cluster.members), columns));
  return [titleCells(group, columns), ...rows, ...coordinatorLines];
}

/** Draws the title and the members of a cluster that elects the leader, such as etcd, wrapped to the width. */
function drawCoordinator(
  cluster: TopologyCluster,
  { shown, hiddenCount }: FoldedNodes,
  columns: number,
): DiagramLine[] {
  const names = shown.map((node) => nameCells(node));
  if (hiddenCount > 0) names.push([span(`+${hiddenCount} healthy`, 'faint')]);

  const lines = [[span(' '), ...titleCells(cluster, columns - 1)]];
  for (const name of names) {
    const last = lines.at(-1) ?? [];
    if (spansWidth(last) + 2 + spansWidth(name) <= columns) last.push(span('  '), ...name);
    else lines.push([span('   '), ...name]);
  }
  return lines;
}

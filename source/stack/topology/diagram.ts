/** Draws a database cluster: clients and proxies on top, members side by side, and replication below them. */
import type { TopologyGroup, TopologyLink, TopologyNode } from '../../model/topology.ts';
import { span, spansWidth } from '../../text/spans.ts';
import { truncateEnd, widthOf } from '../../text/text.ts';
import { type DiagramLine, factCell, linkCells, nameCells, placeCells, titleCells } from './cells.ts';
import { bundleWires, drawWires } from './wires.ts';

// Each member gets a slot of equal width. Above the members are the tiers, which are rows of proxies and clients. Links
// between two rows are drawn as wires (box-drawing lines), with an arrow and a label at each target. A node's or link's
// `facts` are short texts, such as its role or lag, the most important first.

/** A node and the columns that it and the labels of its links may use. */
type Slot = { readonly node: TopologyNode; readonly left: number; readonly width: number };

/** The columns at which a link starts and ends. */
type LinkEnds = { readonly from: number; readonly to: number };

const minSlotWidth = 18;
const preferredSlotWidth = 24;
const maxSlotWidth = 28;
const maxProxyWidth = 40;
/** The coordinators are listed at the side, to the right of the members. */
const minSideWidth = 23;
const maxSideWidth = 34;
/** Links attach where a node's name starts. */
const nameIndent = 2;
const linkColumnOf = ({ left }: Slot): number => left + nameIndent;
/** A link's label extends from the link's column to the gap before the next slot. */
const labelWidthOf = ({ width }: Slot): number => width - nameIndent - 1;
/** The columns at a card's right edge that a cascading replica needs for its outgoing link. */
const outletWidth = 3;

/** Allows for a client's indent or a proxy's brackets, and for a gap. */
const minWidthOf = (node: TopologyNode): number => spansWidth(nameCells(node)) + (node.kind === 'client' ? 3 : 5);

const factsWithHost = ({ facts, host }: TopologyNode): readonly string[] =>
  host === null ? facts : [...facts, `on ${host}`];

/** Returns null if the members do not fit side by side. */
export function drawDiagram(group: TopologyGroup, columns: number, isBoxed: boolean): readonly DiagramLine[] | null {
  const count = Math.max(1, group.members.length);
  const spare = columns - count * preferredSlotWidth;
  const sideWidth = group.coordinators.length === 0 ? 0 : Math.max(minSideWidth, Math.min(maxSideWidth, spare));
  const mainWidth = columns - sideWidth;
  const maxWidth = count === 1 ? 2 * maxSlotWidth : maxSlotWidth; // a single member may take two slots
  const width = Math.min(maxWidth, Math.floor(mainWidth / count));
  if (width < minSlotWidth) return null;

  const members = group.members.map((node, index): Slot => ({ node, left: index * width, width }));
  // The tiers are placed from the bottom up, because a node's position depends on its targets.
  const tiers: (readonly Slot[])[] = [members];
  for (const nodes of group.tiers.toReversed())
    tiers.unshift(placeTier(nodes, tiers[0] ?? [], group.routes, mainWidth));
  const upper = tiers.slice(0, -1);
  if (upper.flat().some((slot) => slot.width < minWidthOf(slot.node))) return null;

  const above = upper.flatMap((slots, index) => [
    placeCells(slots.map((slot) => [slot.left, drawUpperNode(slot)])),
    ...drawRoutes(slots, tiers[index + 1] ?? [], group),
  ]);
  const main = [...above, ...drawCards(members, isBoxed), ...drawReplication(members, group)];

  const side = drawCoordinators(group, sideWidth - 1);
  // The coordinators start one row above the members' cards, or higher if they would extend below the diagram.
  const sideTop = Math.max(0, Math.min(above.length - 1, main.length - side.length));
  const usedWidth = Math.max(2 * maxSlotWidth, count * width, ...main.map(spansWidth));
  const sideLeft = Math.min(mainWidth, usedWidth + 2) + 1;
  const body = Array.from({ length: Math.max(main.length, side.length) }, (_, row) =>
    placeCells([
      [0, main[row] ?? []],
      [sideLeft, side[row - sideTop] ?? []],
    ]),
  );
  return [titleCells(group, columns), ...body];
}

/** Places a tier's nodes from left to right. A client stands above its only target, which saves a bend. */
function placeTier(
  nodes: readonly TopologyNode[],
  below: readonly Slot[],
  routes: readonly TopologyLink[],
  columns: number,
): readonly Slot[] {
  const wanted = nodes.map((node) => {
    const targets = below.filter((slot) => routes.some(({ from, to }) => from === node.key && to === slot.node.key));
    const onlyTarget = node.kind === 'client' && targets.length === 1 ? targets[0] : undefined;
    return { node, preferredLeft: onlyTarget?.left ?? 0 };
  });
  const share = Math.min(maxProxyWidth, Math.floor(columns / nodes.length));
  const sorted = wanted.sort((a, b) => a.preferredLeft - b.preferredLeft);
  let end = 0;

  return sorted.map(({ node, preferredLeft }, index): Slot => {
    const needed = node.kind === 'client' ? Math.min(share, minWidthOf(node)) : share;
    // A node moves right towards its target only as far as leaves room for the nodes after it.
    const reservedForRest = share * (sorted.length - index - 1);
    const maxLeft = columns - needed - reservedForRest;
    const left = Math.max(end, Math.min(preferredLeft, maxLeft));
    end = left + needed;
    return { node, left, width: needed };
  });
}

function drawUpperNode({ node, width }: Slot): DiagramLine {
  const name = nameCells(node);
  if (node.kind === 'client') return [span('  '), ...name];

  const facts = factsWithHost(node);
  const room = width - spansWidth(name) - 7; // the brackets and the spaces take 7 columns
  const details = room < 4 || facts.length === 0 ? [] : [span('  '), factCell({ ...node, facts }, room)];
  return [span('[ '), ...name, ...details, span(' ]')];
}

function drawRoutes(sources: readonly Slot[], targets: readonly Slot[], group: TopologyGroup): readonly DiagramLine[] {
  const ends: LinkEnds[] = [];
  for (const { from, to, state } of group.routes) {
    const source = findSlot(sources, from);
    const target = findSlot(targets, to);
    if (source && target && state !== 'broken') ends.push({ from: linkColumnOf(source), to: linkColumnOf(target) });
  }

  // A proxy's row of wires stays while it has no route, so that the members do not move.
  const canBend = targets.length > 1 && sources.some(({ node }) => node.kind !== 'client');
  const isStraight = !canBend && ends.every(({ from, to }) => from === to);
  const wires = isStraight ? [] : drawWires(bundleWires(ends), 'below', 1);
  const labels = targets.map((slot): readonly [number, DiagramLine] => {
    const link = summarizeLinks(group.routes.filter(({ to }) => to === slot.node.key));
    if (link === null) return [0, []];

    // A source in a higher tier gets no wire, so the label names it.
    const unwired = group.tiers.flat().filter(({ key }) => !findSlot(sources, key) && link.sources.includes(key));
    const facts = [...link.facts, ...unwired.map(({ name }) => `from ${name}`)];
    return [linkColumnOf(slot), linkCells({ ...link, facts }, '↓', labelWidthOf(slot))];
  });
  return [...wires.map((text) => [span(text)]), placeCells(labels)];
}

/** Merges the links that lead to one node. A problem hides the links that work. */
function summarizeLinks(links: readonly TopologyLink[]) {
  const bad = links.filter(({ state }) => state !== 'ok');
  const shown = bad.length > 0 ? bad : links;
  const [first] = shown;
  if (first === undefined) return null;
  const facts = shown.length === 1 ? first.facts : [...new Set(shown.flatMap((link) => link.facts.slice(0, 1)))];
  return { state: first.state, facts, sources: shown.map(({ from }) => from) };
}

const findSlot = (slots: readonly Slot[], key: string | null): Slot | undefined =>
  slots.find(({ node }) => node.key === key);

function drawCards(members: readonly Slot[], isBoxed: boolean): readonly DiagramLine[] {
  const showsHost = members.some(({ node }) => node.host !== null);
  const cards = members.map((slot) => ({ left: slot.left, lines: drawCard(slot, isBoxed, showsHost) }));
  const height = cards[0]?.lines.length ?? 0;
  return Array.from({ length: height }, (_, row) =>
    placeCells(cards.map(({ left, lines }) => [left, lines[row] ?? []])),
  );
}

function drawCard({ node, width }: Slot, isBoxed: boolean, showsHost: boolean): readonly DiagramLine[] {
  const innerWidth = width - (isBoxed ? '│  │ ' : '   ').length; // the borders or the indent, and a gap
  const content = [nameCells(node, innerWidth), [factCell(node, innerWidth)]];
  const host = truncateEnd(node.host === null ? '' : `on ${node.host}`, innerWidth);
  if (!isBoxed) {
    if (showsHost) content.push([span(host, 'faint')]);
    return content.map((line) => [span('  '), ...line]);
  }

  const [topLeft, rule, topRight, side, bottomLeft, bottomRight] = node.isLeader ? '╔═╗║╚╝' : '╭─╮│╰╯';
  const roleStyle = node.isLeader ? 'plain' : 'faint';
  const style = node.level === 'down' ? 'bad' : roleStyle;
  const border = (text: string) => span(text, style);
  const drawRule = (length: number): string => (rule ?? '').repeat(length);

  return [
    [
      border(`${topLeft}${rule}`),
      span(host, 'faint'),
      border(`${drawRule(innerWidth + 1 - widthOf(host))}${topRight}`),
    ],
    ...content.map((line) => [
      border(`${side} `),
      ...line,
      span(' '.repeat(innerWidth - spansWidth(line))),
      border(` ${side}`),
    ]),
    [border(`${bottomLeft}${drawRule(innerWidth + 2)}${bottomRight}`)],
  ];
}

function drawReplication(members: readonly Slot[], { replication, tiers }: TopologyGroup): readonly DiagramLine[] {
  // Several members below clients or proxies keep these rows even while they have no replication link.
  if (replication.length === 0 && (members.length < 2 || tiers.length === 0)) return [];

  const incoming = ({ node }: Slot) => replication.find(({ to }) => to === node.key);
  // A cascading replica sends from its right edge, because its own upstream's link takes the usual place.
  const outletOf = (slot: Slot): number => (incoming(slot) ? slot.left + slot.width - outletWidth : linkColumnOf(slot));

  const ends: LinkEnds[] = [];
  for (const { from, to, state } of replication) {
    const source = findSlot(members, from);
    const target = findSlot(members, to);
    if (source && target && state === 'ok') ends.push({ from: outletOf(source), to: linkColumnOf(target) });
  }

  const labels = members.flatMap((slot): (readonly [number, DiagramLine])[] => {
    const link = incoming(slot);
    const isSending = ends.some(({ from }) => from === outletOf(slot));
    return [
      [linkColumnOf(slot), link ? linkCells(link, '↑', labelWidthOf(slot) - (isSending ? outletWidth : 0)) : []],
      [outletOf(slot), isSending ? [span('│')] : []],
    ];
  });
  return [placeCells(labels), ...drawWires(bundleWires(ends), 'above', 1).map((text) => [span(text)])];
}

const drawCoordinators = ({ coordinators }: TopologyGroup, columns: number): readonly DiagramLine[] =>
  coordinators.flatMap((cluster) => [
    titleCells(cluster, columns),
    ...cluster.members.map((node): DiagramLine => {
      const name = nameCells(node, columns - 8);
      const facts = factsWithHost(node);
      return [span(' '), ...name, span(' '), factCell({ ...node, facts }, columns - spansWidth(name) - 2)];
    }),
  ]);

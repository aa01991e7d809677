import type { Topology, TopologyGroup } from '../../model/topology.ts';
import type { DiagramLine } from './cells.ts';
import { drawDiagram } from './diagram.ts';
import { drawList } from './list.ts';

/**
 * The forms of a group, from the largest to the smallest: a diagram with boxes, one without, a full list, and a list
 * that only counts the healthy followers.
 */
const forms: readonly ((group: TopologyGroup, columns: number) => readonly DiagramLine[] | null)[] = [
  (group, columns) => drawDiagram(group, columns, true),
  (group, columns) => drawDiagram(group, columns, false),
  (group, columns) => drawList(group, columns, false),
  (group, columns) => drawList(group, columns, true),
];

/** Draws each group in the largest form that fits, shrinking the last groups first. Even the smallest may exceed `maxLines`. */
export function drawTopology(topology: Topology, columns: number, maxLines: number): readonly DiagramLine[] {
  const [largestForm, ...smallerForms] = forms;
  // `lines` is null while no form has fitted the width.
  const drawings = topology.map((group) => ({ group, lines: largestForm?.(group, columns) ?? null }));
  const height = (): number => drawings.reduce((sum, { lines }) => sum + (lines?.length ?? 0), 0);

  for (const form of smallerForms) {
    for (const drawing of drawings.toReversed()) {
      const mustShrink = drawing.lines === null || height() > maxLines;
      if (mustShrink) drawing.lines = form(drawing.group, columns) ?? drawing.lines;
    }
  }

  const hasRoomForGaps = height() + drawings.length - 1 <= maxLines;
  const output: DiagramLine[] = [];
  for (const [index, { lines }] of drawings.entries()) {
    if (index > 0 && hasRoomForGaps) output.push([]);
    output.push(...(lines ?? []));
  }
  return output;
}

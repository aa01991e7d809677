import type { Topology } from '../../model/topology.ts';
import { drawTopology } from '../../stack/topology/draw.ts';
import type { DrillReport } from '../../systems/kit/drills/types.ts';
import { escapeMarkup } from './markup.ts';

const columns = 110;

/** Renders the screen's diagram of the stack before the fault, at its worst, and at the end. */
export function renderTopologies({ topology }: DrillReport, heading: 'h2' | 'h3'): string {
  if (topology === undefined) return '';
  const moments = [
    ['Before the fault', topology.before],
    ['At its worst', topology.during],
    ['At the end', topology.after],
  ] as const;
  const figures = moments.map(([caption, groups]) =>
    groups === null ? '' : `<figure><figcaption>${caption}</figcaption><pre>${renderDiagram(groups)}</pre></figure>`,
  );
  return `<section class="system topology"><${heading}>Topology</${heading}>${figures.join('')}</section>`;
}

const renderDiagram = (topology: Topology): string =>
  drawTopology(topology, columns, Number.POSITIVE_INFINITY)
    .map((line) =>
      line
        .map(({ text, style }) =>
          style === 'plain' ? escapeMarkup(text) : `<span class="${style}">${escapeMarkup(text)}</span>`,
        )
        .join(''),
    )
    .join('\n');

/** Decides where each pane goes. Contents are ignored, so that panes do not move as the data changes. */
import { isOptionalPane, systemPanes } from '../../keys/panes.ts';
import type { PaneId } from '../../systems/contract/pane.ts';

/** A horizontal band of the screen, made of columns of stacked panes. */
export type Band = readonly { readonly width: number; readonly panes: readonly PaneId[] }[];

/**
 * The terminal widths from which clusters stand side by side, columns get widths by their weights instead of equal
 * ones, and the containers of a stack without clusters stand beside the other panes.
 */
const minWidth = { clustersInColumns: 76, weightedColumns: 100, twoHalves: 170 };

/** Groups panes into bands. The log never shares a band: its lines are long, and terminals scroll only whole rows. */
export function arrangePanes(panes: readonly PaneId[], columns: number, hasClusters: boolean): readonly Band[] {
  const select = (...ids: readonly PaneId[]) => ids.filter((id) => panes.includes(id));
  const systems = select(...systemPanes.map(({ id }) => id));
  // Each entry is a pair of columns, left and right.
  const twoColumnBands: PaneId[][][] = [];

  if (!hasClusters && columns >= minWidth.twoHalves && panes.includes('containers')) {
    twoColumnBands.push([['containers'], [...systems, ...select('timeline')]]);
    if (panes.includes('log')) twoColumnBands.push([select('statements'), select('clients')]);
  } else if (hasClusters && columns >= minWidth.clustersInColumns) {
    // etcd, Patroni and Redis share one band, and the optional panes another. The last pane of each is on the right.
    const main = select(...systemPanes.filter((pane) => !isOptionalPane(pane)).map(({ id }) => id));
    const optional = systems.filter((id) => !main.includes(id));
    twoColumnBands.push(...[main, optional].map((row) => [row.slice(0, -1), row.slice(-1)]));
  }

  // Any other pane gets a band of its own. The set keeps a shared band once, at the place of its first pane.
  const bands = new Set(panes.map((pane) => twoColumnBands.find((band) => band.flat().includes(pane)) ?? [[pane]]));
  return [...bands].map((band) => divideWidth(band, columns));
}

function divideWidth([left = [], right = []]: readonly (readonly PaneId[])[], columns: number): Band {
  if (left.length === 0 || right.length === 0) return [{ width: columns, panes: [...left, ...right] }];

  const share = columns < minWidth.weightedColumns ? 0.5 : weigh(left) / (weigh(left) + weigh(right));
  const width = Math.floor(columns * share);
  return [
    { width, panes: left },
    { width: columns - width, panes: right },
  ];
}

const containersWeight = 1.7;

function weigh(panes: readonly PaneId[]): number {
  if (panes.includes('containers')) return containersWeight;
  return Math.max(1, ...systemPanes.filter(({ id }) => panes.includes(id)).map(({ weight = 1 }) => weight));
}

/**
 * Decides how many lines each pane of the overview gets. arrangement.ts decides where the panes are. Each pane states
 * what it has to show (its *need*), and the lines are then granted to a list of *claims*, most important first.
 */

import type { PaneId } from '../../systems/contract/pane.ts';
import type { FrameStyle } from '../../text/box.ts';
import { arrangePanes, type Band } from './arrangement.ts';

/** A pane and its height in lines. A `summary` is collapsed to one line. */
export type PaneSlot = { readonly pane: PaneId; readonly lines: number; readonly form: 'pane' | 'summary' };

/** A horizontal band of the screen, made of columns of stacked panes. */
export type LayoutBand = {
  readonly columns: readonly { readonly width: number; readonly slots: readonly PaneSlot[] }[];
  /** Panes without borders are kept apart by a vertical line, which is one character wide. */
  readonly hasDivider?: boolean;
};

export type PaneLayout = {
  readonly frame: FrameStyle;
  readonly bands: readonly LayoutBand[];
  /** The panes that are open, or will be as soon as they have a row. */
  readonly open: readonly PaneId[];
};

export const minTerminalSize = { columns: 60, rows: 15 } as const;
export const isTooSmall = ({ columns, rows }: Readonly<{ columns: number; rows: number }>): boolean =>
  columns < minTerminalSize.columns || rows < minTerminalSize.rows;

/** Chooses the border style of panes for a terminal size. */
export const frameStyleFor = ({ columns, rows }: { readonly columns: number; readonly rows: number }): FrameStyle =>
  columns >= 100 && rows >= 32 ? 'boxed' : 'ruled';

/** What a pane has to show. Its lines include headings, but not the frame. */
export type PaneNeed = {
  readonly pane: PaneId;
  /**
   * `services` is the containers pane. A system's pane is a `cluster` if it has several members, and otherwise a
   * `server`. The timeline, the clients, the statements and the errors are `other`.
   */
  readonly kind: 'services' | 'cluster' | 'server' | 'log' | 'other';
  /** 0 if the pane is empty. */
  readonly lines: number;
  /** The lines needed if services that are not started, or that a cluster's pane also shows, are left out. */
  readonly essentialLines: number;
  readonly hasProblem: boolean;
};

export type LayoutOptions = {
  readonly columns: number;
  /** Height of the whole terminal, which determines the layout style. `lines` is the height left for panes. */
  readonly rows: number;
  readonly lines: number;
  /** From the top of the screen to the bottom. */
  readonly needs: readonly PaneNeed[];
  readonly focused: PaneId;
  /** The pane that gets any lines left over. It is shown even if it is empty. */
  readonly filler: PaneId;
  readonly zoomed: boolean;
};

/** A request for `most` lines of content, which is refused unless `least` fit. 0 lines are a one-line summary. */
type Claim = { readonly pane: PaneId; readonly least: number; readonly most: number };

/** A heading and three rows. */
const shortTableLines = 4;
const logLines = { short: 3, useful: 5, comfortable: 12 };

/**
 * Lists the panes' requests for lines, which are granted in this order until the screen is full. A pane appears several
 * times, asking for more each time. In general, problems come first, then services, clusters and the log.
 */
function listClaims({ needs, focused, filler, lines }: LayoutOptions): readonly Claim[] {
  const shown = needs.filter((need) => need.lines > 0 || [focused, filler, 'statements'].includes(need.pane));
  const ofKind = (kind: PaneNeed['kind']) => shown.filter((need) => need.kind === kind);
  const services = ofKind('services');
  const clusters = ofKind('cluster');
  const servers = ofKind('server');
  const log = ofKind('log');
  const others = ofKind('other');
  const focus = shown.filter(({ pane }) => pane === focused);
  const troubled = shown.filter(({ hasProblem }) => hasProblem);
  const troubledClusters = clusters.filter(({ hasProblem }) => hasProblem);

  // The four kinds of claim: the title line alone, all lines or none, up to a limit, and only the essential lines.
  const summary = ({ pane }: PaneNeed): Claim => ({ pane, least: 0, most: 0 });
  const whole = ({ pane, lines }: PaneNeed): Claim => ({ pane, least: lines, most: lines });
  const upTo = (limit: number) => (need: PaneNeed) => {
    // The statements pane ignores its row count, which changes often and is polled only while the pane is open.
    const most = need.pane === 'statements' ? limit : Math.max(1, Math.min(limit, need.lines));
    return { pane: need.pane, least: need.kind === 'log' ? 1 : Math.min(2, most), most };
  };
  const essential = (limit: number) => (need: PaneNeed) =>
    upTo(Math.max(shortTableLines, Math.min(limit, need.essentialLines)))(need);
  const halfScreen = Math.floor(lines / 2) - 2;
  const hasClusters = clusters.length > 0;

  return [
    // First, open the focused pane, and show at least the titles of the panes that matter most.
    focus.map(upTo(shortTableLines)),
    [...troubled, ...services, ...clusters].map(summary),
    focus
      .filter(({ kind }) => kind !== 'services')
      .map((need) => upTo(need.kind === 'other' ? halfScreen : lines)(need)),

    // Then show the services and the members. With clusters, the services get at most a third of the screen at first,
    // so that many applications cannot displace a cluster.
    services.map(essential(hasClusters ? Math.floor(lines / 3) : lines)),
    hasClusters ? servers.map(summary) : [],
    hasClusters ? others.filter(({ pane }) => pane === 'timeline').map(summary) : [],
    [...troubledClusters, ...clusters].map(whole),
    services.map(essential(lines)),
    hasClusters ? [] : log.map(upTo(2)),
    servers.map(summary),
    hasClusters ? services.map(whole) : [],

    // Then let the log and the other panes with problems grow. Without a log, the remaining panes take its room.
    log.map(upTo(hasClusters ? logLines.short : logLines.useful)),
    troubled.filter(({ kind }) => kind !== 'cluster').map(upTo(shortTableLines)),
    log.length === 0 ? [...servers.map(whole), ...others.map(upTo(2))] : log.map(upTo(logLines.useful)),
    (hasClusters ? clusters : services).map(upTo(lines)),
    others.filter(({ pane }) => pane !== 'statements').map(summary),
    log.map(upTo(Math.max(halfScreen, logLines.comfortable))),

    // Last, open the timeline and the activity panes.
    others.map(upTo(shortTableLines)),
    log.length === 0 ? others.map(upTo(halfScreen)) : [],
  ].flat();
}

/** Divides the screen among the panes. The bands fill it exactly, and the focused pane is always open. */
export function layOutPanes(options: LayoutOptions): PaneLayout {
  const { columns, lines, needs, focused, filler, zoomed } = options;
  const frame = frameStyleFor(options);
  if (zoomed) {
    const slots = [{ pane: focused, lines, form: 'pane' } as const];
    return { frame, bands: [{ columns: [{ width: columns, slots }] }], open: [focused] };
  }

  const panes = needs.map(({ pane }) => pane);
  const hasClusters = needs.some(({ kind }) => kind === 'cluster');
  const room = new Room(arrangePanes(panes, columns, hasClusters), lines, frame);
  for (const claim of listClaims(options)) room.grant(claim);
  const open = panes.filter((pane) => room.isOpen(pane));

  // An empty pane gives back the room that it has claimed. The filler, or else the focused pane, takes all that is
  // left.
  for (const { pane, lines } of needs) if (lines === 0 && pane !== focused && pane !== filler) room.release(pane);
  for (const pane of [filler, focused]) room.grant({ pane, least: 1, most: lines });
  return { frame, bands: room.toBands(), open };
}

const sum = (values: readonly number[]): number => values.reduce((total, value) => total + value, 0);

/** The heights that have been granted so far. A pane grows at no cost while the column beside it is taller. */
class Room {
  readonly #bands: readonly Band[];
  readonly #lines: number;
  readonly #frameLines: number;
  readonly #heights = new Map<PaneId, number>();

  constructor(bands: readonly Band[], lines: number, frame: FrameStyle) {
    this.#bands = bands;
    this.#lines = lines;
    this.#frameLines = frame === 'boxed' ? 2 : 1;
  }

  /** Grants as much of the claim as fits, unless that is less than `least`. A pane never shrinks. */
  grant({ pane, least, most }: Claim): void {
    const band = this.#bands.find((columns) => columns.some(({ panes }) => panes.includes(pane))) ?? [];
    const column = band.find(({ panes }) => panes.includes(pane))?.panes ?? [];
    const otherBands = sum(this.#bands.filter((other) => other !== band).map((other) => this.#heightOfBand(other)));
    const available = this.#lines - otherBands - this.#heightOf(column.filter((other) => other !== pane));

    const toHeight = (content: number): number => (content === 0 ? 1 : content + this.#frameLines);
    const height = Math.min(available, toHeight(most));
    if (height >= toHeight(least) && height > this.#heightOf([pane])) this.#heights.set(pane, height);
  }

  release(pane: PaneId): void {
    this.#heights.delete(pane);
  }

  isOpen(pane: PaneId): boolean {
    return this.#heightOf([pane]) > 1;
  }

  /** Returns the result without the panes that got no room. A column that is alone in its band takes the full width. */
  toBands(): readonly LayoutBand[] {
    const bands: LayoutBand[] = [];
    for (const band of this.#bands) {
      const used = band.filter(({ panes }) => this.#heightOf(panes) > 0);
      const hasDivider = used.length > 1 && this.#frameLines === 1;
      const columns = used.map(({ width, panes }, index) => ({
        width: used.length === 1 ? sum(band.map((column) => column.width)) : width - (hasDivider ? index : 0),
        slots: this.#toSlots(panes, this.#heightOfBand(band)),
      }));
      if (columns.length > 0) bands.push({ columns, hasDivider });
    }
    return bands;
  }

  /** The last pane of a column takes the lines by which the column is shorter than its band. */
  #toSlots(column: readonly PaneId[], height: number): readonly PaneSlot[] {
    const panes = column.filter((pane) => this.#heights.has(pane));
    return panes.map((pane) => {
      const lines = this.#heightOf([pane]) + (pane === panes.at(-1) ? height - this.#heightOf(panes) : 0);
      return { pane, lines, form: this.isOpen(pane) || lines >= this.#frameLines + 2 ? 'pane' : 'summary' };
    });
  }

  #heightOf(panes: readonly PaneId[]): number {
    return panes.reduce((total, pane) => total + (this.#heights.get(pane) ?? 0), 0);
  }

  #heightOfBand(band: Band): number {
    return Math.max(...band.map(({ panes }) => this.#heightOf(panes)));
  }
}

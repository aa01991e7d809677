/**
 * Decides where the overview's panes are, and how large. The inputs are the terminal, the project's services and the
 * user's focus. Health, errors and events are not among them, so nothing moves when something goes wrong.
 */

import type { PaneId } from '../../systems/contract/pane.ts';
import type { FrameStyle } from '../../text/box.ts';

/** A pane's place in a band. A `line` is the pane's title alone. `half` is set if the pane is drawn as two. */
export type PaneSlot = Readonly<{ pane: PaneId; columns: number; form: 'open' | 'line'; half?: 0 | 1 }>;

/** Rows of the screen that hold one pane, or two side by side. */
export type LayoutBand = {
  readonly lines: number;
  readonly slots: readonly PaneSlot[];
  /** Panes without borders are kept apart by a vertical line, which is one character wide. */
  readonly hasDivider: boolean;
};

export const minTerminalSize = { columns: 60, rows: 15 } as const;
export const isTooSmall = ({ columns, rows }: Readonly<{ columns: number; rows: number }>): boolean =>
  columns < minTerminalSize.columns || rows < minTerminalSize.rows;

/** Chooses the border style of panes for a terminal size. */
export const frameStyleFor = ({ columns, rows }: { readonly columns: number; readonly rows: number }): FrameStyle =>
  columns >= 100 && rows >= 32 ? 'boxed' : 'ruled';

export type PaneShape = {
  readonly pane: PaneId;
  /**
   * `services` is the containers pane. A system's pane is a `cluster` if it has several members, and otherwise a
   * `server`. A `stream` is a list of any length: the log, the timeline, the errors, the statements or the clients.
   */
  readonly kind: 'services' | 'cluster' | 'server' | 'stream';
  /** The lines of a table that has all its members, with headings. A stream has none. */
  readonly lines?: number;
  /** Set if the pane can be drawn as two halves side by side: the lines of the longer one. */
  readonly halfLines?: number | undefined;
};

export type LayoutOptions = {
  readonly columns: number;
  /** Height of the whole terminal. `lines` is the height left for panes. */
  readonly rows: number;
  readonly lines: number;
  /** From the top of the screen to the bottom. */
  readonly shapes: readonly PaneShape[];
  /** The stream that gets the lines left over. It is the log if there is one. */
  readonly filler: PaneId;
  /** False for a stack that is watched for its clusters, rather than for its application's log. */
  readonly isOrdinary: boolean;
  readonly focused: PaneId;
  readonly zoomed: boolean;
};

/** An open pane's lines of content, or a title line of its own, or one that it shares with its neighbour. */
type Size = number | 'line' | 'shared';

/** A heading and three rows, and on a tall terminal two more. */
const countStreamLines = (rows: number): number => (rows >= 50 ? 6 : 4);
const minFillerLines = 3;
/** A pane that does not fit whole must have a heading and this many rows to be worth opening. */
const minTableLines = 3;
/** From this width on, two tables stand side by side. From the second on, the right one is wider, for Patroni's sake. */
const minWidth = { pairs: 76, unevenPairs: 100 };

/** Divides the screen among the panes. The bands fill it exactly, and the focused pane is always open. */
export function layOutPanes(options: LayoutOptions): readonly LayoutBand[] {
  const { columns, lines, shapes, filler, focused, zoomed } = options;
  if (zoomed) return [{ lines, slots: [{ pane: focused, columns, form: 'open' }], hasDivider: false }];

  const room = new Room(options);
  showMembers(room, options);
  shareRest(room, options);
  const focus = shapes.find(({ pane }) => pane === focused);
  if (focus !== undefined && focused !== filler) room.openForFocus(focus);
  return room.toBands();
}

const ofKind = ({ shapes }: LayoutOptions, ...kinds: PaneShape['kind'][]): readonly PaneShape[] =>
  shapes.filter(({ kind }) => kinds.includes(kind));

/** Returns those of the named streams that the screen has, apart from the filler. */
const findStreams = ({ shapes, filler }: LayoutOptions, ...ids: PaneId[]): readonly PaneShape[] =>
  ids.flatMap((id) => shapes.filter(({ pane }) => pane === id && pane !== filler));

/**
 * Every service and every member is visible before anything else is. Services that cannot all be shown scroll, and then
 * displace neither a cluster nor the last third of the screen.
 */
function showMembers(room: Room, options: LayoutOptions): void {
  const services = ofKind(options, 'services');
  const third = Math.floor(options.lines / 3);
  const keep = minFillerLines + room.frameLines;
  room.set(
    [...ofKind(options, 'services', 'cluster', 'server'), ...findStreams(options, 'timeline', 'errors')],
    'shared',
  );
  for (const shape of services) room.open(shape, { keep: 0, most: Math.max(minTableLines, third - room.frameLines) });
  for (const shape of ofKind(options, 'cluster'))
    room.open(shape, { keep, least: Math.min(room.linesOf(shape), third) });
  for (const shape of services) {
    room.open(shape, { keep: third });
    room.open(shape, { keep, least: room.linesOf(shape) });
  }
}

/** The log of an ordinary project keeps half of the terminal. What remains goes to the other panes, in this order. */
function shareRest(room: Room, options: LayoutOptions): void {
  const { rows, lines, filler, isOrdinary } = options;
  const streams = (...ids: PaneId[]) => findStreams(options, ...ids);
  const half = Math.ceil(rows / 2) + room.frameLines;
  const isAboutLog = isOrdinary && filler === 'log';
  const keep = isAboutLog ? half : Math.max(minFillerLines + room.frameLines, Math.floor(lines / 4));
  if (!isAboutLog) for (const shape of ofKind(options, 'server')) room.open(shape, { keep });

  const groups = [ofKind(options, 'cluster', 'server'), streams('timeline', 'errors')];
  for (const group of isOrdinary ? groups.toReversed() : groups) room.giveOwnLines(group, keep);
  room.giveOwnLines(streams('statements', 'clients'), keep);

  if (isOrdinary) {
    for (const shape of streams('statements', 'errors', 'clients', 'timeline'))
      room.open(shape, { keep, least: room.linesOf(shape) });
    return;
  }
  for (const shape of streams('timeline')) room.open(shape, { keep });
  for (const shape of streams('errors')) room.open(shape, { keep: half });
}

type Row = { readonly panes: readonly PaneShape[]; readonly isOpen: boolean; readonly lines: number };

/** The sizes of the panes so far. The filler has whatever they leave. */
class Room {
  readonly frameLines: number;
  readonly #options: LayoutOptions;
  #sizes: ReadonlyMap<PaneId, Size> = new Map();
  /** The pane that is open only for the focus. It has its rows to itself, so that no other pane changes its width. */
  #borrower: PaneShape | null = null;

  constructor(options: LayoutOptions) {
    this.#options = options;
    this.frameLines = frameStyleFor(options) === 'boxed' ? 2 : 1;
  }

  /** The lines of content that a pane has when it is fully open. */
  linesOf(shape: PaneShape): number {
    return (this.#isHalved(shape) ? shape.halfLines : shape.lines) ?? countStreamLines(this.#options.rows);
  }

  /** Changes the panes' size, unless that would leave the filler fewer than `keep` lines. */
  set(shapes: readonly PaneShape[], size: Size, keep = -Infinity): boolean {
    const before = this.#sizes;
    this.#sizes = new Map([...before, ...shapes.map(({ pane }) => [pane, size] as const)]);
    const fits = this.#countFillerLines() >= keep;
    if (!fits) this.#sizes = before;
    return fits;
  }

  giveOwnLines(shapes: readonly PaneShape[], keep: number): void {
    const closed = shapes.filter((shape) => this.#openLinesOf(shape) === 0);
    this.set(closed, 'line', keep);
  }

  /** Opens a pane as far as it fits, but with at least `least` lines. A pane never shrinks. */
  open(shape: PaneShape, limits: Readonly<{ keep: number; least?: number; most?: number }>): void {
    const { keep, least = Math.min(minTableLines, this.linesOf(shape)), most = this.#options.lines } = limits;
    const fewest = Math.max(least, this.#openLinesOf(shape) + 1);
    for (let lines = Math.min(most, this.linesOf(shape)); lines >= fewest; lines -= 1)
      if (this.set([shape], lines, keep)) return;
  }

  /** A closed pane that the user goes to borrows from the filler, and takes all of it if too little would remain. */
  openForFocus(shape: PaneShape): void {
    if (this.#openLinesOf(shape) > 0) return;

    this.#borrower = shape;
    this.set([shape], 1);
    const all = 1 + this.#countFillerLines();
    const wanted = shape.kind === 'stream' ? Math.max(this.linesOf(shape), Math.floor(all / 2)) : this.linesOf(shape);
    this.set([shape], all - wanted > this.frameLines ? wanted : all);
  }

  toBands(): readonly LayoutBand[] {
    const { columns } = this.#options;
    return this.#listRows(this.#countFillerLines()).map(({ panes, isOpen, lines }) => {
      const form = isOpen ? 'open' : 'line';
      const parts = panes.flatMap((shape): Pick<PaneSlot, 'pane' | 'half'>[] =>
        isOpen && this.#isHalved(shape) ? ([0, 1] as const).map((half) => ({ pane: shape.pane, half })) : [shape],
      );
      const hasDivider = parts.length > 1 && isOpen && this.frameLines === 1;
      const left = Math.floor(columns * (columns < minWidth.unevenPairs ? 0.5 : 0.45));
      const widths = parts.length === 1 ? [columns] : [left, columns - left - Number(hasDivider)];
      const slots = parts.map(({ pane, half }, index): PaneSlot => {
        return { pane, form, columns: widths[index] ?? columns, ...(half !== undefined && { half }) };
      });
      return { lines, slots, hasDivider };
    });
  }

  #openLinesOf({ pane }: PaneShape): number {
    const size = this.#sizes.get(pane);
    return typeof size === 'number' ? size : 0;
  }

  #isHalved({ halfLines }: PaneShape): boolean {
    return halfLines !== undefined && this.#options.columns >= minWidth.pairs;
  }

  #countFillerLines(): number {
    return this.#listRows(0).reduce((left, { lines }) => left - lines, this.#options.lines);
  }

  /** Keeps the panes in their order, from left to right and then down, so that their keys read in order too. */
  #listRows(fillerLines: number): readonly Row[] {
    const { shapes, filler } = this.#options;
    const rows: Row[] = [];
    let awaited: string | null = null;
    for (const shape of shapes) {
      const size =
        shape.pane === filler && fillerLines > 0 ? fillerLines - this.frameLines : this.#sizes.get(shape.pane);
      if (size === undefined) continue;

      const isOpen = typeof size === 'number';
      const lines = isOpen ? size + this.frameLines : 1;
      const pairing = this.#findPairing(shape, size);
      const left: Row | undefined = pairing !== null && pairing === awaited ? rows.pop() : undefined;
      rows.push({ panes: [...(left?.panes ?? []), shape], isOpen, lines: Math.max(lines, left?.lines ?? 0) });
      awaited = left === undefined ? pairing : null;
    }
    return rows;
  }

  /** Two neighbours with the same result stand side by side. The log never does: terminals scroll only whole rows. */
  #findPairing(shape: PaneShape, size: Size): string | null {
    const isSystem = shape.kind === 'cluster' || shape.kind === 'server';
    if (shape === this.#borrower) return null;
    if (size === 'shared') return isSystem ? 'lines of systems' : 'lines of streams';
    return isSystem && size !== 'line' && !this.#isHalved(shape) && this.#options.columns >= minWidth.pairs
      ? 'tables'
      : null;
  }
}

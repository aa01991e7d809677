import type { GraphBucket } from './graph.ts';

/** Bits of the eight dots of a cell, the lowest row first (Unicode, Braille Patterns). */
const bits = [
  [0x40, 0x80],
  [0x04, 0x20],
  [0x02, 0x10],
  [0x01, 0x08],
] as const;

/**
 * Draws a line graph in braille, with 2 × 4 dots per cell. Each dot column spans the minimum to the maximum of its
 * interval, so that short spikes and dips stay visible, and connects to the previous column. Values are fractions of
 * the height.
 */
export function drawBrailleGraph(dots: readonly GraphBucket[], lines: number): readonly string[] {
  const height = lines * 4;
  const cells = Array.from({ length: lines }, () => new Uint8Array(Math.ceil(dots.length / 2)));
  const rowOf = (share: number): number => Math.round(share * (height - 1));
  let before: { readonly low: number; readonly high: number } | null = null;
  for (const [column, dot] of dots.entries()) {
    if (dot === null) {
      before = null;
      continue;
    }
    const [low, high] = [rowOf(dot.min), rowOf(dot.max)];
    const from = before === null ? low : Math.min(low, before.high + 1);
    const to = before === null ? high : Math.max(high, before.low - 1);
    for (let row = from; row <= to; row += 1) {
      const cell = cells[lines - 1 - (row >> 2)];
      if (cell) cell[column >> 1] = (cell[column >> 1] ?? 0) | (bits[row & 3]?.[column & 1] ?? 0);
    }
    before = { low, high };
  }
  // Use a space instead of the empty braille pattern, which some fonts draw visibly.
  return cells.map((row) => [...row].map((cell) => (cell === 0 ? ' ' : String.fromCharCode(0x2800 + cell))).join(''));
}

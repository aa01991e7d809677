import type { GraphBucket } from './graph.ts';

const bars = [...' ▁▂▃▄▅▆▇█'];

/** Draws the means as bars in eighths of a line, for terminals without braille. Zero is drawn as the thinnest bar. */
export function drawBlockGraph(dots: readonly GraphBucket[], lines: number): readonly string[] {
  const eighths = dots.map((dot) => (dot === null ? 0 : Math.max(1, Math.round(dot.mean * lines * 8))));
  return Array.from({ length: lines }, (_, line) => {
    const below = 8 * (lines - 1 - line);
    return eighths.map((height) => bars[Math.min(8, Math.max(0, height - below))] ?? ' ').join('');
  });
}

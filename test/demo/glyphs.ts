import { readFileSync } from 'node:fs';
import opentype, { type Font } from 'opentype.js';
import { shapeOf } from './shapes.ts';

/** How much of each pixel of a cell is covered, 0 to 1, row by row. */
export type Coverage = Float32Array;
export type Glyphs = {
  readonly cellWidth: number;
  readonly cellHeight: number;
  /** Throws if the font lacks the character, rather than leaving a gap in the picture. */
  readonly of: (character: string, bold: boolean) => Coverage;
};

/** Loads DejaVu Sans Mono for a cell width in pixels. Lines, blocks and braille are drawn directly so that cells join up. */
export function openGlyphs(cellWidth: number): Glyphs {
  const cellHeight = cellWidth * 2;
  const [regular, bold] = [
    import.meta.resolve('dejavu-fonts-ttf/ttf/DejaVuSansMono.ttf'),
    import.meta.resolve('dejavu-fonts-ttf/ttf/DejaVuSansMono-Bold.ttf'),
  ].map(fontOf);
  const known = new Map<string, Coverage>();
  return {
    cellWidth,
    cellHeight,
    of(character, isBold) {
      const key = `${isBold}${character}`;
      let coverage = known.get(key);
      if (coverage === undefined) {
        const shape = shapeOf(character, cellWidth, cellHeight);
        const font = isBold ? bold : regular;
        if (font === undefined) throw new Error('no font');
        coverage = shape ?? rasterizeGlyph(font, character, cellWidth, cellHeight);
        known.set(key, coverage);
      }
      return coverage;
    },
  };
}

function fontOf(address: string): Font {
  const { buffer, byteOffset, byteLength } = readFileSync(new URL(address));
  return opentype.parse(buffer.slice(byteOffset, byteOffset + byteLength));
}

function rasterizeGlyph(font: Font, character: string, width: number, height: number): Coverage {
  const glyph = font.charToGlyph(character);
  if (glyph.index === 0) throw new Error(`the font has no ${character}`);
  const size = (width * font.unitsPerEm) / (font.charToGlyph('M').advanceWidth ?? 1);
  const inked = ((font.ascender - font.descender) * size) / font.unitsPerEm;
  const baseline = Math.round((height - inked) / 2 + (font.ascender * size) / font.unitsPerEm);
  const area = accumulator(width, height);
  let [x, y, startX, startY] = [0, 0, 0, 0];
  const line = (toX: number, toY: number) => {
    area.line(x, y, toX, toY);
    [x, y] = [toX, toY];
  };
  for (const command of glyph.getPath(0, baseline, size).commands) {
    if (command.type === 'M') [x, y, startX, startY] = [command.x, command.y, command.x, command.y];
    else if (command.type === 'L') line(command.x, command.y);
    else if (command.type === 'Q') {
      const [fromX, fromY] = [x, y];
      for (let step = 1; step <= 8; step++) {
        const t = step / 8;
        const at = (from: number, by: number, to: number) => (1 - t) ** 2 * from + 2 * t * (1 - t) * by + t * t * to;
        line(at(fromX, command.x1, command.x), at(fromY, command.y1, command.y));
      }
    } else if (command.type === 'Z') line(startX, startY);
  }
  return area.coverage();
}

/**
 * Rasterizes outlines with exact coverage: each line adds the signed area to its right to the pixels it crosses, and a
 * running sum along each row gives the coverage (as in font-rs, github.com/raphlinus/font-rs).
 */
function accumulator(width: number, height: number) {
  const stride = width + 1; // the extra column keeps overflow out of the next row
  const sums = new Float32Array(stride * height);
  const add = (index: number, value: number) => {
    sums[index] = (sums[index] ?? 0) + value;
  };
  const clamp = (value: number) => Math.min(Math.max(value, 0), width - 0.001);
  return {
    line(x0: number, y0: number, x1: number, y1: number): void {
      if (y0 === y1) return;
      const direction = y0 < y1 ? 1 : -1;
      const [topX, topY, bottomX, bottomY] = y0 < y1 ? [x0, y0, x1, y1] : [x1, y1, x0, y0];
      const slope = (bottomX - topX) / (bottomY - topY);
      for (let row = Math.max(0, Math.floor(topY)); row < Math.min(height, Math.ceil(bottomY)); row++) {
        const from = Math.max(topY, row);
        const to = Math.min(bottomY, row + 1);
        const a = clamp(topX + (from - topY) * slope);
        const b = clamp(topX + (to - topY) * slope);
        const [left, right] = a < b ? [a, b] : [b, a];
        // For each pixel crossed, add the fraction of it that lies to the right of the line.
        for (let column = Math.floor(left); column <= Math.floor(right); column++) {
          const [l, r] = [Math.max(left, column), Math.min(right, column + 1)];
          const share = right > left ? ((r - l) / (right - left)) * (to - from) : to - from;
          const inside = column + 1 - (l + r) / 2;
          add(row * stride + column, direction * share * inside);
          add(row * stride + column + 1, direction * share * (1 - inside));
        }
      }
    },
    coverage(): Coverage {
      const out = new Float32Array(width * height);
      for (let row = 0; row < height; row++) {
        let sum = 0;
        for (let column = 0; column < width; column++) {
          sum += sums[row * stride + column] ?? 0;
          out[row * width + column] = Math.min(1, Math.abs(sum));
        }
      }
      return out;
    },
  };
}

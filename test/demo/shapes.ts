type Inside = (x: number, y: number) => boolean;

const samples = 4;

/** Lines from the middle of a cell to its sides, as bits: left, up, right, down. */
const lines: Readonly<Record<string, number>> = {
  '─': 0b1010,
  '│': 0b0101,
  '┌': 0b0011,
  '┐': 0b1001,
  '└': 0b0110,
  '┘': 0b1100,
  '├': 0b0111,
  '┤': 0b1101,
  '┬': 0b1011,
  '┴': 0b1110,
  '┼': 0b1111,
};
const doubleLines: Readonly<Record<string, string>> = { '═': '─', '║': '│', '╔': '┌', '╗': '┐', '╚': '└', '╝': '┘' };
/** Rounded corners: the direction from the middle of the cell to the arc's centre, as [right, down]. */
const arcs: Readonly<Record<string, readonly [number, number]>> = {
  '╭': [1, 1],
  '╮': [-1, 1],
  '╰': [1, -1],
  '╯': [-1, -1],
};

/** Pixel coverage for characters that must join their neighbours (lines, blocks, braille); null for font glyphs. */
export function shapeOf(character: string, width: number, height: number): Float32Array | null {
  const inside = insideOf(character, width, height);
  if (inside === null) return null;
  const out = new Float32Array(width * height);
  for (let index = 0; index < out.length; index++) {
    const [column, row] = [index % width, Math.floor(index / width)];
    let count = 0;
    for (let sample = 0; sample < samples * samples; sample++) {
      const x = column + ((sample % samples) + 0.5) / samples;
      const y = row + (Math.floor(sample / samples) + 0.5) / samples;
      if (inside(x, y)) count++;
    }
    out[index] = count / samples ** 2;
  }
  return out;
}

function insideOf(character: string, width: number, height: number): Inside | null {
  const code = character.codePointAt(0) ?? 0;
  const line = lines[character];
  const arc = arcs[character];
  if (line !== undefined) return lineShape(line, width, height);
  const doubled = lines[doubleLines[character] ?? ''];
  if (doubled !== undefined) {
    const [outer, gap] = [lineShape(doubled, width, height, 4), lineShape(doubled, width, height, 2)];
    return (x, y) => outer(x, y) && !gap(x, y);
  }
  if (arc !== undefined) return arcShape(arc, width, height);
  // ▁ to █ fill from the bottom and ▉ to ▏ from the left, in steps of one eighth.
  if (code >= 0x2581 && code <= 0x2588) return (_, y) => y >= height - Math.round(((code - 0x2580) * height) / 8);
  if (code >= 0x2589 && code <= 0x258f) return (x) => x < Math.round(((0x2590 - code) * width) / 8);
  if (character === '▀') return (_, y) => y < height / 2;
  if (character === '▐') return (x) => x >= width / 2;
  if (code >= 0x2800 && code <= 0x28ff) return dots(code - 0x2800, width, height);
  return null;
}

/** Returns the edges of a centred, pixel-aligned stroke, about one pixel thick per nine pixels of cell width. */
function stroke(length: number, cellWidth: number): readonly [number, number] {
  const thickness = Math.max(1, Math.round(cellWidth / 9));
  const from = Math.floor((length - thickness) / 2);
  return [from, from + thickness];
}

function lineShape(sides: number, width: number, height: number, weight = 1): Inside {
  const [left, right] = stroke(width, weight * width);
  const [top, bottom] = stroke(height, weight * width);
  return (x, y) => {
    const across = y >= top && y < bottom && ((sides & 0b1000 && x < right) || (sides & 0b0010 && x >= left));
    const down = x >= left && x < right && ((sides & 0b0100 && y < bottom) || (sides & 0b0001 && y >= top));
    return Boolean(across || down);
  };
}

function arcShape([toRight, toBottom]: readonly [number, number], width: number, height: number): Inside {
  const [left, right] = stroke(width, width);
  const [top, bottom] = stroke(height, width);
  const [middleX, middleY, half] = [(left + right) / 2, (top + bottom) / 2, (right - left) / 2];
  const radius = Math.min(width, height) / 2;
  return (x, y) => {
    // Mirror the coordinates so that every corner can be treated as ╭.
    const [dx, dy] = [(x - middleX) * toRight, (y - middleY) * toBottom];
    if (dx >= radius) return Math.abs(dy) < half;
    if (dy >= radius) return Math.abs(dx) < half;
    if (dx < -half || dy < -half) return false;
    return Math.abs(Math.hypot(radius - dx, radius - dy) - radius) < half;
  };
}

/** The 2 × 4 braille dots in Unicode bit order: the top three on the left, the top three on the right, the last row. */
const dotPlaces = [
  [0, 0],
  [0, 1],
  [0, 2],
  [1, 0],
  [1, 1],
  [1, 2],
  [0, 3],
  [1, 3],
] as const;

function dots(bits: number, width: number, height: number): Inside {
  const centres = dotPlaces
    .filter((_, bit) => bits & (1 << bit))
    .map(([column, row]) => [((column + 0.5) * width) / 2, ((row + 0.5) * height) / 4] as const);
  const radius = width / 6;
  return (x, y) => centres.some(([atX, atY]) => Math.hypot(x - atX, y - atY) <= radius);
}

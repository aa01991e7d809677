/** The GIF's colours as `0xrrggbb`: a dark terminal theme, and a frame that works on both light and dark pages. */
export const colours = {
  background: 0x10151d,
  foreground: 0xd3dae3,
  frame: 0x3d4652,
  strip: 0x1e2631,
  cap: 0x39465a,
  accent: 0x79c0ff,
  lapse: 0xf0b72f,
} as const;

const ansi = [
  0x484f58, 0xff7b72, 0x56d364, 0xe3b341, 0x79c0ff, 0xd2a8ff, 0x56d4dd, 0xd3dae3, 0x6e7681, 0xffa198, 0x7ee787,
  0xf2cc60, 0xa5d6ff, 0xe2c5ff, 0x8ae8ee, 0xffffff,
];

/** Returns a colour of the 256-colour terminal palette: 16 basic colours, a 6×6×6 cube, and greys. */
export function terminalColour(index: number): number {
  const basic = ansi[index];
  if (basic !== undefined) return basic;
  if (index >= 232) return (8 + (index - 232) * 10) * 0x010101;
  const level = (step: number) => (step === 0 ? 0 : 55 + step * 40);
  const cube = index - 16;
  return (level(Math.floor(cube / 36)) << 16) | (level(Math.floor(cube / 6) % 6) << 8) | level(cube % 6);
}

/** Blends two colours, with `share` as the opacity of `over`. */
export function blend(over: number, under: number, share: number): number {
  const channel = (shift: number) => {
    const [a, b] = [(over >> shift) & 0xff, (under >> shift) & 0xff];
    return Math.round(b + (a - b) * share) << shift;
  };
  return channel(16) | channel(8) | channel(0);
}

/** Assigns palette indices to colours in order of first use. Beyond `limit`, the nearest existing colour is used. */
export function createPalette(limit: number) {
  const indices = new Map<number, number>();
  const nearest = (colour: number): number => {
    const distance = (other: number) =>
      [16, 8, 0].reduce((sum, shift) => sum + (((colour >> shift) & 0xff) - ((other >> shift) & 0xff)) ** 2, 0);
    return [...indices.keys()].reduce((best, other) => (distance(other) < distance(best) ? other : best));
  };
  return {
    indexOf(colour: number): number {
      const known = indices.get(colour);
      if (known !== undefined) return known;
      const index = indices.size < limit ? indices.size : (indices.get(nearest(colour)) ?? 0);
      if (indices.size < limit) indices.set(colour, index);
      return index;
    },
    colours: (): readonly number[] => [...indices.keys()],
  };
}

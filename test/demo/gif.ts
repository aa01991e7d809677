/** A picture of palette indices, row by row. */
export type Picture = { readonly width: number; readonly height: number; readonly pixels: Uint8Array };
/** `delayMs` is how long the frame is shown. GIF stores it in hundredths of a second. */
export type GifFrame = { readonly picture: Picture; readonly delayMs: number };

/** The transparent palette index, used for pixels that are the same as in the previous frame. */
export const transparentIndex = 255;

type Box = { readonly left: number; readonly top: number; readonly width: number; readonly height: number };

/**
 * Encodes a looping GIF89a (w3.org/Graphics/GIF/spec-gif89a.txt) with one palette of at most 255 `0xrrggbb` colours.
 * Each frame stores only the changed rectangle, with unchanged pixels transparent if that compresses better.
 */
export function writeGif(frames: readonly GifFrame[], palette: readonly number[]): Uint8Array {
  const [first] = frames;
  if (first === undefined) throw new Error('a GIF requires at least one frame');
  const { width, height } = first.picture;
  const parts: Uint8Array[] = [
    Buffer.from('GIF89a'),
    bytes(...word(width), ...word(height), 0xf7, 0, 0),
    colours(palette),
    bytes(0x21, 0xff, 11, ...Buffer.from('NETSCAPE2.0'), 3, 1, 0, 0, 0),
  ];
  let before: Picture | null = null;
  for (const { picture, delayMs } of frames) {
    const box = before === null ? { left: 0, top: 0, width, height } : changedBox(before, picture);
    const whole = compressLzw(crop(picture, box, null));
    const sparse = before === null ? whole : compressLzw(crop(picture, box, before));
    // Disposal method 1: the frame stays, and the next one is drawn over it.
    parts.push(bytes(0x21, 0xf9, 4, 0b101, ...word(Math.round(delayMs / 10)), transparentIndex, 0));
    parts.push(bytes(0x2c, ...word(box.left), ...word(box.top), ...word(box.width), ...word(box.height), 0));
    parts.push(sparse.length < whole.length ? sparse : whole);
    before = picture;
  }
  return Buffer.concat([...parts, bytes(0x3b)]);
}

const bytes = (...values: number[]): Uint8Array => Uint8Array.from(values);
const word = (value: number): [number, number] => [value & 0xff, value >> 8];

function colours(palette: readonly number[]): Uint8Array {
  if (palette.length > transparentIndex)
    throw new Error(`the palette has ${palette.length} colours, but the limit is ${transparentIndex}`);
  const table = new Uint8Array(256 * 3);
  for (const [index, colour] of palette.entries()) {
    table.set([colour >> 16, (colour >> 8) & 0xff, colour & 0xff], index * 3);
  }
  return table;
}

/** Returns the bounding box of the changed pixels, or a single pixel if nothing changed. */
function changedBox(before: Picture, after: Picture): Box {
  let [left, top, right, bottom] = [after.width, after.height, -1, -1];
  for (let index = 0; index < after.pixels.length; index++) {
    if (before.pixels[index] === after.pixels[index]) continue;
    const x = index % after.width;
    const y = (index - x) / after.width;
    left = Math.min(left, x);
    right = Math.max(right, x);
    top = Math.min(top, y);
    bottom = y;
  }
  return right < 0
    ? { left: 0, top: 0, width: 1, height: 1 }
    : { left, top, width: right - left + 1, height: bottom - top + 1 };
}

/** Crops the picture to the box. Pixels that equal those in `before`, if given, become transparent. */
function crop({ width, pixels }: Picture, box: Box, before: Picture | null): Uint8Array {
  const out = new Uint8Array(box.width * box.height);
  for (let row = 0; row < box.height; row++) {
    const from = (box.top + row) * width + box.left;
    for (let column = 0; column < box.width; column++) {
      const pixel = pixels[from + column] ?? 0;
      out[row * box.width + column] = before?.pixels[from + column] === pixel ? transparentIndex : pixel;
    }
  }
  return out;
}

const clear = 256;
const end = 257;
const codes = 4_096;

/** LZW with codes of 9 to 12 bits, in blocks of up to 255 bytes (appendix F of the specification). */
function compressLzw(pixels: Uint8Array): Uint8Array {
  const out: number[] = [];
  let [bits, bitCount, size, next] = [0, 0, 9, end + 1];
  const put = (code: number): void => {
    bits |= code << bitCount;
    bitCount += size;
    for (; bitCount >= 8; bitCount -= 8) {
      out.push(bits & 0xff);
      bits >>>= 8;
    }
  };
  let known = new Map<number, number>();
  put(clear);
  let prefix = pixels[0] ?? 0;
  for (const pixel of pixels.subarray(1)) {
    const key = prefix * 256 + pixel;
    const code = known.get(key);
    if (code !== undefined) {
      prefix = code;
      continue;
    }
    put(prefix);
    prefix = pixel;
    if (next === codes) {
      put(clear);
      known = new Map();
      [size, next] = [9, end + 1];
    } else {
      // The decoder adds each code one step later, so the code size grows only when the new code no longer fits.
      if (next === 1 << size) size++;
      known.set(key, next++);
    }
  }
  put(prefix);
  put(end);
  if (bitCount > 0) out.push(bits & 0xff);
  return blocks(out);
}

function blocks(data: readonly number[]): Uint8Array {
  const out: number[] = [8];
  for (let from = 0; from < data.length; from += 255) {
    const block = data.slice(from, from + 255);
    out.push(block.length);
    for (const byte of block) out.push(byte);
  }
  out.push(0);
  return Uint8Array.from(out);
}

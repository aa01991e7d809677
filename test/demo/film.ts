import xterm from '@xterm/headless';
import type { Asciicast } from './asciicast.ts';
import { applyCues } from './cues.ts';
import { type GifFrame, writeGif } from './gif.ts';
import type { Glyphs } from './glyphs.ts';
import { type CaptionStrip, createPainter } from './painter.ts';

/** Time between two frames, in playback time. GIF delays are in hundredths of a second. */
const slotMs = 120;
/** How long a pressed key stays in the caption strip, in playback time. */
const keyMs = 1_400;

/**
 * Renders a recording as a GIF, following its cues (see `applyCues`). `say TEXT` shows a caption below the screen, `key
 * NAME` shows a key, `type LETTER` appends to that key, and `speed N` shows the speed-up. No frame is captured while
 * the program is partway through drawing one.
 */
export async function renderGif(cast: Asciicast, glyphs: Glyphs): Promise<Uint8Array> {
  const painter = createPainter(glyphs, cast.columns, cast.rows);
  const terminal = new xterm.Terminal({ cols: cast.columns, rows: cast.rows, allowProposedApi: true });
  const frames: GifFrame[] = [];
  let strip: CaptionStrip & { readonly keysUntil: number } = {
    caption: '',
    keys: [],
    speed: 1,
    elapsedMs: 0,
    keysUntil: 0,
  };
  let [filmMs, slots] = [0, 0];

  const captureFrame = (): void => {
    if (terminal.modes.synchronizedOutputMode) return;
    const wanted = Math.floor(filmMs / slotMs) - slots;
    if (wanted <= 0) return;
    slots += wanted;
    if (filmMs > strip.keysUntil) strip = { ...strip, keys: [] };
    const picture = painter.paint(terminal, strip);
    const last = frames.at(-1);
    const same = last !== undefined && Buffer.compare(last.picture.pixels, picture.pixels) === 0;
    if (same) frames[frames.length - 1] = { picture: last.picture, delayMs: last.delayMs + wanted * slotMs };
    else frames.push({ picture, delayMs: wanted * slotMs });
  };
  /** Advances playback by `ms`, which corresponds to `realMs` of real time, without changing the screen. */
  const run = (ms: number, realMs: number): void => {
    const steps = Math.max(1, Math.ceil(ms / slotMs));
    for (let step = 0; step < steps; step++) {
      filmMs += ms / steps;
      strip = { ...strip, elapsedMs: strip.elapsedMs + realMs / steps };
      captureFrame();
    }
  };
  const applyCue = (name: string, value: string): void => {
    const pressed = (keys: readonly string[]) => {
      strip = { ...strip, keys: keys.slice(-3), keysUntil: filmMs + keyMs };
    };
    const kept = filmMs > strip.keysUntil ? [] : strip.keys;
    if (name === 'say') strip = { ...strip, caption: value };
    else if (name === 'key') pressed([...kept, value]);
    else if (name === 'type') pressed([...kept.slice(0, -1), `${kept.at(-1) ?? ''}${value}`]);
    else if (name === 'speed') strip = { ...strip, speed: Number(value) };
  };

  for (const { ms, realMs, output, cue } of applyCues(cast)) {
    if (ms > 0) run(ms, realMs);
    if (output !== '') await new Promise<void>((resolve) => terminal.write(output, resolve));
    if (cue !== null) applyCue(cue.name, cue.value);
  }
  return writeGif(frames, painter.palette());
}

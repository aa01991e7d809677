import { readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { createTerminalEmulator } from '../helpers/emulator.ts';
import { type Asciicast, readAsciicast, writeAsciicast } from './asciicast.ts';
import { joinCasts, toEditedCast } from './cues.ts';
import { renderGif } from './film.ts';
import { readGif } from './gif-blocks.ts';
import { openGlyphs } from './glyphs.ts';
import { chapters } from './walk-through.ts';

const root = join(import.meta.dirname, '..', '..');
const gif = join(root, 'demo.gif');
const cast = join(import.meta.dirname, 'walk-through.cast');

/** Returns all distinct frames of a recording as one text. */
async function shownIn({ columns, rows, events }: Asciicast): Promise<string> {
  const screen = createTerminalEmulator(columns, rows);
  const frames = new Set<string>();
  for (const { kind, text } of events) {
    if (kind === 'o') await new Promise<void>((resolve) => screen.write(text, resolve));
    frames.add(screen.text());
  }
  return [...frames].join('\n');
}

test('demo.gif is under 3 MB, loops, plays for 25 to 60 s, and its first and last frames decode completely', () => {
  expect(statSync(gif).size).toBeLessThan(3_000_000);
  const { version, width, height, loops, frames } = readGif(readFileSync(gif));
  expect({ version, loops }).toEqual({ version: 'GIF89a', loops: 0 });
  expect({ width, height }).toEqual({ width: 1344, height: 912 });
  expect(frames.length).toBeGreaterThan(50);
  const seconds = frames.reduce((sum, { delayMs }) => sum + delayMs, 0) / 1_000;
  expect(seconds).toBeGreaterThan(25);
  expect(seconds).toBeLessThan(60);
  expect(Math.min(...frames.map(({ delayMs }) => delayMs))).toBeGreaterThanOrEqual(120); // about 8 frames per second at most
  for (const frame of [frames[0], frames.at(-1)]) {
    expect(frame?.pixels().length).toBe((frame?.box.width ?? 0) * (frame?.box.height ?? 0));
  }
  for (const { box } of frames) {
    expect(box.left + box.width).toBeLessThanOrEqual(width);
    expect(box.top + box.height).toBeLessThanOrEqual(height);
  }
});

test('the README shows it before its first section', () => {
  const [introduction] = readFileSync(join(root, 'README.md'), 'utf8').split('\n## ');
  expect(introduction).toMatch(/^!\[.+\]\(demo\.gif\)$/m);
});

test('the walk-through is under 1 MB, has its chapters in sequence, shows every screen and contains no password', async () => {
  expect(statSync(cast).size).toBeLessThan(1_000_000);
  const text = readFileSync(cast, 'utf8');
  expect(JSON.parse(text.split('\n')[0] ?? '')).toMatchObject({
    version: 2,
    width: 110,
    height: 35,
    idle_time_limit: 2,
  });
  const recording = readAsciicast(text);
  const { events } = recording;
  expect(events.flatMap((event) => (event.kind === 'm' ? [event.text] : []))).toEqual(chapters);
  expect(events.every(({ at }, index) => at >= (events[index - 1]?.at ?? 0))).toBe(true);

  const shown = await shownIn(recording);
  for (const screen of [
    /1 Containers ── 13 running/,
    /\w Timeline/,
    /╭redis\d ── Redis/,
    /History ── /,
    /╭Logs ── redis\d/,
    /╭Events ── /,
    / PAST \d\d:\d\d:\d\d/,
    /── \d+ drills/,
    /╭Doctor ── \d+ checks/,
    / Profiles ── /,
    /next pane/i,
  ]) {
    expect(shown).toMatch(screen);
  }
  expect(shown).not.toMatch(/passw(or)?d\s*[=:]|PGPASSWORD|requirepass|:\/\/[^\s@:]+:[^\s@…]+@/i);
});

const clock = (seconds: number) => `\x1b[?2026h\x1b[H\x1b[32m● OK\x1b[39m ${seconds} ★▁⣿╭\x1b[?2026l`;

/** A ten-second recording with a few frames and cues. */
const short: Asciicast = {
  columns: 20,
  rows: 3,
  title: 'short',
  events: [
    { at: 0, kind: 'o', text: clock(0) },
    { at: 1, kind: 'm', text: 'cut' },
    { at: 1, kind: 'm', text: 'chapter one' },
    { at: 2, kind: 'm', text: 'speed 4' },
    { at: 4, kind: 'o', text: clock(4) },
    { at: 6, kind: 'm', text: 'speed 1' },
    { at: 6, kind: 'm', text: 'hold 3000' },
    // An incomplete frame, which must not be rendered until it is complete.
    { at: 7, kind: 'o', text: '\x1b[?2026h\x1b[2J' },
    { at: 8, kind: 'o', text: clock(8) },
    { at: 10, kind: 'm', text: 'end' },
  ],
};

test('the GIF honours speed and hold cues, merges unchanged frames and keeps the text in place', async () => {
  const { width, height, frames } = readGif(await renderGif(short, openGlyphs(8)));
  expect({ width, height }).toEqual({ width: 20 * 8 + 24, height: 3 * 16 + 16 + 48 });
  const total = frames.reduce((sum, { delayMs }) => sum + delayMs, 0);
  expect(Math.abs(total - (1_000 + 1_000 + 3_000 + 4_000))).toBeLessThanOrEqual(120);
  // The first frame is complete; later frames contain only the changed region (the clock and the strip).
  expect(frames[0]?.box).toEqual({ left: 0, top: 0, width, height });
  expect(frames.slice(1).every(({ box }) => box.width * box.height < width * height)).toBe(true);
  // No frame is blank: each has about as many drawn pixels as the first, give or take a digit.
  const inked = picturesOf(frames, width, height).map((picture) => {
    const line = picture.subarray(width * 12, width * (12 + 16));
    return line.filter((pixel, index) => pixel !== line[5] && index % width > 5 && index % width < width - 5).length;
  });
  expect(inked[0]).toBeGreaterThan(200);
  for (const count of inked) expect(Math.abs(count - (inked[0] ?? 0))).toBeLessThan(40);
});

function picturesOf(frames: ReturnType<typeof readGif>['frames'], width: number, height: number): Uint8Array[] {
  const canvas = new Uint8Array(width * height);
  return frames.map(({ box, pixels }) => {
    for (const [index, pixel] of pixels().entries()) {
      const at = (box.top + Math.floor(index / box.width)) * width + box.left + (index % box.width);
      if (pixel !== 255) canvas[at] = pixel;
    }
    return canvas.slice();
  });
}

test('an edited recording starts at the cut, keeps its chapters and survives a write and read round trip', () => {
  const played = readAsciicast(writeAsciicast(toEditedCast(short)));
  expect(played.events.map(({ at, kind }) => [at, kind])).toEqual([
    [0, 'o'],
    [0, 'm'],
    [1.5, 'o'],
    [6, 'o'],
    [7, 'o'],
  ]);
  expect(played).toEqual(toEditedCast(short));
  expect(() => readAsciicast('{"version":1}\n')).toThrow(/version 2/);
});

test('a character that is missing from the font throws instead of leaving a gap', () => {
  expect(() => openGlyphs(8).of('\u{10ffff}', false)).toThrow(/the font has no/);
});

test('a joined recording continues at the cut of its second part, and has one end', () => {
  const events = ['say', 'cut', 'end', 'key'].map((text, at) => ({ at, kind: 'm' as const, text }));
  const part = { columns: 80, rows: 24, title: '', events };
  const cues = joinCasts(part, part).events.filter(({ kind }) => kind === 'm');
  expect(cues.map(({ at, text }) => `${at} ${text}`)).toEqual(['0 say', '1 cut', '1 say', '1 cut', '2 end']);
});

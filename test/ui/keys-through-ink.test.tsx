import { PassThrough, Writable } from 'node:stream';
import * as fc from 'fast-check';
import { render, Text, useInput, usePaste } from 'ink';
import { createElement } from 'react';
import { afterAll, expect, test } from 'vitest';
import { keyBindings } from '../../source/keys/bindings.ts';
import { parseChords } from '../../source/keys/chord.ts';
import { resolveChord } from '../../source/keys/resolve.ts';
import type { KeyBinding } from '../../source/keys/types.ts';
import { interceptTerminalReports } from '../../source/ui/ink/intercept-reports.ts';
import { checkSpeedGoal } from '../helpers/time-limits.ts';
import { bytesOfChord } from './key-bytes.ts';

let onChords: ((chords: readonly string[]) => void) | null = null;
const reports: string[] = [];
const pastes: string[] = [];

function Listener() {
  useInput((input, key) => onChords?.(parseChords(input, key)));
  usePaste((text) => pastes.push(text));
  return createElement(Text, null, 'listening');
}

const stdin = Object.assign(new PassThrough(), { isTTY: true, setRawMode: () => stdin, ref() {}, unref() {} });
const stdout = Object.assign(new Writable({ write: (_chunk, _encoding, done) => done() }), { columns: 80, rows: 24 });
const app = render(createElement(Listener), {
  stdin: stdin as unknown as NodeJS.ReadStream,
  stdout: stdout as unknown as NodeJS.WriteStream,
  exitOnCtrlC: false,
  patchConsole: false,
  interactive: true,
});
afterAll(() => app.unmount());
interceptTerminalReports(stdin as unknown as NodeJS.ReadStream, (report) => reports.push(report));
await app.waitUntilRenderFlush();

function press(bytes: string): Promise<readonly string[]> {
  const { promise, resolve: settle } = Promise.withResolvers<readonly string[]>();
  onChords = settle;
  stdin.write(bytes);
  return promise;
}

for (const binding of keyBindings as readonly KeyBinding[]) {
  for (const chord of binding.chords) {
    test(`${chord} in ${binding.scope} is ${binding.id}, when sent as terminal bytes`, async () => {
      const [received] = await press(bytesOfChord(chord));
      expect(received).toBe(chord);
      const resolved = resolveChord(chord, [binding.scope]);
      expect(resolved).toEqual({ binding });
    });
  }
}

test('several keys in one read produce one chord each', async () => {
  expect(await press('jjk')).toEqual(['j', 'j', 'k']);
});

test('terminal reports are not read as keys, whether in a burst, split, or directly after Esc', async () => {
  const click = '\x1b[M S&';
  const colour = '\x1b]11;rgb:1e1e/1e1e/1e1e\x1b\\';
  const sent = `${colour}j${click}\x1b${colour}k\x1b[<0;12;7M\x1b[B${click}q`;
  const expected = ['j', 'esc', 'k', 'down', 'q'];
  for (const length of [sent.length, 7, 3, 1]) {
    const chords: string[] = [];
    reports.length = 0;
    await new Promise<void>((resolve) => {
      onChords = (more) => {
        chords.push(...more);
        if (more.includes('q')) resolve();
      };
      for (let from = 0; from < sent.length; from += length) stdin.write(sent.slice(from, from + length));
    });
    expect(chords).toEqual(expected);
    expect(reports).toEqual([colour, click, colour, '\x1b[<0;12;7M', click]);
  }
});

test('a paste is never keys, whatever precedes it and however it is split', async () => {
  const starts = ['', 'j', '\x1b', '\x1b\x1b', '\x1b[', '\x1bO', '\x1b[1;', '\x1b[M', '\x1b]', '\x1bP', '\x1b[A'];
  const before = fc.array(fc.constantFrom(...starts), { maxLength: 3 });
  const content = fc.array(fc.constantFrom('q', '\r', '\x03', '\x1a', '\x1b', '\x1b[B', '\x1b[200~', '数'));
  const property = fc.property(before, content, fc.integer({ min: 1, max: 40 }), async (keys, parts, length) => {
    const text = parts.join('');
    const sent = `${keys.join('')}\x1b[200~${text}\x1b[201~Z`;
    const chords: string[] = [];
    pastes.length = 0;
    await new Promise<void>((resolve) => {
      onChords = (more) => {
        chords.push(...more);
        if (more.includes('Z')) resolve();
      };
      for (let from = 0; from < sent.length; from += length) stdin.write(sent.slice(from, from + length));
    });
    expect(pastes).toEqual([text]);
    expect(chords.filter((chord) => ['q', 'enter', 'ctrl+c', 'ctrl+z', 'down', '数'].includes(chord))).toEqual([]);
  });
  await fc.assert(property, { numRuns: 500 });
});

test('keys work again after another program has read the end of a paste', async () => {
  expect(await press('j\x1b[200~begun')).toEqual(['j']);
  stdin.emit('pause');
  expect(await press('k')).toEqual(['k']);
});

test('a lone Esc is delivered without waiting for another key', async () => {
  const pressed = performance.now();
  expect(await press('\x1b')).toEqual(['esc']);
  checkSpeedGoal('a lone Esc', performance.now() - pressed, 60);
});

import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { clipboardSequence, fitToClipboard, setClipboard } from '../../../source/ui/logs/log-clipboard.ts';
import { createTestFolder } from '../../helpers/temporary-folder.ts';

const decoded = (base64: string) => Buffer.from(base64, 'base64').toString();
const plain = (text: string) => `\x1b]52;c;${Buffer.from(text).toString('base64')}\x07`;

test('any text is sent to the terminal as base64', () => {
  expect(clipboardSequence('a\x1b]b\n✓', { TERM: 'xterm-256color' })).toBe(plain('a\x1b]b\n✓'));
});

test('tmux gets both the plain and the wrapped sequence, even if only TERM indicates tmux', () => {
  const both = `${plain('x')}\x1bPtmux;\x1b${plain('x')}\x1b\\`;
  expect(clipboardSequence('x', { TMUX: '/tmp/tmux-0/default,1,0' })).toBe(both);
  expect(clipboardSequence('x', { TERM: 'tmux-256color' })).toBe(both);
});

test('GNU screen gets the sequence in chunks shorter than its limit', () => {
  const text = 'é'.repeat(3_000);
  const pieces = clipboardSequence(text, { STY: '1.pts', TERM: 'screen' })
    .split('\x1b\\')
    .filter((piece) => piece !== '');
  for (const piece of pieces) {
    expect(piece.startsWith('\x1bP')).toBe(true);
    expect(piece.length).toBeLessThan(768);
  }
  expect(pieces.map((piece) => piece.slice(2)).join('')).toBe(plain(text));
});

test('oversized text is cut at a line boundary, or at a character boundary if it is one line', () => {
  expect(fitToClipboard(['a', 'b'])).toEqual({ text: 'a\nb', lines: 2, isTruncated: false });
  expect(fitToClipboard([])).toEqual({ text: '', lines: 0, isTruncated: false });
  const many = fitToClipboard(Array.from({ length: 100 }, () => 'x'.repeat(999)));
  expect([many.lines, many.isTruncated, many.text.length]).toEqual([55, true, 54_999]);
  for (const before of ['', 'a', 'ab']) {
    const { text, lines, isTruncated } = fitToClipboard([before + '✓'.repeat(30_000)]);
    expect([lines, isTruncated, text.replaceAll('✓', '')]).toEqual([1, true, before]);
    expect(Buffer.from(text).toString('base64').length).toBeLessThanOrEqual(74_000);
    expect(Buffer.byteLength(text)).toBeGreaterThan(55_490);
  }
});

/** Creates a PATH with only these programs. Each records its arguments and input, and exits with its status. */
function fakePrograms(statuses: Record<string, number>) {
  const folder = createTestFolder();
  const kept = join(folder, 'kept');
  writeFileSync(kept, '');
  for (const [name, status] of Object.entries(statuses)) {
    const script = `#!/bin/sh\necho ${name} "$@" >> ${kept}\n/bin/cat >> ${kept}\nexit ${status}\n`;
    writeFileSync(join(folder, name), script, { mode: 0o755 });
  }
  return { PATH: folder, kept: () => readFileSync(kept, 'utf8') };
}

function fakeTmux(status: number) {
  const { PATH, kept } = fakePrograms({ tmux: status });
  return { env: { TMUX: '/tmp/tmux-0/default,1,0', PATH }, kept };
}

test.each([
  ['on a Mac', { pbcopy: 0, xclip: 0 }, { DISPLAY: ':0' }, 'pbcopy\né✓'],
  ['on Wayland', { 'wl-copy': 0, xclip: 0 }, { WAYLAND_DISPLAY: 'wayland-0', DISPLAY: ':0' }, 'wl-copy\né✓'],
  ['on X11', { 'wl-copy': 0, xsel: 0 }, { DISPLAY: ':0' }, 'xsel --clipboard --input\né✓'],
  ['without a display', { xclip: 0 }, {}, ''],
  ['over SSH', { pbcopy: 0 }, { SSH_CONNECTION: '192.0.2.1 50000 192.0.2.2 22' }, ''],
])("the system's clipboard gets the text only if it is the user's: %s", async (_name, programs, env, expected) => {
  const { PATH, kept } = fakePrograms(programs);
  const written: string[] = [];
  await setClipboard('é✓', { ...env, PATH }, (sequence) => written.push(sequence));
  expect(kept()).toBe(expected);
  expect(written).toEqual([plain('é✓')]);
});

test("inside tmux on a Mac, both its buffer and the system's clipboard are set", async () => {
  const { PATH, kept } = fakePrograms({ tmux: 0, pbcopy: 0 });
  await setClipboard('text\n', { TMUX: 'x', PATH }, () => {});
  expect(kept()).toBe('tmux load-buffer -w -\ntext\npbcopy\ntext\n');
});

test('inside tmux, the clipboard is set by running tmux', async () => {
  const tmux = fakeTmux(0);
  const written: string[] = [];
  await setClipboard('two\nlines', tmux.env, (sequence) => written.push(sequence));
  expect(tmux.kept()).toBe('tmux load-buffer -w -\ntwo\nlines');
  expect(written).toEqual([]);
});

test('falls back to escape sequences if tmux fails or is missing', async () => {
  for (const env of [fakeTmux(1).env, { TMUX: 'x', PATH: '/nowhere' }]) {
    const written: string[] = [];
    await setClipboard('text', env, (sequence) => written.push(sequence));
    expect(written).toEqual([clipboardSequence('text', { TMUX: 'x' })]);
  }
  const written: string[] = [];
  await setClipboard('text', {}, (sequence) => written.push(sequence));
  expect(written.map((sequence) => decoded(sequence.slice(7, -1)))).toEqual(['text']);
});

import { expect, test } from 'vitest';
import { formatChord, type KeyFlags, parseChords } from '../../source/keys/chord.ts';
import { resolveChord } from '../../source/keys/resolve.ts';

const none: KeyFlags = {
  upArrow: false,
  downArrow: false,
  leftArrow: false,
  rightArrow: false,
  pageDown: false,
  pageUp: false,
  home: false,
  end: false,
  return: false,
  escape: false,
  tab: false,
  backspace: false,
  delete: false,
  ctrl: false,
  shift: false,
  meta: false,
};

test('the innermost scope that binds a key wins', () => {
  expect(resolveChord('enter', ['dialog', 'list', 'global'])).toMatchObject({ binding: { id: 'dialog.accept' } });
  expect(resolveChord('enter', ['list', 'global'])).toMatchObject({ binding: { id: 'list.open' } });
  expect(resolveChord('q', ['dialog', 'list', 'global'])).toMatchObject({ binding: { id: 'screen.quit' } });
});

test('in a text field, printable characters are text and control keys stay bindings', () => {
  for (const chord of ['q', 'j', '?', ':', '1', 'ä', '数', '😀']) {
    expect(resolveChord(chord, ['text', 'list', 'global'])).toEqual({ text: chord });
  }
  expect(resolveChord('space', ['text', 'global'])).toEqual({ text: ' ' });
  expect(resolveChord('ctrl+c', ['text', 'list', 'global'])).toMatchObject({ binding: { id: 'screen.quit-now' } });
  expect(resolveChord('ctrl+u', ['text', 'list', 'global'])).toMatchObject({ binding: { id: 'text.erase-all' } });
});

test('a disabled binding is skipped, and an outer scope can match instead', () => {
  expect(resolveChord('enter', ['dialog', 'list'], ({ scope }) => scope !== 'dialog')).toMatchObject({
    binding: { id: 'list.open' },
  });
  expect(resolveChord('s', ['list', 'global'], ({ id }) => id !== 'list.sort')).toBeNull();
});

test('an unbound chord resolves to null', () => {
  expect(resolveChord('K', ['list', 'global'])).toBeNull();
  expect(resolveChord('ctrl+k', ['list', 'global'])).toBeNull();
});

test('several keys that arrive in one read become separate chords', () => {
  expect(parseChords('jjG', none)).toEqual(['j', 'j', 'G']);
  expect(parseChords('a\r', none)).toEqual(['a', 'enter']);
  expect(parseChords('\x12q', none)).toEqual(['ctrl+r', 'q']);
  expect(parseChords('数 x', none)).toEqual(['数', 'space', 'x']);
});

test('Alt+x and unnamed keys produce no chord', () => {
  expect(parseChords('x', { ...none, meta: true })).toEqual([]);
  expect(parseChords('', none)).toEqual([]);
});

test('chords are displayed in their conventional notation', () => {
  expect(['ctrl+r', 'shift+tab', 'up', 'G', 'esc'].map((chord) => formatChord(chord))).toEqual([
    '^R',
    '⇧Tab',
    '↑',
    'G',
    'Esc',
  ]);
  expect(formatChord('shift+tab', true)).toBe('Shift+Tab');
});

import { expect, test } from 'vitest';
import { keyBindings } from '../../source/keys/bindings.ts';
import { formatKeysAsMarkdown, formatKeysAsText, groupBindingsByScope } from '../../source/keys/key-reference.ts';
import { mouseHelp } from '../../source/keys/mouse.ts';
import { isLogBinding } from '../../source/keys/resolve.ts';
import { type KeyBinding, keyScopes } from '../../source/keys/types.ts';

const all: readonly KeyBinding[] = keyBindings;

test('no chord is bound twice within a scope', () => {
  for (const scope of keyScopes) {
    const chords = all.filter((binding) => binding.scope === scope).flatMap((binding) => binding.chords);
    expect(chords.filter((chord, index) => chords.indexOf(chord) !== index)).toEqual([]);
  }
  expect(all.length).toBeGreaterThan(30);
});

test('every binding has a unique ID, a chord, a short label and a help text', () => {
  expect(new Set(all.map((binding) => binding.id)).size).toBe(all.length);
  for (const { id, chords, label, help } of all) {
    expect(chords.length, id).toBeGreaterThan(0);
    expect(label.split(' ').length, id).toBeLessThanOrEqual(3);
    expect(help, id).toMatch(/^[A-Z]/);
  }
});

test('k, ^K, d and ^D are bound only to navigation', () => {
  const bound = all.filter((binding) =>
    binding.chords.some((chord) => ['k', 'K', 'ctrl+k', 'd', 'ctrl+d'].includes(chord)),
  );
  expect(bound.map((binding) => binding.intent.ui)).toEqual(['move', 'page']);
});

test('every key that changes the stack is flagged and can be filtered out', () => {
  const changing = all.filter(({ intent }) =>
    [
      'break',
      'choose',
      'heal',
      'actions',
      'act',
      'action-stop',
      'action-variant',
      'console',
      'profiles',
      'finding-act',
      'finding-repeat',
      'trace',
      'trace-menu',
    ].includes(intent.ui),
  );
  expect(changing.map(({ chords }) => chords[0])).toEqual([
    'x',
    'r',
    'S',
    'B',
    'u',
    'U',
    'W',
    'V',
    'e',
    'E',
    'x',
    'enter',
    'r',
    'i',
    '!',
    'H',
    'P',
    'enter',
    'S',
    'J',
  ]);
  expect(changing.every(({ changesStack }) => changesStack === true)).toBe(true);
  const harmless = groupBindingsByScope(({ changesStack }) => changesStack !== true).flatMap(
    ({ bindings: kept }) => kept,
  );
  expect(harmless.filter(({ changesStack }) => changesStack === true)).toEqual([]);
  expect(harmless).toHaveLength(all.length - changing.length);
});

test('filtering out the log bindings leaves no key that refers to logs', () => {
  const without = groupBindingsByScope((binding) => !isLogBinding(binding)).flatMap(({ bindings: kept }) => kept);
  expect(without.filter(({ scope, label, help }) => scope === 'log' || /\blogs?\b/.test(`${label} ${help}`))).toEqual(
    [],
  );
  const logs = all.filter((binding) => !without.includes(binding));
  expect(logs.filter(({ scope }) => scope !== 'log' && scope !== 'entry').map(({ chords }) => chords[0])).toEqual([
    'l',
    'J',
    'space',
    'a',
  ]);
});

test('no function key is bound, because Ink does not deliver them', () => {
  expect(all.flatMap((binding) => binding.chords).filter((chord) => /^f\d+$/.test(chord))).toEqual([]);
});

test('the Markdown and text references list every binding, the Markdown as a three-column table', () => {
  const markdown = formatKeysAsMarkdown();
  for (const { help } of all) {
    expect(markdown).toContain(help);
    expect(formatKeysAsText()).toContain(help);
  }
  const lines = markdown.trim().split('\n');
  expect(lines).toHaveLength(all.length + mouseHelp.entries.length + 2);
  for (const line of lines) expect(line).toMatch(/^\|[^|]+\|[^|]+\|[^|]+\|$/);
});

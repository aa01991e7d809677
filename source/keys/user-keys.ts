import { didYouMeanSuffix } from '../base/nearest.ts';
import { keyBindings } from './bindings.ts';
import { isNamedChord, toPrintableChar } from './chord.ts';
import type { KeyBinding, KeyScope } from './types.ts';

/** In other tools these keys navigate or delete text. Users press them out of habit, so they never change the stack. */
const harmlessChords: readonly string[] = ['k', 'K', 'ctrl+k', 'd', 'ctrl+d'];
/** Terminals send these as Backspace, Tab and Enter. */
const ambiguousChords: readonly string[] = ['ctrl+h', 'ctrl+i', 'ctrl+j', 'ctrl+m'];
/** These scopes are active together with the others. */
const outerScopes: readonly KeyScope[] = ['global', 'list', 'past'];

/** Whether two bindings can be active at the same time, and so must not share a key. */
const scopesOverlap = (a: KeyBinding, b: KeyBinding): boolean =>
  a.scope === b.scope || outerScopes.includes(a.scope) || outerScopes.includes(b.scope);

/** Returns why the user may not assign `chord` to `binding`, or null if they may. */
function findChordProblem(binding: KeyBinding, chord: string, all: readonly KeyBinding[]): string | null {
  const isPrintable = toPrintableChar(chord) !== null && chord !== ' ';
  const isControl = /^ctrl\+[a-z]$/.test(chord) && !ambiguousChords.includes(chord);
  if (!isPrintable && !isControl && !isNamedChord(chord))
    return `${binding.id} needs one character, ctrl+LETTER (except h, i, j and m), or a name such as pagedown`;
  if (isPrintable && binding.scope === 'text')
    return `"${chord}" would be typed as text; use ctrl+LETTER for ${binding.id}`;
  if ((binding.changesStack || binding.intent.ui === 'accept') && harmlessChords.includes(chord))
    return `"${chord}" never changes the stack; choose another key for ${binding.id}`;

  const other = all.find(
    (candidate) => candidate.id !== binding.id && candidate.chords.includes(chord) && scopesOverlap(binding, candidate),
  );
  return other === undefined
    ? null
    : `"${chord}" is already the key of ${other.id} (${other.label}); choose another for ${binding.id}`;
}

/**
 * Adds the user's keys to the table, ahead of the built-in keys. Those keep working, because messages and the manual
 * name them. If a key is invalid, returns the first problem and changes nothing.
 */
export function addUserKeys(
  keys: Readonly<Record<string, readonly string[]>>,
  table: KeyBinding[] = keyBindings as KeyBinding[],
): { readonly id: string; readonly problem: string } | null {
  const changed = [...table];
  for (const [id, chords] of Object.entries(keys)) {
    const index = changed.findIndex((binding) => binding.id === id);
    const binding = changed[index];
    if (binding === undefined) {
      const validIds = table.map((candidate) => candidate.id);
      const looksLikeId = /^[\w.-]{1,60}$/.test(id);
      const suggestion = looksLikeId ? didYouMeanSuffix(id, validIds) : '';
      return { id, problem: `unknown key binding${suggestion}` };
    }

    const problem = chords.map((chord) => findChordProblem(binding, chord, changed)).find((text) => text !== null);
    if (problem !== undefined) return { id, problem };

    changed[index] = { ...binding, chords: [...new Set([...chords, ...binding.chords])] };
  }

  table.splice(0, table.length, ...changed);
  return null;
}

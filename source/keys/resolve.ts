import { typedBy } from './chord.ts';
import { bindings } from './table.ts';
import type { Binding, Intent, Scope } from './types.ts';

export type Resolved = { readonly binding: Binding } | { readonly text: string };

/**
 * Resolves a chord against the active scopes, innermost first. If the innermost is `text`, every printable character is
 * text input, regardless of outer bindings. `enabled` filters out bindings that are currently unavailable.
 */
export function resolve(
  chord: string,
  live: readonly Scope[],
  enabled: (binding: Binding) => boolean = () => true,
): Resolved | null {
  const typed = live[0] === 'text' ? typedBy(chord) : null;
  if (typed !== null) return { text: typed };
  for (const scope of live) {
    const binding = bindingsIn(scope).find((candidate) => candidate.chords.includes(chord));
    if (binding !== undefined && enabled(binding)) return { binding };
  }
  return null;
}

/** The bindings of one scope, in the table's order. */
export function bindingsIn(scope: Scope): readonly Binding[] {
  return bindings.filter((binding) => binding.scope === scope);
}

/** Whether an intent may change the stack. */
export const changesStack = ({ ui }: Intent): boolean => changing.has(ui);
const changing: ReadonlySet<Intent['ui']> = new Set(
  bindings.filter(({ changes }) => changes === true).map(({ intent }) => intent.ui),
);

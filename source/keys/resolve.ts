import { printableCharOf } from './chord.ts';
import { bindings } from './table.ts';
import type { Binding, Intent, KeyScope } from './types.ts';

export type ResolvedChord = { readonly binding: Binding } | { readonly text: string };

/**
 * Resolves a chord against the active scopes, innermost first. If the innermost is `text`, every printable character is
 * text input, regardless of outer bindings. `enabled` filters out bindings that are currently unavailable.
 */
export function resolveChord(
  chord: string,
  activeScopes: readonly KeyScope[],
  enabled: (binding: Binding) => boolean = () => true,
): ResolvedChord | null {
  const typed = activeScopes[0] === 'text' ? printableCharOf(chord) : null;
  if (typed !== null) return { text: typed };
  for (const scope of activeScopes) {
    const binding = bindingsIn(scope).find((candidate) => candidate.chords.includes(chord));
    if (binding !== undefined && enabled(binding)) return { binding };
  }
  return null;
}

export const bindingsIn = (scope: KeyScope): readonly Binding[] => bindings.filter((each) => each.scope === scope);

export const changesStack = ({ ui }: Intent): boolean => stackChangingIntents.has(ui);
const stackChangingIntents: ReadonlySet<Intent['ui']> = new Set(
  bindings.filter(({ changes }) => changes === true).map(({ intent }) => intent.ui),
);

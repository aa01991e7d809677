import { keyBindings } from './bindings.ts';
import { toPrintableChar } from './chord.ts';
import type { KeyBinding, KeyIntent, KeyScope } from './types.ts';

export type ResolvedChord = { readonly binding: KeyBinding } | { readonly text: string };

/**
 * Resolves a chord against the active scopes, innermost first. If the innermost is `text`, every printable character is
 * text input, regardless of outer bindings. `enabled` filters out bindings that are currently unavailable.
 */
export function resolveChord(
  chord: string,
  activeScopes: readonly KeyScope[],
  enabled: (binding: KeyBinding) => boolean = () => true,
): ResolvedChord | null {
  const typed = activeScopes[0] === 'text' ? toPrintableChar(chord) : null;
  if (typed !== null) return { text: typed };

  for (const scope of activeScopes) {
    const binding = bindingsInScope(scope).find((candidate) => candidate.chords.includes(chord));
    if (binding !== undefined && enabled(binding)) return { binding };
  }
  return null;
}

export const bindingsInScope = (scope: KeyScope): readonly KeyBinding[] =>
  keyBindings.filter((binding) => binding.scope === scope);

export const isStackChangingIntent = ({ ui }: KeyIntent): boolean => stackChangingIntents.has(ui);
const stackChangingIntents: ReadonlySet<KeyIntent['ui']> = new Set(
  keyBindings.filter(({ changesStack }) => changesStack === true).map(({ intent }) => intent.ui),
);

/** Whether a binding applies only when logs are available. `toggle` and `all` are keys of the log's checkbox menus. */
export const isLogBinding = ({ scope, intent }: KeyBinding): boolean =>
  scope === 'log' || intent.ui.startsWith('log') || intent.ui === 'toggle' || intent.ui === 'all';

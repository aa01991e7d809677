import { formatChord } from '../../keys/chord.ts';
import { bindingsInScope } from '../../keys/resolve.ts';
import type { KeyBinding, KeyScope } from '../../keys/types.ts';
import { joinSpans, paintLine, type Spans, span, spansWidth } from '../../text/spans.ts';
import type { Theme } from '../../text/theme.ts';

/** Bindings with a `rank` come first, the lowest in front. */
export type FooterBinding = KeyBinding & { readonly rank?: number };

/** Returns a binding as it should be displayed now, or null if it is disabled. */
type DisplayBinding = (binding: KeyBinding) => FooterBinding | null;

const gap = '  ';

/** Draws the footer with hints for the active keys, dropping the least important ones when it is too narrow. */
export function drawFooter(
  scopes: readonly KeyScope[],
  toDisplayed: DisplayBinding,
  columns: number,
  theme: Theme,
  before: Spans = [],
): string {
  const width = columns - 2 - (before.length === 0 ? 0 : spansWidth(before) + gap.length);
  let hints = hintsFor(scopes, toDisplayed).map((binding) => {
    const spans = hintSpans(binding, theme);
    return { spans, width: spansWidth(spans), priority: binding.hint?.priority ?? 0 };
  });

  const totalWidth = (): number => hints.reduce((sum, hint) => sum + hint.width, 0) + gap.length * (hints.length - 1);
  while (hints.length > 0 && totalWidth() > width) {
    const minPriority = Math.min(...hints.map(({ priority }) => priority));
    hints = hints.filter(({ priority }) => priority > minPriority);
  }

  const line = joinSpans([before, ...hints.map(({ spans }) => spans)], gap);
  return ` ${paintLine(line, columns - 2, theme)} `;
}

/** Returns the bindings to show in the footer. A dialog or text input hides the bindings of all other scopes. */
function hintsFor(scopes: readonly KeyScope[], toDisplayed: DisplayBinding): readonly KeyBinding[] {
  let shownScopes = scopes;
  if (scopes.includes('dialog')) shownScopes = ['dialog'];
  else if (scopes[0] === 'text') shownScopes = ['text'];

  const takenChords = new Set<string>();
  const hints: FooterBinding[] = [];
  for (const scope of shownScopes) {
    for (const binding of bindingsInScope(scope)) {
      const firstChord = binding.chords[0] ?? '';
      const displayed = toDisplayed(binding);
      // A key belongs to the first scope that binds it, even if it is disabled there. The history keys (`past`) are the
      // exception: they come before all other scopes, so a disabled one leaves its key to those.
      if (takenChords.has(firstChord) || (scope === 'past' && displayed === null)) continue;
      for (const chord of binding.chords) takenChords.add(chord);
      if (displayed?.hint !== undefined) hints.push(displayed);
    }
  }
  return hints.toSorted((a, b) => (a.rank ?? hints.length) - (b.rank ?? hints.length));
}

function hintSpans(binding: KeyBinding, theme: Theme): Spans {
  const chords = binding.hint?.keys ?? binding.chords.slice(0, 1);
  const keys = chords.map((chord) => formatChord(chord, theme.ascii)).join(theme.ascii ? '/' : '');
  return [span(keys, 'strong'), span(` ${binding.hint?.label ?? binding.label}`, 'faint')];
}

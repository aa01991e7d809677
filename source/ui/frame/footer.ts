import { showChord } from '../../keys/chord.ts';
import { bindingsIn } from '../../keys/resolve.ts';
import type { Binding, KeyScope } from '../../keys/types.ts';
import { joinSpans, paintLine, type Spans, span, spansWidth } from '../../text/spans.ts';
import type { Theme } from '../../text/theme.ts';

/**
 * Draws the footer with hints for the active keys, dropping the least important ones when it is too narrow. `offered`
 * returns a binding as it should be displayed now, or null if it is disabled.
 */
export function footerLine(
  scopes: readonly KeyScope[],
  offered: (binding: Binding) => Binding | null,
  columns: number,
  theme: Theme,
  before: Spans = [],
): string {
  const width = columns - 2 - (before.length === 0 ? 0 : spansWidth(before) + 2);
  let hints = hintsFor(scopes, offered);
  const spansFor = () =>
    joinSpans(
      hints.map((binding) => hintSpans(binding, theme)),
      '  ',
    );
  while (hints.length > 0 && spansWidth(spansFor()) > width) {
    const minPriority = Math.min(...hints.map((binding) => binding.hint?.priority ?? 0));
    hints = hints.filter((binding) => (binding.hint?.priority ?? 0) > minPriority);
  }
  return ` ${paintLine(joinSpans([before, spansFor()], '  '), columns - 2, theme)} `;
}

/** Returns the hints of the active scopes, minus keys shadowed by an inner scope. Dialogs and text input show only theirs. */
function hintsFor(scopes: readonly KeyScope[], offered: (binding: Binding) => Binding | null): readonly Binding[] {
  const live = scopes.includes('dialog') ? (['dialog'] as const) : scopes[0] === 'text' ? (['text'] as const) : scopes;
  const taken = new Set<string>();
  const hints: Binding[] = [];
  for (const scope of live) {
    for (const binding of bindingsIn(scope)) {
      const first = binding.chords[0] ?? '';
      const displayed = offered(binding);
      if (taken.has(first) || (scope === 'past' && displayed === null)) continue;
      for (const chord of binding.chords) taken.add(chord);
      if (displayed?.hint !== undefined) hints.push(displayed);
    }
  }
  return hints;
}

function hintSpans(binding: Binding, theme: Theme): Spans {
  const chords = binding.hint?.keys ?? binding.chords.slice(0, 1);
  const keys = chords.map((chord) => showChord(chord, theme.ascii)).join(theme.ascii ? '/' : '');
  return [span(keys, 'strong'), span(` ${binding.hint?.label ?? binding.label}`, 'faint')];
}

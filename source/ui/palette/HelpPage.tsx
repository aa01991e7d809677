import { use } from 'react';
import { formatChord } from '../../keys/chord.ts';
import { dailyKeys } from '../../keys/daily-keys.ts';
import { formatBindingKeys, groupBindingsByScope } from '../../keys/key-reference.ts';
import { mouseHelp } from '../../keys/mouse.ts';
import type { KeyBinding } from '../../keys/types.ts';
import { createTextFilter } from '../../text/filter.ts';
import { hangingIndentSpans, type Spans, span, titleSpans } from '../../text/spans.ts';
import { padToWidth } from '../../text/text.ts';
import { ThemeContext } from '../components/Area.tsx';
import { TextFrame, useFrameInside } from '../components/Frame.tsx';
import { Line, Lines } from '../components/Line.tsx';
import { useScroll } from '../components/ScrollView.tsx';
import type { LayerProps, ModelPart } from '../frame/screen.ts';
import { closeTopLayer } from '../layers.ts';
import { isBindingUnsupported } from '../overview/panes.ts';
import { activeKeyScopes, isBindingAvailable } from '../state-keys.ts';
import { symbols } from './LegendDialog.tsx';

type HelpProps = LayerProps<'help' | 'events'> & ModelPart;
type HelpGroup = { readonly title: string; readonly entries: readonly Readonly<{ keys: string; help: string }>[] };

/** The daily keys, all keys by scope, and a legend of the symbols. Only the visible lines become components. */
export function HelpPage(props: HelpProps) {
  const { matches } = createTextFilter(props.layer.filter);
  const { columns } = useFrameInside();
  const groups = [...listKeyGroups(props, use(ThemeContext).ascii), mouseHelp, { title: 'Symbols', entries: symbols }];
  const lines: Spans[] = [];
  for (const { title, entries } of groups) {
    const matching = entries.filter(({ keys, help }) => matches(`${keys} ${help} ${title}`));
    if (matching.length === 0) continue;
    if (lines.length > 0) lines.push([]);
    lines.push([span(title, 'faint')]);
    for (const { keys, help } of matching)
      lines.push(...hangingIndentSpans([span('  '), span(padToWidth(keys, 16), 'strong')], help, columns));
  }

  const { from, to, corner } = useScroll(lines.length, props.layer);
  return (
    <TextFrame title={titleSpans('Keys')} corner={corner}>
      {lines.length === 0 && <Line style="faint">no key matches</Line>}
      <Lines lines={lines.slice(from, to)} />
    </TextFrame>
  );
}

/** Groups the keys. Those of the screen that help was opened from come first, or else the daily keys. */
function listKeyGroups({ view, state, layer }: HelpProps, isAscii: boolean): readonly HelpGroup[] {
  const isPastOrReplay = state.past !== null || state.replay;
  const firstScope = activeKeyScopes(closeTopLayer(state)).find(
    (scope) => ['log', 'entry', 'drill', 'sessions', 'trace'].includes(scope) || (scope === 'past' && isPastOrReplay),
  );
  const isOffered = (key: KeyBinding) => isBindingAvailable(state, key) && !isBindingUnsupported(key, { view, state });
  const toEntry = (binding: KeyBinding) => ({ keys: formatBindingKeys(binding, isAscii), help: binding.help });
  const groups = groupBindingsByScope(isOffered).toSorted(
    (a, b) => Number(b.scope === firstScope) - Number(a.scope === firstScope),
  );
  const all = groups.map(({ title, bindings }) => ({ title, entries: bindings.map(toEntry) }));
  if (firstScope !== undefined || layer.filter !== '') return all;

  const offered = groups.flatMap(({ bindings }) => bindings);
  return [listDailyKeys(offered, isAscii), ...all];
}

function listDailyKeys(offered: readonly KeyBinding[], isAscii: boolean): HelpGroup {
  const entries = dailyKeys.map(({ id, help }) => {
    const chord = offered.find((binding) => binding.id === id)?.chords[0];
    return { keys: chord === undefined ? '' : formatChord(chord, isAscii), help };
  });
  return { title: 'Daily keys (all keys follow)', entries: entries.filter(({ keys }) => keys !== '') };
}

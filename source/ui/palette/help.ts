import { formatBindingKeys, groupBindingsByScope } from '../../keys/key-reference.ts';
import { mouseHelp } from '../../keys/mouse.ts';
import { frameInnerSize } from '../../text/box.ts';
import { createTextFilter } from '../../text/filter.ts';
import { hangingIndentSpans, type Spans, span, titleSpans } from '../../text/spans.ts';
import { padToWidth } from '../../text/text.ts';
import type { AreaSize, RenderedScreen, ScreenModel } from '../frame/screen.ts';
import { drawScrollable } from '../frame/scroll.ts';
import type { LayerOfKind } from '../layers.ts';
import { frameStyleFor } from '../overview/layout.ts';
import { isBindingUnsupported } from '../overview/panes.ts';
import { activeKeyScopes, isBindingAvailable } from '../state-keys.ts';

/** Draws the help screen: all key bindings grouped by scope, and a legend of the symbols. */
export function drawHelpScreen(
  layer: LayerOfKind<'help' | 'events'>,
  model: ScreenModel,
  body: AreaSize,
): RenderedScreen {
  const { matches } = createTextFilter(layer.filter);
  const { layers } = model.state;
  const activeScopes = activeKeyScopes({ ...model.state, layers: layers.filter(({ kind }) => kind !== 'help') });
  const isPastOrReplay = model.state.past !== null || model.state.replay;

  // If help is opened from logs, drills, sessions or history, list the keys of that screen first.
  const firstScope =
    activeScopes.find(
      (scope) => ['log', 'drill', 'sessions', 'trace'].includes(scope) || (scope === 'past' && isPastOrReplay),
    ) ?? null;

  const { columns } = frameInnerSize(frameStyleFor(model), body.columns, body.lines);
  const entryLines = (label: string, text: string): readonly Spans[] =>
    hangingIndentSpans([span('  '), span(padToWidth(label, 16), 'strong')], text, columns);

  const all = groupBindingsByScope(
    (binding) => isBindingAvailable(model.state, binding) && !isBindingUnsupported(binding, model),
  );
  const ordered = [
    ...all.filter(({ scope }) => scope === firstScope),
    ...all.filter(({ scope }) => scope !== firstScope),
  ];
  const keyHelpGroups = ordered.map(({ title, bindings }) => ({
    title,
    entries: bindings.map((binding) => ({ keys: formatBindingKeys(binding, model.theme.ascii), help: binding.help })),
  }));
  const groups = [...keyHelpGroups, mouseHelp].map(({ title, entries }) => ({
    title,
    lines: entries
      .filter(({ keys, help }) => matches(`${keys} ${help} ${title}`))
      .flatMap(({ keys, help }) => entryLines(keys, help)),
  }));
  const marks = symbolLegend.filter(({ text, mark }) => matches(`${mark} ${text}`));

  const lines: Spans[] = [
    ...groups
      .filter(({ lines: rows }) => rows.length > 0)
      .flatMap(({ title, lines: rows }) => [[span(title, 'faint')], ...rows, []]),
    ...(marks.length === 0 ? [] : [[span('Symbols', 'faint')]]),
    ...marks.flatMap(({ mark, text }) => entryLines(mark, text)),
  ];
  const content = lines.length === 0 ? [[span('no key matches', 'faint')]] : lines;
  return drawScrollable(titleSpans('Keys'), content, layer.top, model, body);
}

const symbolLegend = [
  { mark: '● ▲ ✖ ?', text: 'ok, degraded, down, unknown' },
  {
    mark: 'can lose 1',
    text: 'If any one member fails, the system keeps accepting writes or recovers by failing over',
  },
  { mark: '*etcd1', text: 'The row is marked; actions apply to all marked rows' },
  { mark: '★', text: 'The etcd leader, Patroni leader or Redis master' },
  { mark: 'stale 2 s', text: 'The last response is 2 s old and the next is overdue, so the metrics are hidden' },
  { mark: 'no answer', text: 'The member did not answer a poll, but it may still be running' },
  { mark: 'missing', text: 'The container was removed' },
  { mark: 'PAST', text: 'The screen shows an earlier time; press Esc to return to the live view' },
  { mark: 'PAUSED', text: 'The display is paused while monitoring continues; press p or Esc to resume' },
] as const;

import { keyGroups, showChords } from '../../keys/markdown.ts';
import { mouseHelp } from '../../keys/mouse.ts';
import { frameInnerSize } from '../../text/box.ts';
import { filterFor } from '../../text/filter.ts';
import { hangingIndentSpans, type Spans, span } from '../../text/spans.ts';
import { padToWidth } from '../../text/text.ts';
import type { RenderedScreen, ScreenArea, ScreenModel } from '../frame/screen.ts';
import { drawScrollable } from '../frame/scroll.ts';
import type { Layer } from '../layers.ts';
import { frameFor } from '../overview/layout.ts';
import { targetsMissingPane } from '../overview/panes.ts';
import { isBindingAvailable, scopesOf } from '../state-keys.ts';

/** Draws the help screen: all key bindings grouped by scope, and a legend of the symbols. */
export function helpScreen(
  layer: Extract<Layer, { kind: 'help' | 'events' }>,
  model: ScreenModel,
  body: ScreenArea,
): RenderedScreen {
  const { matches } = filterFor(layer.filter);
  const { layers } = model.state;
  const live = scopesOf({ ...model.state, layers: layers.filter(({ kind }) => kind !== 'help') });
  const isPastOrReplay = model.state.past !== null || model.state.replay;
  // If help is opened from logs, drills, sessions or history, list the keys of that screen first.
  const first =
    live.find((scope) => ['log', 'drill', 'sessions'].includes(scope) || (scope === 'past' && isPastOrReplay)) ?? null;
  const { columns } = frameInnerSize(frameFor(model), body.columns, body.lines);
  const entryLines = (label: string, text: string): readonly Spans[] =>
    hangingIndentSpans([span('  '), span(padToWidth(label, 16), 'strong')], text, columns);
  const all = keyGroups(
    (binding) => isBindingAvailable(model.state, binding) && !targetsMissingPane(binding, model.view),
  );
  const ordered = [...all.filter(({ scope }) => scope === first), ...all.filter(({ scope }) => scope !== first)];
  const keyHelpGroups = ordered.map(({ title, bindings }) => ({
    title,
    deeds: bindings.map((binding) => ({ keys: showChords(binding, model.theme.ascii), help: binding.help })),
  }));
  const groups = [...keyHelpGroups, mouseHelp].map(({ title, deeds }) => ({
    title,
    lines: deeds
      .filter(({ keys, help }) => matches(`${keys} ${help} ${title}`))
      .flatMap(({ keys, help }) => entryLines(keys, help)),
  }));
  const marks = symbolLegend.filter(({ text, mark }) => matches(`${mark} ${text}`));
  const lines: Spans[] = [
    ...groups
      .filter(({ lines: rows }) => rows.length > 0)
      .flatMap(({ title, lines: rows }) => [[span(title, 'faint')], ...rows, []]),
    ...(marks.length === 0 ? [] : [[span('What the marks mean', 'faint')]]),
    ...marks.flatMap(({ mark, text }) => entryLines(mark, text)),
  ];
  const title = [span('Keys', 'strong')];
  return drawScrollable(
    title,
    lines.length === 0 ? [[span('no key matches', 'faint')]] : lines,
    layer.top,
    model,
    body,
  );
}

const symbolLegend = [
  { mark: '● ▲ ✖ ?', text: 'ok, degraded, down, unknown' },
  { mark: 'etcd −1', text: 'any one member of etcd may still be lost at once, and it stays or becomes writable' },
  { mark: '*etcd1', text: 'marked, before a row: an action is about all that are marked' },
  { mark: '★', text: 'leads: Raft leader, holder of the leader key of Patroni, Redis master' },
  { mark: 'stale 2 s', text: 'the last answer is older than it should be; figures are left out' },
  { mark: 'no answer', text: 'asked and not answered, which is not the same as down' },
  { mark: 'missing', text: 'it was there before; its container is gone' },
  { mark: 'PAST', text: 'the whole screen is that of this moment; watching goes on, Esc shows now again' },
  { mark: 'HELD', text: 'the screen shows a moment that has passed; watching goes on, p or Esc shows now again' },
] as const;

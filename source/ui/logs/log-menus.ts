import { sourceName } from '../../logs/source-names.ts';
import { type Logs, levels, type SourceState } from '../../logs/types.ts';
import { type Spans, span } from '../../text/spans.ts';
import { clean, fill } from '../../text/text.ts';
import { type Menu, menuOf } from '../frame/menu.ts';
import type { Model } from '../frame/screen.ts';
import type { TogglesLayer } from './log-types.ts';
import { logOf } from './state-logs.ts';

export const togglesMenu = (layer: TogglesLayer, logs: Logs, model: Model, room: number): Menu =>
  layer.kind === 'log-levels' ? levelsMenu(layer, model, room) : servicesMenu(layer, logs, model, room);

/** Draws the menu for showing or hiding log levels. */
function levelsMenu(layer: TogglesLayer, model: Model, room: number): Menu {
  const on = logOf(model.state)?.levels ?? null;
  const rows = levels.map((level): [Spans, Spans] => [
    [...box(on === null || on.includes(level)), span(fill(level, 10))],
    [span(level === 'info' ? 'and lines that say no level' : '', 'faint')],
  ]);
  const alone = `only ${levels[layer.index] ?? ''}${layer.index + 1 < levels.length ? ' and worse' : ''}`;
  return menuOf(titleOf('Levels', layer, alone), rows, layer.index, model, room, '');
}

/** Draws the menu for showing or hiding services, with the state of each service's log stream. */
function servicesMenu(layer: TogglesLayer, logs: Logs, model: Model, room: number): Menu {
  const on = logOf(model.state)?.services ?? null;
  const names = servicesOf(logs);
  const states = new Map<string, SourceState['state']>();
  for (const { source, state } of logs.following.sources) {
    states.set(sourceName(source), state);
  }
  const told = (name: string) => {
    const state = states.get(name) ?? 'waiting';
    // The state of a service that is not being streamed is unknown.
    return state === 'waiting' && !(on === null || on.includes(name)) ? '' : words[state];
  };
  const rows = names.map((name): [Spans, Spans] => [
    [...box(on === null || on.includes(name)), span(clean(name))],
    [span(told(name), 'faint')],
  ]);
  const alone = `only ${clean(names[layer.index] ?? '')}`;
  return menuOf(titleOf('Services', layer, alone), rows, layer.index, model, room, 'no container is known yet');
}

/** Returns the sorted service names of all known log sources. */
export const servicesOf = ({ following }: Logs): readonly string[] =>
  [...new Set(following.sources.map(({ source }) => sourceName(source)))].sort((a, b) =>
    a.localeCompare(b, 'en', { numeric: true }),
  );

const words = {
  reading: 'reading what there is',
  following: 'following',
  waiting: 'not running',
  lost: 'lost',
} as const;

const box = (on: boolean): Spans => [span(on ? '[x] ' : '[ ] ', on ? 'strong' : 'faint')];

const titleOf = (name: string, { changed }: TogglesLayer, alone: string): Spans => [
  span(name, 'strong'),
  span(' ── ', 'faint'),
  span(changed ? 'Enter closes' : `Enter shows ${alone}`, 'faint'),
];

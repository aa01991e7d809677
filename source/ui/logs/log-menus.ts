import { sourceName } from '../../logs/source-names.ts';
import { type LogPipeline, logLevels } from '../../logs/types.ts';
import { type Spans, span } from '../../text/spans.ts';
import { padToWidth, sanitizeText } from '../../text/text.ts';
import { type Menu, menuOf } from '../frame/menu.ts';
import type { ScreenModel } from '../frame/screen.ts';
import type { TogglesLayer } from './log-types.ts';
import { logOf } from './state-logs.ts';

export const togglesMenu = (layer: TogglesLayer, logs: LogPipeline, model: ScreenModel, maxLines: number): Menu =>
  layer.kind === 'log-levels' ? levelsMenu(layer, model, maxLines) : servicesMenu(layer, logs, model, maxLines);

function levelsMenu(layer: TogglesLayer, model: ScreenModel, maxLines: number): Menu {
  const on = logOf(model.state)?.levels ?? null;
  const rows = logLevels.map((level): [Spans, Spans] => [
    [...checkbox(on === null || on.includes(level)), span(padToWidth(level, 10))],
    [span(level === 'info' ? 'includes lines without a level' : '', 'faint')],
  ]);
  const enterEffect = `only ${logLevels[layer.index] ?? ''}${layer.index + 1 < logLevels.length ? ' and above' : ''}`;
  return menuOf(titleOf('Levels', layer, enterEffect), rows, layer.index, model, maxLines, '');
}

/** Draws the menu for showing or hiding services, with the state of each service's log stream. */
function servicesMenu(layer: TogglesLayer, logs: LogPipeline, model: ScreenModel, maxLines: number): Menu {
  const on = logOf(model.state)?.services ?? null;
  const names = servicesOf(logs);
  const states = new Map(logs.following.sources.map(({ source, state }) => [sourceName(source), state]));
  const stateLabel = (name: string) => {
    const state = states.get(name) ?? 'waiting';
    // The state of a service that is not being streamed is unknown.
    return state === 'waiting' && !(on === null || on.includes(name)) ? '' : streamStateLabels[state];
  };
  const rows = names.map((name): [Spans, Spans] => [
    [...checkbox(on === null || on.includes(name)), span(sanitizeText(name))],
    [span(stateLabel(name), 'faint')],
  ]);
  const enterEffect = `only ${sanitizeText(names[layer.index] ?? '')}`;
  return menuOf(titleOf('Services', layer, enterEffect), rows, layer.index, model, maxLines, 'no containers yet');
}

/** Returns the sorted service names of all known log sources. */
export const servicesOf = ({ following }: LogPipeline): readonly string[] =>
  [...new Set(following.sources.map(({ source }) => sourceName(source)))].sort((a, b) =>
    a.localeCompare(b, 'en', { numeric: true }),
  );

const streamStateLabels = {
  reading: 'loading',
  following: 'following',
  waiting: 'not running',
  lost: 'disconnected',
} as const;

const checkbox = (on: boolean): Spans => [span(on ? '[x] ' : '[ ] ', on ? 'strong' : 'faint')];

const titleOf = (name: string, { changed }: TogglesLayer, enterEffect: string): Spans => [
  span(name, 'strong'),
  span(changed ? ' ── Enter closes the menu' : ` ── Enter shows ${enterEffect}`, 'faint'),
];

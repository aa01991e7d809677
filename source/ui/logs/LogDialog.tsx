import { plural } from '../../base/format.ts';
import { logSourceName } from '../../logs/source-names.ts';
import { type LogPipeline, logLevels } from '../../logs/types.ts';
import { type Spans, span } from '../../text/spans.ts';
import { padToWidth, sanitizeText } from '../../text/text.ts';
import { Panel } from '../components/Dialog.tsx';
import { bullets, TextInput } from '../components/Line.tsx';
import { Menu, type MenuItem } from '../components/Menu.tsx';
import { Paragraphs } from '../components/Paragraphs.tsx';
import type { LogDialogProps } from '../frame/screen.ts';
import type { LayerOfKind } from '../layers.ts';
import type { LogFilterMenuLayer } from './log-types.ts';
import { findLogLayer } from './state-logs.ts';

export function LogDialog({ layer, logs, state }: LogDialogProps) {
  const { levels = null, services = null, marked = [] } = findLogLayer(state) ?? {};
  if ('typed' in layer) return <Prompt {...layer} marked={marked.length} />;
  if (layer.kind === 'log-levels') return <LevelsMenu layer={layer} selected={levels} />;
  return <ServicesMenu layer={layer} selected={services} logs={logs} />;
}

function Prompt({ kind, typed, error, marked }: LayerOfKind<'log-time' | 'log-save'> & { readonly marked: number }) {
  const lines = marked > 0 ? plural(marked, 'marked line') : 'all shown lines';
  const name = kind === 'log-time' ? [span('Go to time', 'strong')] : [span('Save ', 'strong'), span(lines)];
  const hint = kind === 'log-time' ? '21:04, 21:04:11, 10m, 2026-11-23T21:04:11Z' : 'JSON if the name ends in .json';
  return (
    <Panel title={[...name, span(` ── ${hint}`, 'faint')]}>
      <TextInput value={typed} />
      <Paragraphs bullet={bullets.error}>{error}</Paragraphs>
    </Panel>
  );
}

type FilterProps = { readonly layer: LogFilterMenuLayer; readonly selected: readonly string[] | null };

function LevelsMenu({ layer, selected }: FilterProps) {
  const rows = logLevels.map(
    (level): MenuItem => [
      [...checkbox(selected === null || selected.includes(level)), span(padToWidth(level, 10))],
      [span(level === 'info' ? 'includes lines without a level' : '', 'faint')],
    ],
  );
  const andAbove = layer.index + 1 < logLevels.length ? ' and above' : '';
  const enterEffect = `only ${logLevels[layer.index] ?? ''}${andAbove}`;
  return <Menu title={drawTitle('Levels', layer, enterEffect)} items={rows} index={layer.index} />;
}

/** Shows or hides services, with the state of each service's log stream. */
function ServicesMenu({ layer, selected, logs }: FilterProps & { readonly logs: LogPipeline }) {
  const names = logServiceNames(logs);
  const states = new Map(logs.follower.sources.map(({ source, state }) => [logSourceName(source), state]));

  const stateLabel = (name: string) => {
    const state = states.get(name) ?? 'waiting';
    // The state of a service that is not being streamed is unknown.
    return state === 'waiting' && !(selected === null || selected.includes(name)) ? '' : streamStateLabels[state];
  };

  const rows = names.map(
    (name): MenuItem => [
      [...checkbox(selected === null || selected.includes(name)), span(sanitizeText(name))],
      [span(stateLabel(name), 'faint')],
    ],
  );
  const title = drawTitle('Services', layer, `only ${sanitizeText(names[layer.index] ?? '')}`);
  return <Menu title={title} items={rows} index={layer.index} empty="no containers yet" />;
}

export const logServiceNames = ({ follower }: LogPipeline): readonly string[] =>
  [...new Set(follower.sources.map(({ source }) => logSourceName(source)))].sort((a, b) =>
    a.localeCompare(b, 'en', { numeric: true }),
  );

const streamStateLabels = {
  reading: 'loading',
  following: 'following',
  waiting: 'not running',
  lost: 'disconnected',
} as const;

const checkbox = (isChecked: boolean): Spans => [span(isChecked ? '[x] ' : '[ ] ', isChecked ? 'strong' : 'faint')];

const drawTitle = (name: string, { changed }: LogFilterMenuLayer, enterEffect: string): Spans => [
  span(name, 'strong'),
  span(changed ? ' ── Enter closes the menu' : ` ── Enter shows ${enterEffect}`, 'faint'),
];

/** The last lines of all services, or of the selected one. */

import { formatList, plural } from '../../base/format.ts';
import { displayName } from '../../base/replicas.ts';
import type { LogExcerpt, LogFeed } from '../../evidence/services/types.ts';
import { listAllContainers } from '../../model/snapshot.ts';
import type { StackView } from '../../model/view.ts';
import { chooseServiceColour } from '../../systems/contract/pane.ts';
import { type Spans, span } from '../../text/spans.ts';
import { padToWidth, sanitizeText, shortenSimilarNames, widthOf } from '../../text/text.ts';
import { useArea } from '../components/Area.tsx';
import { Frame, useFrameInside } from '../components/Frame.tsx';
import type { UiState } from '../layers.ts';
import { levelLetters } from '../logs/level-letters.ts';
import { formatTimeOfDay } from './timeline.ts';

export type LogPaneProps = {
  /** Null for all services. */
  readonly container: string | null;
  readonly logFeed: LogFeed | undefined;
  readonly view: StackView | null;
  readonly state: Pick<UiState, 'pane' | 'past' | 'isPaused'>;
};

export function LogPane(props: LogPaneProps) {
  const { container, view, state } = props;
  const inside = useFrameInside();
  const excerpt = readExcerpt(props, inside.lines);
  const containers = view === null ? [] : listAllContainers(view.snapshot);
  const names = containers.filter(({ name }) => container === null || name === container).map(displayName);
  const nameColumns = Math.min(useArea().columns >= 100 ? 16 : 11, Math.max(0, ...names.map(widthOf)));
  const shortNames = shortenSimilarNames(names, nameColumns);

  const rows = excerpt.lines.map(({ at, service, level, text }) => [
    span(inside.columns >= 70 ? `${formatTimeOfDay(at)} ` : '', 'faint'),
    span(
      `${padToWidth(sanitizeText(shortNames.get(service) ?? service), nameColumns)} `,
      chooseServiceColour(service, view),
    ),
    levelLetters[level ?? 'info'] ?? span(' '),
    span(` ${sanitizeText(text)}`, level === 'debug' ? 'faint' : 'plain'),
  ]);
  if (rows.length === 0) rows.push([span('no log lines yet', 'faint')]);

  const title = buildTitle(container === null ? null : (names[0] ?? container), excerpt, view);
  const corner = container !== null && state.pane === 'containers' ? [span('Esc all services', 'faint')] : [];
  return <Frame title={title} corner={corner} edge="faint" rows={rows} />;
}

const noExcerpt: LogExcerpt = { lines: [], sampled: [], skippedCount: 0, failure: null };

/** A paused display keeps its lines, even after newer ones have replaced them in the feed. */
const pausedExcerpts = new WeakMap<StackView, { readonly key: string; readonly excerpt: LogExcerpt }>();

function readExcerpt({ container, logFeed, state, view }: LogPaneProps, count: number): LogExcerpt {
  if (logFeed === undefined || view === null) return noExcerpt;
  if (!state.isPaused) return logFeed.read(container, count, state.past ?? Infinity);

  const key = `${container} ${count}`;
  const paused = pausedExcerpts.get(view);
  const excerpt = paused?.key === key ? paused.excerpt : logFeed.read(container, count, view.snapshot.at);
  pausedExcerpts.set(view, { key, excerpt });
  return excerpt;
}

function buildTitle(
  service: string | null,
  { sampled, skippedCount, failure }: LogExcerpt,
  view: StackView | null,
): Spans {
  const notes: string[] = [];
  if (sampled.length > 0) notes.push(`sampled: too many lines from ${formatList(sampled)}`);
  if (skippedCount > 0) notes.push(`${plural(skippedCount, 'log')} not followed`);
  if (failure !== null) notes.push(failure);
  return [
    span('l ', 'faint'),
    span('Log'),
    span(' ── ', 'faint'),
    service === null ? span('all services') : span(sanitizeText(service), chooseServiceColour(service, view)),
    ...notes.flatMap((note) => [span(' · ', 'faint'), span(sanitizeText(note), 'strong')]),
  ];
}

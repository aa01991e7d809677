/** The last lines of all services, or of the selected one. */

import { formatList, formatTimeOfDay, plural } from '../../base/format.ts';
import { displayName } from '../../base/replicas.ts';
import type { Container } from '../../base/topology.ts';
import type { LogExcerpt, LogFeed, RecentLine } from '../../evidence/services/types.ts';
import { findFailedStatus } from '../../logs/entry/summary.ts';
import { listAllContainers } from '../../model/snapshot.ts';
import type { StackView } from '../../model/view.ts';
import { chooseServiceColour } from '../../systems/contract/pane.ts';
import { fitSpans, type Spans, span } from '../../text/spans.ts';
import { padToWidth, sanitizeText, shortenSimilarNames, widthOf } from '../../text/text.ts';
import { useArea } from '../components/Area.tsx';
import { Frame, useFrameInside } from '../components/Frame.tsx';
import type { UiState } from '../layers.ts';
import { levelLetters } from '../logs/level-letters.ts';
import { isClusterMember } from './containers.ts';
import { type FoldedLine, readFoldedLines } from './folded-log.ts';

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
  const names = listShownContainers(props).map(displayName);
  const nameColumns = Math.min(useArea().columns >= 100 ? 16 : 11, Math.max(0, ...names.map(widthOf)));
  const shortNames = shortenSimilarNames(names, nameColumns);

  const rows = excerpt.lines.map(({ line, line: { at, service, level, more }, ...repeats }) =>
    withMore(more, inside.columns, [
      span(inside.columns >= 70 ? `${formatTimeOfDay(at)} ` : '', 'faint'),
      span(
        `${padToWidth(sanitizeText(shortNames.get(service) ?? service), nameColumns)} `,
        chooseServiceColour(service, view),
      ),
      levelLetters[level ?? 'info'] ?? span(' '),
      span(formatRepeats(repeats), 'faint'),
      ...drawText(line),
    ]),
  );
  const hidesRoutine = listQuietContainers(props).length > 0;
  if (rows.length === 0) rows.push([span(hidesRoutine ? 'no other log lines yet' : 'no log lines yet', 'faint')]);

  const title = buildTitle(container === null ? null : (names[0] ?? container), excerpt, view);
  const hint = container !== null && state.pane === 'containers' ? 'Esc all services' : null;
  const corner = hidesRoutine ? 'routine lines hidden' : hint;
  return <Frame title={title} corner={corner === null ? [] : [span(corner, 'faint')]} edge="faint" rows={rows} />;
}

function drawText({ text, level, hasFailedStatus }: RecentLine): Spans {
  const shown = ` ${sanitizeText(text)}`;
  const style = level === 'debug' ? 'faint' : 'plain';
  const at = hasFailedStatus ? findFailedStatus(shown) : -1;
  if (at < 0) return [span(shown, style)];
  return [span(shown.slice(0, at), style), span(shown.slice(at, at + 3), 'bad'), span(shown.slice(at + 3), style)];
}

/** The count of an entry's further lines stays visible, even if its text is cut off. */
const withMore = (more: string | undefined, columns: number, row: Spans): Spans =>
  more === undefined ? row : [...fitSpans(row, columns - more.length - 1), span(` ${more}`, 'faint')];

const formatRepeats = ({ count, isLowerBound }: Omit<FoldedLine, 'line'>): string =>
  count === 1 ? '' : ` ×${count}${isLowerBound ? '+' : ''}`;

function listShownContainers({ container, view }: LogPaneProps): readonly Container[] {
  const all = view === null ? [] : listAllContainers(view.snapshot);
  return all.filter(({ name }) => container === null || name === container);
}

/** A cluster's members log their heartbeats all day. They are shown in full only if one of them is selected. */
function listQuietContainers({ container, view }: LogPaneProps): readonly string[] {
  if (container !== null || view === null) return [];
  return view.report.containers.filter((row) => isClusterMember(row, view.report)).map(({ name }) => name);
}

type FoldedExcerpt = Omit<LogExcerpt, 'lines'> & { readonly lines: readonly FoldedLine[] };

const noExcerpt: FoldedExcerpt = { lines: [], sampled: [], skippedCount: 0, failure: null };

/** A paused display keeps its lines, even after newer ones have replaced them in the feed. */
const pausedExcerpts = new WeakMap<StackView, { readonly key: string; readonly excerpt: FoldedExcerpt }>();

function readExcerpt(props: LogPaneProps, count: number): FoldedExcerpt {
  const { container, logFeed, state, view } = props;
  if (logFeed === undefined || view === null) return noExcerpt;

  const names = listShownContainers(props).map(({ name }) => name);
  const readUntil = (until: number): FoldedExcerpt => ({
    ...logFeed.read(container, 0, until), // no lines, only the notes for the title
    lines: readFoldedLines(logFeed, names, count, until, listQuietContainers(props)),
  });
  if (!state.isPaused) return readUntil(state.past ?? Infinity);

  const key = `${container} ${count}`;
  const paused = pausedExcerpts.get(view);
  const excerpt = paused?.key === key ? paused.excerpt : readUntil(view.snapshot.at);
  pausedExcerpts.set(view, { key, excerpt });
  return excerpt;
}

function buildTitle(
  service: string | null,
  { sampled, skippedCount, failure }: FoldedExcerpt,
  view: StackView | null,
): Spans {
  const notes: string[] = [];
  if (sampled.length > 0) notes.push(`sampled: too many lines from ${formatList(sampled)}`);
  if (skippedCount > 0) notes.push(`${plural(skippedCount, 'log')} not followed`);
  if (failure !== null) notes.push(failure);
  return [
    span('l', 'key'),
    span(' Log'),
    span(' ── ', 'faint'),
    service === null ? span('all services') : span(sanitizeText(service), chooseServiceColour(service, view)),
    ...notes.flatMap((note) => [span(' · ', 'faint'), span(sanitizeText(note), 'strong')]),
  ];
}

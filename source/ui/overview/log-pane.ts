/** The last lines of all services, or of the selected one. */
import { formatList, plural } from '../../base/format.ts';
import { displayName } from '../../base/replicas.ts';
import type { LogExcerpt, RecentLine } from '../../evidence/services/types.ts';
import { listAllContainers } from '../../model/snapshot.ts';
import type { StackView } from '../../model/view.ts';
import { drawFrame, frameInnerSize } from '../../text/box.ts';
import { paintLine, type Spans, span } from '../../text/spans.ts';
import { padToWidth, sanitizeText, widthOf } from '../../text/text.ts';
import { chooseServiceColour, type Theme } from '../../text/theme.ts';
import type { FramedArea, ScreenModel } from '../frame/screen.ts';
import { levelLetters } from '../logs/level-letters.ts';
import { formatTimeOfDay } from './timeline.ts';

/** `container` is null for all services. */
export function drawLogPane(container: string | null, area: FramedArea, model: ScreenModel): readonly string[] {
  const { view, theme } = model;
  const inside = frameInnerSize(area.frame, area.columns, area.lines);
  const excerpt = readExcerpt(container, inside.lines, model);
  const containers = view === null ? [] : listAllContainers(view.snapshot);
  const names = containers.filter(({ name }) => container === null || name === container).map(displayName);
  const nameColumns = Math.min(area.columns >= 100 ? 16 : 11, Math.max(0, ...names.map(widthOf)));

  const rows = excerpt.lines.map((line) => paintLogLine(line, nameColumns, inside.columns, theme));
  if (rows.length === 0) rows.push(paintLine([span('no log lines yet', 'faint')], inside.columns, theme));

  const title = buildTitle(container === null ? null : (names[0] ?? container), excerpt);
  const corner = container !== null && model.state.pane === 'containers' ? [span('Esc all services', 'faint')] : [];
  return drawFrame({ ...area, focused: false, title, corner }, rows, theme);
}

const noExcerpt: LogExcerpt = { lines: [], sampled: [], skippedCount: 0, failure: null };

/** A paused display keeps its lines, even after newer ones have replaced them in the feed. */
const pausedExcerpts = new WeakMap<StackView, { readonly key: string; readonly excerpt: LogExcerpt }>();

function readExcerpt(container: string | null, count: number, { logFeed, state, view }: ScreenModel): LogExcerpt {
  if (logFeed === undefined || view === null) return noExcerpt;
  if (!state.isPaused) return logFeed.read(container, count, state.past ?? Infinity);

  const key = `${container} ${count}`;
  const paused = pausedExcerpts.get(view);
  const excerpt = paused?.key === key ? paused.excerpt : logFeed.read(container, count, view.snapshot.at);
  pausedExcerpts.set(view, { key, excerpt });
  return excerpt;
}

function buildTitle(service: string | null, { sampled, skippedCount, failure }: LogExcerpt): Spans {
  const notes: string[] = [];
  if (sampled.length > 0) notes.push(`sampled: too many lines from ${formatList(sampled)}`);
  if (skippedCount > 0) notes.push(`${plural(skippedCount, 'log')} not followed`);
  if (failure !== null) notes.push(failure);
  return [
    span('l ', 'faint'),
    span('Log'),
    span(' ── ', 'faint'),
    service === null ? span('all services') : span(sanitizeText(service), chooseServiceColour(service)),
    ...notes.flatMap((note) => [span(' · ', 'faint'), span(sanitizeText(note), 'strong')]),
  ];
}

const paintedLines = new WeakMap<RecentLine, Readonly<{ nameColumns: number; columns: number; row: string }>>();

function paintLogLine(line: RecentLine, nameColumns: number, columns: number, theme: Theme): string {
  const cached = paintedLines.get(line);
  if (cached?.columns === columns && cached.nameColumns === nameColumns) return cached.row;

  const spans = [
    span(columns >= 70 ? `${formatTimeOfDay(line.at)} ` : '', 'faint'),
    span(`${padToWidth(sanitizeText(line.service), nameColumns)} `, chooseServiceColour(line.service)),
    levelLetters[line.level ?? 'info'] ?? span(' '),
    span(` ${sanitizeText(line.text)}`, line.level === 'debug' ? 'faint' : 'plain'),
  ];
  const row = paintLine(spans, columns, theme);
  paintedLines.set(line, { nameColumns, columns, row });
  return row;
}

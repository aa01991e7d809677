import { duration } from '../../base/format.ts';
import { type FindingLine, formatDiagnosisSummary, formatFindings } from '../../doctor/doctor-format.ts';
import type { Diagnosis } from '../../systems/kit/check.ts';
import { levelMark } from '../../systems/kit/pane.ts';
import { applyFilter, filterFor } from '../../text/filter.ts';
import { hangingIndentSpans, type Spans, span } from '../../text/spans.ts';
import { padToWidth } from '../../text/text.ts';
import type { RenderedScreen, ScreenArea, ScreenModel } from '../frame/screen.ts';
import { drawScrollable } from '../frame/scroll.ts';
import type { Layer } from '../layers.ts';

/** Draws the doctor's findings, worst first, with impact and fix. The previous findings stay visible during a rerun. */
export function doctorScreen(
  layer: Extract<Layer, { kind: 'doctor' }>,
  model: ScreenModel,
  body: ScreenArea,
): RenderedScreen {
  const { looking, trouble } = model.doctor?.doing() ?? { looking: false, trouble: null };
  const diagnosis = model.doctor?.latest.get() ?? null;
  const state = looking ? 'looking …' : trouble === null ? '' : 'could not look';
  const title: Spans = [
    span('Doctor', 'strong'),
    ...(diagnosis === null ? [] : [span(' ── ', 'faint'), span(titleOf(diagnosis, model.now))]),
    ...(state === '' ? [] : [span(' ── ', 'faint'), span(state, 'strong')]),
  ];
  const width = body.columns - 4;
  const lines: Spans[] = [
    ...(trouble === null || looking ? [] : [...withLevelMark('bad', trouble, width), []]),
    ...(diagnosis === null ? [] : diagnosisLines(diagnosis, layer.filter, width)),
    ...(diagnosis === null && looking
      ? hangingIndentSpans(
          [],
          'Looks at the machine, its engine, the containers and every member; this takes a second or two.',
          width,
        )
      : []),
  ];
  return drawScrollable(title, lines, layer.top, model, body);
}

function titleOf(diagnosis: Diagnosis, now: number): string {
  const age = now - Date.parse(diagnosis.at);
  return `${formatDiagnosisSummary(diagnosis)}${age < 10_000 ? '' : `, ${duration(age)} ago: ^R looks again`}`;
}

function diagnosisLines({ findings, unread, checks, stack }: Diagnosis, typed: string, width: number): Spans[] {
  const filter = filterFor(typed);
  const blocks = applyFilter(filter, formatFindings(findings), (block) => block.map(({ text }) => text).join(' '));
  const missing = applyFilter(filter, unread, (text) => text);
  const none =
    findings.length === 0
      ? `${checks} checks found nothing wrong${stack === null ? ' with the machine; there is no stack here' : ''}.`
      : `No finding matches.`;
  return [
    ...(blocks.length === 0 ? [[levelMark(findings.length === 0 ? 'ok' : 'unknown'), span(` ${none}`)], []] : []),
    ...blocks.flatMap((block) => [...block.flatMap((line) => findingLines(line, width)), []]),
    ...(missing.length === 0 ? [] : [[span('Not looked at', 'faint')]]),
    ...missing.flatMap((text) => hangingIndentSpans([span('? ', 'warning')], text, width)),
  ];
}

function findingLines({ label, level, text }: FindingLine, width: number): Spans[] {
  if (label === null) return withLevelMark(level, text, width);
  return hangingIndentSpans(
    [span(`  ${padToWidth(label, 6)}`, 'faint')],
    text,
    width,
    label === 'mend' || label === '' ? 'strong' : 'plain',
  );
}

const withLevelMark = (level: FindingLine['level'], text: string, width: number): Spans[] =>
  hangingIndentSpans([levelMark(level === 'bad' ? 'down' : 'degraded'), span(' ')], text, width, 'strong');

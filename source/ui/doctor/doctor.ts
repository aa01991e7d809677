import { duration } from '../../base/format.ts';
import { type Told, tellFindings, tellSummary } from '../../doctor/doctor-words.ts';
import type { Diagnosis } from '../../systems/kit/check.ts';
import { levelMark } from '../../systems/kit/pane.ts';
import { filterFor, keep } from '../../text/filter.ts';
import { hung, type Spans, span } from '../../text/spans.ts';
import { fill } from '../../text/text.ts';
import type { Body, Drawn, Model } from '../frame/screen.ts';
import { scrolled } from '../frame/scroll.ts';
import type { Layer } from '../layers.ts';

/** Draws the doctor's findings, worst first, with impact and fix. The previous findings stay visible during a rerun. */
export function doctorScreen(layer: Extract<Layer, { kind: 'doctor' }>, model: Model, body: Body): Drawn {
  const { looking, trouble } = model.doctor?.doing() ?? { looking: false, trouble: null };
  const diagnosis = model.doctor?.latest.get() ?? null;
  const state = looking ? 'looking …' : trouble === null ? '' : 'could not look';
  const title: Spans = [
    span('Doctor', 'strong'),
    ...(diagnosis === null ? [] : [span(' ── ', 'faint'), span(titleOf(diagnosis, model.now))]),
    ...(state === '' ? [] : [span(' ── ', 'faint'), span(state, 'strong')]),
  ];
  const room = body.columns - 4;
  const lines: Spans[] = [
    ...(trouble === null || looking ? [] : [...marked('bad', trouble, room), []]),
    ...(diagnosis === null ? [] : diagnosisLines(diagnosis, layer.filter, room)),
    ...(diagnosis === null && looking
      ? hung([], 'Looks at the machine, its engine, the containers and every member; this takes a second or two.', room)
      : []),
  ];
  return scrolled(title, lines, layer.top, model, body);
}

function titleOf(diagnosis: Diagnosis, now: number): string {
  const age = now - Date.parse(diagnosis.at);
  return `${tellSummary(diagnosis)}${age < 10_000 ? '' : `, ${duration(age)} ago: ^R looks again`}`;
}

function diagnosisLines({ findings, unread, checks, stack }: Diagnosis, typed: string, room: number): Spans[] {
  const filter = filterFor(typed);
  const blocks = keep(filter, tellFindings(findings), (block) => block.map(({ text }) => text).join(' '));
  const missing = keep(filter, unread, (text) => text);
  const none =
    findings.length === 0
      ? `${checks} checks found nothing wrong${stack === null ? ' with the machine; there is no stack here' : ''}.`
      : `No finding matches.`;
  return [
    ...(blocks.length === 0 ? [[levelMark(findings.length === 0 ? 'ok' : 'unknown'), span(` ${none}`)], []] : []),
    ...blocks.flatMap((block) => [...block.flatMap((told) => toldLines(told, room)), []]),
    ...(missing.length === 0 ? [] : [[span('Not looked at', 'faint')]]),
    ...missing.flatMap((text) => hung([span('? ', 'warning')], text, room)),
  ];
}

function toldLines({ label, level, text }: Told, room: number): Spans[] {
  if (label === null) return marked(level, text, room);
  return hung(
    [span(`  ${fill(label, 6)}`, 'faint')],
    text,
    room,
    label === 'mend' || label === '' ? 'strong' : 'plain',
  );
}

const marked = (level: Told['level'], text: string, room: number): Spans[] =>
  hung([levelMark(level === 'bad' ? 'down' : 'degraded'), span(' ')], text, room, 'strong');

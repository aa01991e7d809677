import { list } from '../../base/format.ts';
import type { ActionPreview, DangerLevel, DiffLine, Target } from '../../systems/kit/types.ts';
import { systemTitle } from '../../systems/systems.ts';
import { hangingIndentSpans, type Spans, span, type TextSpan, titleSpans } from '../../text/spans.ts';
import { padToWidth, sanitizeText, truncateStart } from '../../text/text.ts';
import { markedPanelLines, type Panel, type PanelLine, panelOf } from '../frame/panel.ts';
import type { ScreenModel } from '../frame/screen.ts';
import type { Layer } from '../layers.ts';
import type { ActionDialog } from './action-types.ts';
import { confirmationText, needsTypedConfirmation } from './state-actions.ts';

/** Renders an action's confirmation dialog: targets, effects, requests and choices. The footer stays visible on long text. */
export function actionDialog(layer: ActionDialog, model: ScreenModel, room: number): Panel {
  const columns = model.columns - 4;
  const { action, targets, preview, top, trouble } = layer;
  const title = actionTitleOf(action.label, targets);
  const warningLines =
    trouble === null || needsTypedConfirmation(layer) ? [] : markedPanelLines([span('▲', 'warning')], trouble, columns);
  const promptLines = needsTypedConfirmation(layer) ? confirmationLines(layer, columns) : [];
  if (preview === null)
    return panelOf({ title, text: [line('loading …')], top, foot: [...warningLines, ...promptLines] }, model, room);
  if (preview.refused !== null) {
    const text = [
      line('This action cannot run now:'),
      ...markedPanelLines([span('✖', 'bad')], preview.refused, columns),
    ];
    return panelOf({ title, text, top, foot: warningLines }, model, room);
  }
  const skippedLines = layer.left.flatMap((sentence) => markedPanelLines([span('▲', 'warning')], sentence, columns));
  const text = [...skippedLines, ...previewLines(preview, action.danger, columns)];
  const foot = [...warningLines, ...choiceLines(layer), ...promptLines];
  return panelOf({ title, text, top, foot }, model, room);
}

export function actionInputDialog(
  layer: Extract<Layer, { kind: 'action-input' }>,
  model: ScreenModel,
  room: number,
): Panel {
  const columns = model.columns - 4;
  const { action, targets, typed, trouble } = layer;
  const { what = '', hint = '' } = action.ask ?? {};
  const text = [line(what), ...hangingIndentSpans([], hint, columns, 'faint').map((spans) => ({ spans }))];
  const foot = [
    { spans: [span('> ', 'strong'), span(truncateStart(sanitizeText(typed, 4_000), columns - 4)), span('▏')] },
    ...(trouble === null ? [] : markedPanelLines([span('✖', 'bad')], trouble, columns)),
  ];
  return panelOf({ title: actionTitleOf(action.label, targets), text, top: 0, foot }, model, room);
}

const line = (text: string): PanelLine => ({ spans: [span(sanitizeText(text))] });

/** Formats a title such as `Restart ── patroni2 (paws-patroni2-1)`. */
export const actionTitleOf = (label: string, targets: readonly Target[]): Spans =>
  titleSpans(
    label.charAt(0).toUpperCase() + label.slice(1),
    targets.length === 1 ? fullName(targets[0]) : list(targets.map(({ name }) => name)),
  );

function fullName(target: Target | undefined): string {
  if (target === undefined) return '';
  const { name, container, system, member } = target;
  if (container !== null) return container === name ? name : `${name} (${container})`;
  return system !== null && member === null ? `${systemTitle(system)} cluster` : name;
}

const dangerMarks: Readonly<Record<DangerLevel, TextSpan>> = {
  safe: span('·', 'faint'),
  disrupts: span('▲', 'warning'),
  destroys: span('✖', 'bad'),
};

function previewLines(
  { effects, diff, literal }: ActionPreview,
  danger: DangerLevel,
  columns: number,
): readonly PanelLine[] {
  return [
    ...effects.flatMap((text) => markedPanelLines([dangerMarks[danger]], text, columns)),
    ...diff.flatMap((change) => diffLines(change, columns)),
    ...literal.flatMap((request, index) => literalLines(request, index === 0 ? 'request' : '', columns)),
  ];
}

const signs: Readonly<Record<DiffLine['sign'], TextSpan>> = {
  '+': span('+', 'good'),
  '-': span('-', 'bad'),
  ' ': span(' '),
};

const diffLines = ({ sign, text }: DiffLine, columns: number): readonly PanelLine[] =>
  markedPanelLines([signs[sign]], text, columns).map(({ spans: [mark, ...rest] }) => ({
    spans: [mark ?? span(' '), ...rest.map(({ text: part }) => span(part, sign === ' ' ? 'faint' : 'strong'))],
  }));

const literalLines = (request: string, name: string, columns: number): readonly PanelLine[] =>
  hangingIndentSpans([span(padToWidth(name, 8), 'faint')], request, columns, 'faint').map((spans) => ({ spans }));

const choiceLines = ({ preview, index }: ActionDialog): readonly PanelLine[] =>
  (preview?.choices ?? []).map(({ label }, at) => ({
    spans: [span(at === index ? '› ' : '  '), span(sanitizeText(label))],
    picked: at === index,
    choice: at,
  }));

/** Renders the confirmation prompt, the text typed so far and any error. */
function confirmationLines(layer: ActionDialog, columns: number): readonly PanelLine[] {
  const { typed, trouble } = layer;
  const input = truncateStart(sanitizeText(typed), Math.max(8, columns - 40));
  const error = trouble === null ? [] : [span(' ✖', 'bad'), span(` ${sanitizeText(trouble)}`, 'strong')];
  return [
    {
      spans: [
        span('Type '),
        span(sanitizeText(confirmationText(layer)), 'strong'),
        span(' and press Enter to confirm:'),
      ],
    },
    { spans: [span('> ', 'strong'), span(input), span('▏'), ...error] },
  ];
}

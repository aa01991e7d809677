import { list } from '../../base/format.ts';
import type { Danger, DiffLine, Preview, Target } from '../../systems/kit/types.ts';
import { systemTitle } from '../../systems/systems.ts';
import { hung, type Span, type Spans, span } from '../../text/spans.ts';
import { clean, ending, fill } from '../../text/text.ts';
import { marked, type Panel, type PanelLine, panelOf } from '../frame/panel.ts';
import type { Model } from '../frame/screen.ts';
import type { Layer } from '../layers.ts';
import type { ActionDialog } from './action-types.ts';
import { confirmation, wantsName } from './state-actions.ts';

/** Renders an action's confirmation dialog: targets, effects, requests and choices. The footer stays visible on long text. */
export function actionDialog(layer: ActionDialog, model: Model, room: number): Panel {
  const columns = model.columns - 4;
  const { action, targets, preview, top, trouble } = layer;
  const title = titleOf(action.label, targets);
  const warned = trouble === null || wantsName(layer) ? [] : marked([span('▲', 'warning')], trouble, columns);
  const named = wantsName(layer) ? nameLines(layer, columns) : [];
  if (preview === null)
    return panelOf({ title, text: [line('looking …')], top, foot: [...warned, ...named] }, model, room);
  if (preview.refused !== null) {
    const text = [line('It cannot be done now:'), ...marked([span('✖', 'bad')], preview.refused, columns)];
    return panelOf({ title, text, top, foot: warned }, model, room);
  }
  const left = layer.left.flatMap((sentence) => marked([span('▲', 'warning')], sentence, columns));
  const text = [...left, ...told(preview, action.danger, columns)];
  const foot = [...warned, ...choiceLines(layer), ...named];
  return panelOf({ title, text, top, foot }, model, room);
}

/** Renders the prompt for an action's input. */
export function askDialog(layer: Extract<Layer, { kind: 'action-ask' }>, model: Model, room: number): Panel {
  const columns = model.columns - 4;
  const { action, targets, typed, trouble } = layer;
  const { what = '', hint = '' } = action.ask ?? {};
  const text = [line(what), ...hung([], hint, columns, 'faint').map((spans) => ({ spans }))];
  const foot = [
    { spans: [span('> ', 'strong'), span(ending(clean(typed, 4_000), columns - 4)), span('▏')] },
    ...(trouble === null ? [] : marked([span('✖', 'bad')], trouble, columns)),
  ];
  return panelOf({ title: titleOf(action.label, targets), text, top: 0, foot }, model, room);
}

const line = (text: string): PanelLine => ({ spans: [span(clean(text))] });

/** Formats a title such as `Restart ── patroni2 (paws-patroni2-1)`. */
export const titleOf = (label: string, targets: readonly Target[]): Spans => [
  span(clean(label.charAt(0).toUpperCase() + label.slice(1)), 'strong'),
  span(' ── ', 'faint'),
  span(clean(targets.length === 1 ? fullName(targets[0]) : list(targets.map(({ name }) => name)))),
];

function fullName(target: Target | undefined): string {
  if (target === undefined) return '';
  const { name, container, system, member } = target;
  if (container !== null) return container === name ? name : `${name} (${container})`;
  return system !== null && member === null ? `${systemTitle(system)} cluster` : name;
}

const dangerMarks: Readonly<Record<Danger, Span>> = {
  safe: span('·', 'faint'),
  disrupts: span('▲', 'warning'),
  destroys: span('✖', 'bad'),
};

function told({ effects, diff, literal }: Preview, danger: Danger, columns: number): readonly PanelLine[] {
  return [
    ...effects.flatMap((text) => marked([dangerMarks[danger]], text, columns)),
    ...diff.flatMap((change) => diffLines(change, columns)),
    ...literal.flatMap((request, index) => literalLines(request, index === 0 ? 'sends' : '', columns)),
  ];
}

const signs: Readonly<Record<DiffLine['sign'], Span>> = {
  '+': span('+', 'good'),
  '-': span('-', 'bad'),
  ' ': span(' '),
};

const diffLines = ({ sign, text }: DiffLine, columns: number): readonly PanelLine[] =>
  marked([signs[sign]], text, columns).map(({ spans: [mark, ...rest] }) => ({
    spans: [mark ?? span(' '), ...rest.map(({ text: part }) => span(part, sign === ' ' ? 'faint' : 'strong'))],
  }));

const literalLines = (request: string, name: string, columns: number): readonly PanelLine[] =>
  hung([span(fill(name, 8), 'faint')], request, columns, 'faint').map((spans) => ({ spans }));

const choiceLines = ({ preview, index }: ActionDialog): readonly PanelLine[] =>
  (preview?.choices ?? []).map(({ label }, at) => ({
    spans: [span(at === index ? '› ' : '  '), span(clean(label))],
    picked: at === index,
    choice: at,
  }));

/** Renders the confirmation prompt, the text typed so far and any error. */
function nameLines(layer: ActionDialog, columns: number): readonly PanelLine[] {
  const { typed, trouble } = layer;
  const wrong = trouble === null ? [] : [span(' ✖', 'bad'), span(` ${clean(trouble)}`, 'strong')];
  return [
    { spans: [span('Type '), span(clean(confirmation(layer)), 'strong'), span(' and press Enter:')] },
    { spans: [span('> ', 'strong'), span(ending(clean(typed), Math.max(8, columns - 40))), span('▏'), ...wrong] },
  ];
}

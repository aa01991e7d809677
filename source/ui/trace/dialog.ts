import { span, titleSpans } from '../../text/spans.ts';
import { sanitizeText } from '../../text/text.ts';
import { bulletedPanelLines, drawPanel, type Panel } from '../frame/panel.ts';
import type { ScreenModel } from '../frame/screen.ts';
import { clientFaults } from './commands.ts';
import type { AttachDialog } from './types.ts';

function describeRequest({ client, purpose, fault }: AttachDialog['request']) {
  if (purpose === 'rehearsal') return { name: 'Rehearse', action: 'start the rehearsal', effects: [] };
  if (fault === undefined) return { name: 'Trace', action: `attach to ${client}`, effects: [] };

  const { name, effect } = clientFaults[fault];
  const effects = [`${effect} This affects only ${client}, until you press H.`];
  return { name: `Client ${name}`, action: `hold the ${name}`, effects };
}

export function drawAttachDialog(
  { request, plan, refusal, top }: AttachDialog,
  model: ScreenModel,
  room: number,
): Panel {
  const columns = model.columns - 4;
  const { name, action, effects } = describeRequest(request);
  const title = titleSpans(name, request.client);
  if (plan === null) {
    const text =
      refusal === null ? [{ spans: [span('checking …')] }] : bulletedPanelLines([span('✖', 'bad')], refusal, columns);
    return drawPanel({ title, text, top, footer: [] }, model, room);
  }

  const text = [...effects, ...plan.effects].flatMap((effect) =>
    bulletedPanelLines([span('▲', 'warning')], effect, columns),
  );
  const footer = [{ spans: [span(`› ${sanitizeText(action)}`)], isSelected: true }];
  return drawPanel({ title, text, top, footer }, model, room);
}

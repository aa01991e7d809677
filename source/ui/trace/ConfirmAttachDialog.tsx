import { titleSpans } from '../../text/spans.ts';
import { Dialog } from '../components/Dialog.tsx';
import { bullets, Choices, Line } from '../components/Line.tsx';
import { Paragraphs } from '../components/Paragraphs.tsx';
import { clientFaults } from './commands.ts';
import type { AttachDialog } from './types.ts';

function describeRequest({ client, purpose, fault }: AttachDialog['request']) {
  if (purpose === 'rehearsal') return { name: 'Rehearse', action: 'start the rehearsal', effects: [] };
  if (fault === undefined) return { name: 'Trace', action: `attach to ${client}`, effects: [] };

  const { name, effect } = clientFaults[fault];
  const effects = [`${effect} This affects only ${client}, until you press H.`];
  return { name: `Client ${name}`, action: `hold the ${name}`, effects };
}

export function ConfirmAttachDialog({ request, plan, refusal, top }: AttachDialog) {
  const { name, action, effects } = describeRequest(request);
  return (
    <Dialog title={titleSpans(name, request.client)} top={top} footer={plan && <Choices labels={[action]} />}>
      {plan === null && refusal === null && <Line>checking …</Line>}
      <Paragraphs bullet={bullets.error}>{refusal}</Paragraphs>
      {plan && <Paragraphs bullet={bullets.warning}>{[...effects, ...plan.effects]}</Paragraphs>}
    </Dialog>
  );
}

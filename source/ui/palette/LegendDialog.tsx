import { span, titleSpans } from '../../text/spans.ts';
import { Dialog } from '../components/Dialog.tsx';
import { Paragraphs } from '../components/Paragraphs.tsx';

export const LegendDialog = ({ top }: { readonly top: number }) => (
  <Dialog title={titleSpans('Symbols')} top={top}>
    {symbols.map(({ keys, help }) => (
      <Paragraphs key={keys} bullet={span(keys.padEnd(12), 'strong')}>
        {help}
      </Paragraphs>
    ))}
  </Dialog>
);

export const symbols = [
  { keys: '● ▲ ✖ ?', help: 'ok, degraded, down, unknown' },
  { keys: '…', help: 'It is too early for a verdict: the project is starting, or the clients are not checked yet' },
  { keys: '×12', help: 'The service has logged this line 12 times in a row' },
  {
    keys: 'can lose 1',
    help: 'If any one member fails, the system keeps accepting writes or recovers by failing over',
  },
  { keys: '*etcd1', help: 'The row is marked; actions apply to all marked rows' },
  { keys: '★', help: 'The etcd leader, Patroni leader or Redis master' },
  { keys: 'stale 2 s', help: 'The last response is 2 s old and the next is overdue, so the metrics are hidden' },
  { keys: 'no answer', help: 'The member did not answer a poll, but it may still be running' },
  { keys: 'missing', help: 'The container was removed' },
  { keys: 'PAST', help: 'The screen shows an earlier time; press Esc to return to the live view' },
  { keys: 'PAUSED', help: 'The display is paused while monitoring continues; press p or Esc to resume' },
] as const;

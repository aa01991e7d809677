/** What the screen shows after an internal error: a notice, and a stand-in for the part that cannot be drawn. */
import { levelMark, levelSpans } from '../../systems/contract/pane.ts';
import { type Spans, span } from '../../text/spans.ts';
import { sanitizeText, truncateEnd, wrapText } from '../../text/text.ts';
import { useArea } from '../components/Area.tsx';
import { Panel } from '../components/Dialog.tsx';
import { Frame } from '../components/Frame.tsx';
import { useKeyLayout } from '../components/key-layout.ts';
import { Line } from '../components/Line.tsx';
import { StatusLines } from '../components/Rows.tsx';

export const undrawnText = 'cannot be drawn; retrying';

/** Shows the latest error in at most two lines, and counts the others. The timeline lists them all. */
export function listErrorNotices(errors: readonly string[], columns: number): readonly Spans[] {
  const latest = errors.at(-1);
  if (latest === undefined) return [];

  const more = errors.length > 1 ? ` +${errors.length - 1} more` : '';
  const width = columns - 4 - more.length;
  const [first = '', ...rest] = wrapText(sanitizeText(latest, 400), width);
  const lines = rest.length === 0 ? [first] : [first, truncateEnd(rest.join(' '), width)];
  return lines.map((text, index) => [
    index === 0 ? levelMark('degraded') : span(' '),
    span(` ${text}`, 'strong'),
    span(index === lines.length - 1 ? more : '', 'faint'),
  ]);
}

const titleOf = (subject: string): Spans => [levelMark('unknown'), span(` ${subject} ${undrawnText}`)];

export const UndrawnLine = ({ subject }: { readonly subject: string }) => <StatusLines lines={[titleOf(subject)]} />;

export const UndrawnHeader = () => (
  <StatusLines lines={[[...levelSpans('unknown'), span(`   the verdict ${undrawnText}`)]]} />
);

export function UndrawnPane() {
  return useArea().lines < 3 ? (
    <UndrawnLine subject="this pane" />
  ) : (
    <Frame corner={[]} title={titleOf('this pane')} rows={[]} />
  );
}

export const UndrawnPage = () => (
  <Frame corner={[]} title={titleOf('this page')} rows={[[span('Press Esc to close it.')]]} />
);

export function UndrawnDialog() {
  useKeyLayout({ isUndrawn: true });
  return (
    <Panel title={titleOf('this dialog')}>
      <Line>Press Esc to close it.</Line>
    </Panel>
  );
}

/** Stands in for all that is below the header, including any dialog. */
export function UndrawnBody({ errors }: { readonly errors: readonly string[] }) {
  useKeyLayout({ isUndrawn: true });
  const notices = listErrorNotices(errors, useArea().columns);
  return <StatusLines lines={[...notices, [], titleOf('the screen'), [span('  Press Ctrl+C to quit.')]]} />;
}

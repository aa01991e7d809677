import { Box } from 'ink';
import { type ReactNode, useMemo } from 'react';
import type { WholeOutput } from '../../systems/contract/actions/types.ts';
import { fitSpans, type Spans, span } from '../../text/spans.ts';
import { sanitizeText, wrapText } from '../../text/text.ts';
import { Panel, useDialogInside, useHeight } from '../components/Dialog.tsx';
import { useKeyLayout } from '../components/key-layout.ts';
import { Lines } from '../components/Line.tsx';

export const outputBullet = span('│ ', 'faint');
const errorBullet = span('│ ', 'bad');
const maxLineLength = 10_000;

type Props = Readonly<{ title: Spans; output: WholeOutput; top: number | null; footer: ReactNode }>;

/** Scrolls through a failed program's output. It may have 50,000 lines, so unlike in `Dialog`, Ink gets only one page. */
export function OutputDialog({ title, output, top, footer }: Props) {
  const { columns, lines } = useDialogInside();
  const [footerRef, footerLines] = useHeight();
  const { rows, start } = useMemo(() => {
    const wrapped = output.lines.map((line, index) =>
      wrapText(sanitizeText(line, maxLineLength), columns - outputBullet.text.length).map(
        (row): Spans => (index === output.firstError ? [errorBullet, span(row, 'strong')] : [outputBullet, span(row)]),
      ),
    );
    return { rows: wrapped.flat(), start: wrapped.slice(0, output.start).flat().length };
  }, [output, columns]);

  const page = Math.max(1, lines - footerLines);
  const maxTop = Math.max(0, rows.length - page);
  const openingTop = Math.min(start, maxTop);
  useKeyLayout({ lines: rows.length, page, openingTop });

  const from = Math.min(top ?? openingTop, maxTop);
  const shown = rows.slice(from, from + page);
  const corner = maxTop === 0 ? '' : `${from + 1}-${from + shown.length} of ${rows.length}: PgUp PgDn`;
  return (
    <Panel title={fitSpans(title, columns - corner.length - 1)} corner={corner}>
      <Lines lines={shown} />
      <Box ref={footerRef} flexDirection="column">
        {footer}
      </Box>
    </Panel>
  );
}

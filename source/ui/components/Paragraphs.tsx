import { Box } from 'ink';
import { adviceSpans } from '../../text/commands.ts';
import { span, type TextSpan } from '../../text/spans.ts';
import type { Style } from '../../text/theme.ts';
import { useArea } from './Area.tsx';
import { Lines } from './Line.tsx';

export type ParagraphProps = {
  readonly children: string | readonly string[] | null;
  readonly bullet?: TextSpan;
  readonly style?: Style;
};

/** Sanitizes and wraps each of its texts, beside a bullet or a label. */
export function Paragraphs({ children, bullet = span(''), style = 'plain' }: ParagraphProps) {
  const { columns } = useArea();
  const lines = [children ?? []].flat().flatMap((text) => adviceSpans([bullet], text, columns, style));
  return (
    <Box flexDirection="column">
      <Lines lines={lines} />
    </Box>
  );
}

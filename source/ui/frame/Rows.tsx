import { Text, Transform, useIsScreenReaderEnabled } from 'ink';
import { useMemo } from 'react';

/**
 * Renders the whole screen as one Text and substitutes each row at output time. Ink measures, wraps and tokenises the
 * text it lays out, so it gets one dot per row, and the finished rows (already exactly terminal width) are only
 * tokenised. Measured at 1 Hz, 40 rows, 120 columns: 1.2 % of a core, against 1.8 % with a memoised Text per row.
 */
export function Rows({ lines }: { readonly lines: readonly string[] }) {
  const hasScreenReader = useIsScreenReaderEnabled();
  const placeholder = useMemo(() => Array(lines.length).fill('.').join('\n'), [lines.length]);
  if (hasScreenReader) return <Text>{lines.map((line) => line.trimEnd()).join('\n')}</Text>;
  return (
    <Transform transform={(_, row) => lines[row] ?? ''}>
      <Text>{placeholder}</Text>
    </Transform>
  );
}

import { Text, Transform, useIsScreenReaderEnabled } from 'ink';
import { useMemo } from 'react';

/**
 * Renders the screen's lines without Ink measuring and wrapping them, since they already have the terminal's width.
 * Ink lays out a placeholder with one dot per line, and each dot is replaced by the real line on output. This uses
 * 1.2 % of a core, compared with 1.8 % for a memoised Text per line (measured at 1 Hz with 40 rows and 120 columns).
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

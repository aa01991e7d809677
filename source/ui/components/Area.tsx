import { Box } from 'ink';
import { createContext, type PropsWithChildren, use, useMemo } from 'react';
import type { FrameStyle } from '../../text/box.ts';
import { createTheme } from '../../text/theme.ts';

export type AreaSize = { readonly columns: number; readonly lines: number };

export const ThemeContext = createContext(createTheme({ LANG: 'C.UTF-8' }));
export const FrameStyleContext = createContext<FrameStyle>('boxed');
export const AreaContext = createContext<AreaSize>({ columns: 80, lines: 24 });

/** Returns the room that a component has. Tables need it while they render, which is before Ink can measure it. */
export const useArea = (): AreaSize => use(AreaContext);

/** A box of a fixed size, which its children can read with `useArea`. */
export function Area({ columns, lines, children }: PropsWithChildren<AreaSize>) {
  const size = useMemo(() => ({ columns, lines }), [columns, lines]);
  return (
    <Box flexDirection="column" flexShrink={0} width={columns} height={lines}>
      <AreaContext value={size}>{children}</AreaContext>
    </Box>
  );
}

import { stripVTControlCharacters } from 'node:util';
import { render } from 'ink-testing-library';
import type { ReactNode } from 'react';
import { onTestFinished } from 'vitest';
import { Area } from '../../../source/ui/components/Area.tsx';
import { KeyLayoutContext, type LayoutParts, mergeLayout } from '../../../source/ui/components/key-layout.ts';

/** Renders a component in an area of 60 columns. */
export function show(element: ReactNode, lines = 20) {
  const parts: LayoutParts = new Set();
  const wrap = (child: ReactNode) => (
    <KeyLayoutContext value={parts}>
      <Area columns={60} lines={lines}>
        {child}
      </Area>
    </KeyLayoutContext>
  );
  const { lastFrame, rerender, unmount } = render(wrap(element));
  onTestFinished(unmount);
  return {
    lines: () =>
      stripVTControlCharacters(lastFrame() ?? '')
        .trimEnd()
        .split('\n')
        .map((line) => line.trimEnd()),
    selected: () => /\x1b\[7m(.*?)\x1b\[27m/.exec(lastFrame() ?? '')?.[1]?.trim(),
    layout: () => mergeLayout(parts),
    update: (next: ReactNode) => rerender(wrap(next)),
  };
}

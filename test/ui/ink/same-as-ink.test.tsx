/** Draws the same components through the row writer and with Ink alone, and compares the cells of two terminals. */
import { Writable } from 'node:stream';
import xterm from '@xterm/headless';
import * as fc from 'fast-check';
import { Box, type BoxProps, render, renderToString, Text } from 'ink';
import { createRef, Fragment, type ReactNode, type Ref, useImperativeHandle, useState } from 'react';
import { expect, onTestFinished, test } from 'vitest';
import { paintLine, span } from '../../../source/text/spans.ts';
import { createTheme, type Style } from '../../../source/text/theme.ts';
import { Area } from '../../../source/ui/components/Area.tsx';
import { Canvas, WriterContext } from '../../../source/ui/components/Canvas.tsx';
import { Rows } from '../../../source/ui/components/Rows.tsx';
import { createRowWriter } from '../../../source/ui/terminal/row-writer.ts';

const columns = 24;
const lines = 8;
const theme = createTheme({ LANG: 'C.UTF-8' });

/** Returns each row's characters and their styles. The terminal is wider than the screen, so that no line wraps. */
async function readCells(output: string): Promise<readonly string[]> {
  const terminal = new xterm.Terminal({ cols: 4 * columns, rows: lines, allowProposedApi: true });
  await new Promise<void>((resolve) => terminal.write(output, resolve));
  return Array.from({ length: lines }, (_, row) => {
    const line = terminal.buffer.active.getLine(row);
    const cells = Array.from({ length: columns }, (_, column) => line?.getCell(column));
    const styles = cells.map((cell) => [cell?.getFgColor(), cell?.getBgColor(), cell?.isBold(), cell?.isInverse()]);
    return `${cells.map((cell) => cell?.getChars() || ' ').join('')}|${styles.join(' ')}`;
  });
}

/** The screen's edges clip, as a terminal's do. */
function drawWithInk(children: ReactNode): Promise<readonly string[]> {
  const screen = (
    <Box overflow="hidden">
      <Area columns={columns} lines={lines}>
        {children}
      </Area>
    </Box>
  );
  return readCells(renderToString(screen, { columns }).replaceAll('\n', '\r\n'));
}

/** Mounts a canvas in the way that the screen does. */
function openCanvas() {
  let output = '';
  let onFrame = (): void => {};
  const stream = new Writable({
    write(chunk: Buffer, _encoding, done) {
      output += chunk.toString();
      done();
    },
  });
  const stdout = Object.assign(stream, { columns, rows: lines, isTTY: true }) as unknown as NodeJS.WriteStream;
  const writer = createRowWriter(stdout, () => onFrame());
  const options = { stdout: writer.inkStdout, onRender: writer.handleRender, interactive: true, maxFps: 0 };
  const app = render(null, { ...options, patchConsole: false });
  onTestFinished(() => app.unmount());

  async function readNextFrame(change: () => void): Promise<readonly string[]> {
    await new Promise<void>((resolve) => {
      onFrame = resolve;
      change();
    });
    return readCells(output);
  }
  const draw = (children: ReactNode): Promise<readonly string[]> =>
    readNextFrame(() =>
      app.rerender(
        <WriterContext value={writer}>
          <Canvas columns={columns} lines={lines} isDraft={false}>
            {children}
          </Canvas>
        </WriterContext>,
      ),
    );
  return { draw, readNextFrame };
}

const drawRows = (texts: readonly string[], width = columns, style: Style = 'plain'): ReactNode => (
  <Box flexDirection="column" flexShrink={0} width={width}>
    <Rows lines={texts.map((text) => paintLine([span(text, style)], width, theme))} />
  </Box>
);
const table = drawRows(['first row', 'second row', 'third row']);

const inColumn = (props: BoxProps, ...children: readonly ReactNode[]): ReactNode => (
  <Box flexDirection="column" {...props}>
    {children.map((child, index) => (
      // biome-ignore lint/suspicious/noArrayIndexKey: the children have no state
      <Fragment key={index}>{child}</Fragment>
    ))}
  </Box>
);
const overlay = (child: ReactNode): ReactNode => inColumn({ position: 'absolute', top: 1, left: 2 }, child);

test.each<[string, ReactNode]>([
  ['hidden rows', inColumn({}, <Text>title</Text>, inColumn({ display: 'none' }, table))],
  ['text above rows', inColumn({}, table, overlay(<Text>on top</Text>))],
  ['blanks above rows', inColumn({}, table, overlay(<Text>{'   '}</Text>))],
  ['text beneath rows', inColumn({}, overlay(<Text>this text lies beneath</Text>), table)],
  ['rows above rows', inColumn({}, table, overlay(drawRows(['top'], 5)))],
  ['a border above rows', inColumn({}, table, overlay(<Box borderStyle="round" width={6} height={3} />))],
  ['a background alone', inColumn({}, table, overlay(<Box backgroundColor="red" width={4} height={4} />))],
  ['rows on a background', inColumn({ backgroundColor: 'blue', height: 1 }, table)],
  [
    'half of a wide character above rows',
    inColumn(
      { flexDirection: 'row' },
      <Box width={1}>
        <Text>日</Text>
      </Box>,
      drawRows([' '], 5),
    ),
  ],
  ['rows in reverse order', inColumn({ flexDirection: 'row-reverse' }, drawRows(['a'], 5), drawRows(['b'], 5))],
  ['rows that a border clips', inColumn({ borderStyle: 'single', overflow: 'hidden', height: 4 }, table)],
  ['rows that are scrolled both ways', inColumn({ overflow: 'hidden', contentOffsetX: 3, contentOffsetY: 1 }, table)],
])('the writer draws what Ink alone would: %s', async (_, children) => {
  const { draw } = openCanvas();
  await draw(table);
  expect(await draw(children)).toEqual(await drawWithInk(children));
});

function Note({ ref }: { readonly ref: Ref<(text: string) => void> }) {
  const [text, setText] = useState('');
  useImperativeHandle(ref, () => setText);
  return text === '' ? null : <Text>{text}</Text>;
}

test('text appears when only its own component renders', async () => {
  const setNote = createRef<(text: string) => void>();
  const { draw, readNextFrame } = openCanvas();
  await draw(table);
  await draw(inColumn({}, table, <Note ref={setNote} />));
  const cells = await readNextFrame(() => setNote.current?.('a note'));
  expect(cells).toEqual(await drawWithInk(inColumn({}, table, <Text>a note</Text>)));
});

const word = fc.constantFrom('a', 'etcd1', '12 ms', '● ok', '日本', 'two words');
const style = fc.constantFrom<Style>('plain', 'strong', 'good', 'inverse');
const rows = fc
  .tuple(fc.array(word, { minLength: 1, maxLength: 3 }), fc.integer({ min: 4, max: 12 }), style)
  .map((parameters) => drawRows(...parameters));
const drawText = (content: string, name: Style): ReactNode => <Text>{theme.paint[name](content)}</Text>;
const text = fc.tuple(word, style).map((parameters) => drawText(...parameters));
const offset = fc.integer({ min: -2, max: 6 });

/** Each box has up to three of these. */
const boxFeature = fc.oneof(
  fc.record({ flexDirection: fc.constantFrom('row', 'row-reverse', 'column-reverse') }),
  fc.record({ position: fc.constant('absolute'), top: offset, left: offset }),
  fc.record({ marginTop: offset, marginLeft: offset }),
  fc.record({ width: fc.integer({ min: 4, max: columns }), height: fc.integer({ min: 2, max: lines }) }),
  fc.record({ contentOffsetX: fc.nat(3), contentOffsetY: fc.nat(2) }),
  fc.constantFrom<BoxProps>({ overflow: 'hidden' }, { overflowX: 'hidden' }, { overflowY: 'hidden' }),
  fc.constantFrom<BoxProps>({ borderStyle: 'round' }, { borderStyle: 'single', borderTop: false }),
  fc.constantFrom<BoxProps>({ display: 'none' }, { backgroundColor: 'blue' }, { padding: 1 }),
);

function arbitraryBox(depth: number): fc.Arbitrary<ReactNode> {
  const child = depth === 0 ? fc.oneof(rows, text) : fc.oneof(rows, text, arbitraryBox(depth - 1));
  return fc
    .tuple(fc.array(boxFeature, { maxLength: 3 }), fc.array(child, { minLength: 1, maxLength: 3 }))
    .map(([features, children]) => inColumn(Object.assign({ flexShrink: 0 }, ...features), ...children));
}

test('the writer draws what Ink alone would, for random boxes that follow each other', async () => {
  const { draw } = openCanvas();
  const property = fc.property(arbitraryBox(2), async (children) => {
    expect(await draw(children)).toEqual(await drawWithInk(children));
  });
  await fc.assert(property, { numRuns: 200 });
});

import { plural } from '../../base/format.ts';
import { type Spans, span } from '../../text/spans.ts';
import type { TableSection } from '../../text/table.ts';
import { layOutTableRows, visibleTableRows } from '../frame/rows.ts';
import { Area, type AreaSize, useArea } from './Area.tsx';
import { Frame, filterSpans, useFrameInside } from './Frame.tsx';
import { useKeyLayout } from './key-layout.ts';
import { toLayerTarget } from './MouseArea.tsx';

type ListProps = {
  readonly title: Spans;
  readonly table: TableSection;
  readonly selectedKey: string | undefined;
  readonly filter?: string;
  /** Text shown when there are no rows. */
  readonly empty: string;
};
/** `step` counts the key presses that turn the pages of the details. It is omitted if no key does that. */
type DetailsProps = Readonly<{ title?: Spans; step?: number; lines?: (area: AreaSize) => readonly Spans[] }>;

/** The largest part of the screen's height that the list may take. */
const maxListShare = 0.55;

/** A full-screen list with the details of the selected row below it. */
export function ListWithDetails({ details, ...list }: ListProps & { readonly details: DetailsProps | null }) {
  const { columns, lines } = useArea();
  const frameAndHeadingLines = lines - useFrameInside().lines + 1;
  const listLines = Math.min(
    Math.max(1, list.table.keys.length) + frameAndHeadingLines,
    Math.ceil(lines * maxListShare),
  );
  return (
    <>
      <Area columns={columns} lines={listLines}>
        <List {...list} />
      </Area>
      <Area columns={columns} lines={lines - listLines}>
        <Details {...details} />
      </Area>
    </>
  );
}

function List({ title, table, selectedKey, filter = '', empty }: ListProps) {
  const { columns, lines } = useFrameInside();
  const { keys, sortable } = table;
  const { rows, position } = visibleTableRows(layOutTableRows([table], columns, lines), selectedKey, lines, false);
  useKeyLayout({ keys, sortable, lines: keys.length, page: Math.max(1, lines - 1) });
  return (
    <Frame
      title={title}
      corner={[...filterSpans(filter), ...position]}
      rows={keys.length === 0 ? [[span(empty, 'faint')]] : rows.map(({ draw }) => draw())}
      isSelected={(row) => selectedKey !== undefined && rows[row]?.key === selectedKey}
      targetAt={(row) => toLayerTarget(keys.indexOf(rows[row]?.key ?? ''))}
    />
  );
}

function Details({ title = [], step, lines }: DetailsProps) {
  const inside = useFrameInside();
  const rows = lines?.(inside) ?? [];
  const pageCount = Math.max(1, Math.ceil(rows.length / Math.max(1, inside.lines)));
  const page = (step ?? 0) % pageCount;
  const hint =
    step === undefined ? plural(rows.length - inside.lines, 'more line') : `page ${page + 1} of ${pageCount}: →`;
  const shown = rows.slice(page * inside.lines, (page + 1) * inside.lines);
  return <Frame title={title} corner={pageCount > 1 ? [span(hint, 'faint')] : []} edge="faint" rows={shown} />;
}

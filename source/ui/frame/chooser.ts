import { plural } from '../../base/format.ts';
import { frameLines, insideOf } from '../../text/box.ts';
import { paintLine, paintPicked, type Spans, span } from '../../text/spans.ts';
import type { Section } from '../../text/table.ts';
import { clean } from '../../text/text.ts';
import { nothingShown } from '../layers.ts';
import { frameFor } from '../overview/layout.ts';
import { rowsOf, windowOf } from './rows.ts';
import type { Body, Drawn, Model } from './screen.ts';

type Chooser = {
  readonly title: Spans;
  readonly table: Section;
  /** Key of the selected row, or undefined if there is none. */
  readonly picked: string | undefined;
  readonly filter: string;
  /** Text shown when there are no rows. */
  readonly empty: string;
  /** Details of the selected row. */
  readonly about: { readonly title: Spans; readonly lines: (room: Body) => readonly Spans[] } | null;
};

/** Draws a full-screen list with the details of the selected row below it. */
export function chooser({ title, table, picked, filter, empty, about }: Chooser, model: Model, body: Body): Drawn {
  const { theme } = model;
  const { keys } = table;
  const frame = frameFor(model);
  const extra = frame === 'boxed' ? 3 : 2;
  const top = Math.min(Math.max(1, keys.length) + extra, Math.ceil(body.lines * 0.55));

  const inside = insideOf(frame, body.columns, top);
  const visible = windowOf(rowsOf([table], inside.columns, inside.lines), picked, inside.lines, false);
  const painted = visible.rows.map((row) =>
    (row.key !== null && row.key === picked ? paintPicked : paintLine)(row.spans, inside.columns, theme),
  );
  if (keys.length === 0) painted.splice(0, painted.length, paintLine([span(empty, 'faint')], inside.columns, theme));
  const corner: Spans = [
    ...(filter === '' ? [] : [span('filter ', 'faint'), span(`${clean(filter)} `, 'strong')]),
    ...(visible.hidden > 0 ? [span(`${visible.from}–${visible.to} of ${keys.length}`, 'faint')] : []),
  ];
  const listed = frameLines({ frame, columns: body.columns, lines: top, focused: true, title, corner }, painted, theme);

  const room = insideOf(frame, body.columns, body.lines - top);
  const details = about?.lines(room) ?? [];
  const hidden = Math.max(0, details.length - room.lines);
  const more = hidden === 0 ? [] : [span(plural(hidden, 'more line'), 'faint')];
  const described = frameLines(
    {
      frame,
      columns: body.columns,
      lines: body.lines - top,
      focused: false,
      title: about?.title ?? [],
      corner: more,
    },
    details.slice(0, room.lines).map((line) => paintLine(line, room.columns, theme)),
    theme,
  );
  return {
    lines: [...listed, ...described],
    shown: {
      ...nothingShown,
      keys,
      lines: keys.length,
      page: Math.max(1, inside.lines - 1),
      spotAt(row) {
        const index = keys.indexOf(visible.rows[row - 1]?.key ?? '');
        return row < top ? { pane: null, index: index < 0 ? null : index } : null;
      },
    },
  };
}

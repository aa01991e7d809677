import type { ConnectionString } from '../../systems/contract/actions/console-types.ts';
import { hangingIndentSpans, type Spans, span, titleSpans } from '../../text/spans.ts';
import { padToWidth, sanitizeText } from '../../text/text.ts';
import { Panel, Rule } from '../components/Dialog.tsx';
import { Line, Lines, TextInput } from '../components/Line.tsx';
import { Menu, type MenuItem, useMenuInside } from '../components/Menu.tsx';
import { Paragraphs } from '../components/Paragraphs.tsx';
import type { LayerOfKind } from '../layers.ts';

type MenuProps = { readonly layer: LayerOfKind<'connections'>; readonly connections: readonly ConnectionString[] };

/** The width of the title column, limited so that the start of each connection string is visible next to it. */
const titleColumns = 30;

/** Renders the list of connection strings and, below it, the selected one in full. Passwords are redacted. */
export function ConnectionStringsMenu({ layer, connections }: MenuProps) {
  const { columns: innerWidth, lines: room } = useMenuInside();
  const rows = connections.map(({ title, redacted }): MenuItem => {
    const name = span(`${padToWidth(sanitizeText(title), titleColumns)} `);
    return [[name, span(sanitizeText(redacted.replaceAll('\n', ' ')), 'faint')], []];
  });

  const chosen = connections[Math.min(layer.index, connections.length - 1)];
  const details: Spans[] = [];
  if (layer.message !== null) {
    details.push(...hangingIndentSpans([], layer.message, innerWidth, 'strong'));
  } else if (chosen !== undefined) {
    details.push(...hangingIndentSpans([], `Works with ${chosen.clients.join(', ')}:`, innerWidth, 'faint'));
    details.push(...chosen.redacted.split('\n').flatMap((line) => hangingIndentSpans([], line, innerWidth)));
    if (chosen.note !== null) details.push(...hangingIndentSpans([], chosen.note, innerWidth, 'faint'));
  }

  // Keep three lines for the list. The details may be truncated, because copying always takes the whole string.
  const maxDetailLines = Math.max(1, room - Math.min(3, rows.length) - 1);
  const shownDetails = details.slice(0, maxDetailLines);
  if (details.length > maxDetailLines) shownDetails.push([...(shownDetails.pop() ?? []), span(' …')]);

  const title = [span('Connection strings', 'strong'), span(' ── Enter copies, password included', 'faint')];
  const absence =
    layer.message === null ? 'this stack has no database to connect to' : 'the connection strings cannot be shown';
  const empty = layer.isLoading ? 'loading …' : absence;
  return (
    <Menu title={title} items={rows} index={layer.index} empty={empty}>
      {shownDetails.length > 0 && <Rule />}
      <Lines lines={shownDetails} />
    </Menu>
  );
}

export const PasswordDialog = ({ question, typed }: LayerOfKind<'password'>) => (
  <Panel title={titleSpans('Password', question.subject)}>
    <Paragraphs>{question.problem.message}</Paragraphs>
    <Line style="faint">Kept only in memory. Esc skips; press I to come back.</Line>
    <TextInput value={'*'.repeat([...typed].length)} />
  </Panel>
);

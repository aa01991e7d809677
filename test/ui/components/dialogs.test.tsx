import { expect, test } from 'vitest';
import { span } from '../../../source/text/spans.ts';
import { ConfirmActionDialog } from '../../../source/ui/actions/ActionDialogs.tsx';
import { Dialog, Panel } from '../../../source/ui/components/Dialog.tsx';
import { bullets, Line, Paragraphs, TextInput } from '../../../source/ui/components/Line.tsx';
import { Menu, type MenuItem } from '../../../source/ui/components/Menu.tsx';
import { leaderPreview, preview, restart, target } from '../screens/fake-actions.ts';
import { show } from './show.tsx';

const title = [span('Title')];
const texts = Array.from({ length: 10 }, (_, index) => `line ${index}`);

test.each([
  [0, '8 more lines: PgDn', 'line 0'],
  [3, '5 more lines: PgDn', 'line 3'],
  [null, '8 lines above', 'line 8'],
])('a dialog scrolls to %s above its footer', (top, hint, first) => {
  const { lines, layout } = show(
    <Dialog title={title} top={top} footer={<Line>ok</Line>}>
      <Paragraphs>{texts}</Paragraphs>
    </Dialog>,
    5,
  );
  expect(lines().slice(1)).toEqual([expect.stringContaining(hint), `  ${first}`, expect.any(String), '  ok']);
  expect(layout()).toMatchObject({ lines: 10, page: 2 });
});

test('a panel that is too tall keeps its prompt, and the end of what was typed', () => {
  const { lines } = show(
    <Panel title={title}>
      <Paragraphs>{texts}</Paragraphs>
      <TextInput value={`${'x'.repeat(99)}end`} />
    </Panel>,
    4,
  );
  expect(lines().slice(1)).toEqual(['  Title', '  line 9', expect.stringMatching(/^ {2}> …x+end▏$/)]);
});

test('a paragraph wraps wide characters beside its bullet', () => {
  const { lines } = show(<Paragraphs bullet={bullets.warning}>{'数'.repeat(30)}</Paragraphs>);
  expect(lines()).toEqual([`▲ ${'数'.repeat(29)}`, '  数']);
});

test('a menu shows the items around the selected one', () => {
  const items = texts.map((text): MenuItem => [[span(text)], []]);
  const { lines, selected, layout, update } = show(<Menu title={title} items={items} index={6} maxItems={3} />);
  expect(lines().slice(1)).toEqual([expect.stringMatching(/6–8 of 10$/), '  line 5', '  line 6', '  line 7']);
  expect([selected(), layout().lines]).toEqual(['line 6', 10]);
  update(<Menu title={title} items={[]} index={6} empty="nothing" />);
  expect(lines().at(-1)).toBe('  nothing');
});

const about = { targets: [target('patroni2')], input: '', skippedMessages: [], top: 0, typed: '', error: null };
const layer = { kind: 'action', action: restart, ...about, preview: leaderPreview, index: 1 } as const;

test("an action's dialog offers its choices, unless the action is refused", () => {
  const { selected, update } = show(<ConfirmActionDialog layer={layer} />);
  expect(selected()).toContain(leaderPreview.choices[1]?.label.slice(0, 20));
  update(<ConfirmActionDialog layer={{ ...layer, index: 0, preview: preview({ refused: 'no' }) }} />);
  expect(selected()).toBeUndefined();
});

test('a plan begins with its losses, which alone are warnings, and has a row for each service', () => {
  const table = {
    rows: [{ service: 'web ×2', action: 'replace', reason: 'variable PORT' }],
    sentences: ['Replaces web.'],
  };
  const effects = ['Replaces web.', 'Uses compose.yaml.', 'TOKEN is lost.'];
  const planned = preview({ effects, losses: ['TOKEN is lost.'], table, commands: [] });
  expect(
    show(<ConfirmActionDialog layer={{ ...layer, preview: planned }} />)
      .lines()
      .slice(2, 7),
  ).toEqual([
    '  ▲ TOKEN is lost.',
    '    SERVICE  ACTION   REASON',
    '    web ×2   replace  variable PORT',
    '',
    '  · Uses compose.yaml.',
  ]);
});

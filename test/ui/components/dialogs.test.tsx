import { expect, test, vi } from 'vitest';
import { resolveChord } from '../../../source/keys/resolve.ts';
import { span } from '../../../source/text/spans.ts';
import { ConfirmActionDialog } from '../../../source/ui/actions/ActionDialogs.tsx';
import { Canvas, WriterContext } from '../../../source/ui/components/Canvas.tsx';
import { Dialog, Panel } from '../../../source/ui/components/Dialog.tsx';
import { bullets, Line, TextInput } from '../../../source/ui/components/Line.tsx';
import { Menu, type MenuItem } from '../../../source/ui/components/Menu.tsx';
import { Paragraphs } from '../../../source/ui/components/Paragraphs.tsx';
import { Rows } from '../../../source/ui/components/Rows.tsx';
import { ConfirmDrillDialog, HealDialog } from '../../../source/ui/drills/DrillDialogs.tsx';
import { initialUiState, toggleLayer } from '../../../source/ui/layers.ts';
import { reduceUiState } from '../../../source/ui/state.ts';
import { activeKeyScopes, isIntentEnabled } from '../../../source/ui/state-keys.ts';
import { leaderPreview, preview, restart, target } from '../screens/fake-actions.ts';
import { plan } from '../screens/fake-drills.ts';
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
  const { lines, selected, layout, update } = show(<Menu title={title} items={items} index={6} maxLines={3} />);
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

test('a question has no sign of a loss, unlike the plan of the same action', () => {
  const question = { ...layer.preview, effects: ['one', 'two', 'three'], isQuestion: true };
  function listBullets(shown: typeof question): readonly string[] {
    const { lines } = show(<ConfirmActionDialog layer={{ ...layer, index: 0, preview: shown }} />);
    return (
      lines()
        .join('\n')
        .match(/^ {2}[·▲✖]/gm) ?? []
    );
  }
  expect(listBullets(question)).toEqual(['  ·', '  ·', '  ·']);
  expect(listBullets({ ...question, isQuestion: false })).toEqual(['  ▲', '  ▲', '  ▲']);
});

const confirm = { kind: 'confirm', plan: plan({ warnings: texts }), top: 0, typed: '', error: null } as const;
const heal = { kind: 'heal', stage: 'done', message: texts, top: 0 } as const;

test.each([
  [confirm, (top: number) => <ConfirmDrillDialog {...confirm} top={top} apps={[]} />],
  [heal, (top: number) => <HealDialog {...heal} top={top} drills={null} now={0} />],
])('a tall $kind dialog begins with its first lines, and scrolls', (open, draw) => {
  const { lines, layout, update } = show(draw(0), 11);
  expect(lines().join()).toMatch(/PgDn.*line 0/);
  const state = { ...initialUiState, layers: [open] };
  const key = resolveChord('pagedown', activeKeyScopes(state), ({ intent }) => isIntentEnabled(state, intent));
  expect(key).toMatchObject({ binding: { id: 'list.page-down' } });
  expect(reduceUiState(state, { ui: 'move', by: 1 }, layout()).layers).toMatchObject([{ top: 1 }]);
  update(draw(7));
  expect(lines().join()).toContain('line 9');
});

test('rows scroll within a dialog', () => {
  const writer = { setComposer: vi.fn(), awaitRender() {}, invalidate() {} };
  show(
    <WriterContext value={writer}>
      <Canvas columns={60} lines={5} isDraft={false}>
        <Dialog title={title} top={3} footer={<Line>ok</Line>}>
          <Rows lines={texts} />
        </Dialog>
      </Canvas>
    </WriterContext>,
  );
  const rows: string[] = writer.setComposer.mock.lastCall?.[0]('');
  expect(rows.map((row) => row.trim())).toEqual(['', '', 'line 3', 'line 4', '']);
});

test("a dialog's key closes only the dialog of that name", () => {
  const legend = { kind: 'dialog', name: 'legend', top: 0 } as const;
  const other = { ...legend, name: 'other' };
  const both = toggleLayer(toggleLayer(initialUiState, legend), other);
  expect(both.layers).toEqual([legend, other]);
  expect(toggleLayer(both, other).layers).toEqual([legend]);
});

import { setImmediate } from 'node:timers/promises';
import * as fc from 'fast-check';
import { expect, onTestFinished, test } from 'vitest';
import { keyBindings } from '../../../source/keys/bindings.ts';
import { isTooSmall } from '../../../source/ui/overview/layout.ts';
import { healthySnapshot, stopped, withChanges } from '../../helpers/snapshots.ts';
import { createTestFolder } from '../../helpers/temporary-folder.ts';
import { bytesOfChord } from '../key-bytes.ts';
import { fakeActions } from './fake-actions.ts';
import { fakeDrills } from './fake-drills.ts';
import { failover, fakeLogs } from './fake-logs.ts';
import { openScreen, type TestScreen, viewOf } from './screen.ts';

type Step =
  | { readonly kind: 'key'; readonly chord: string }
  | { readonly kind: 'paste'; readonly text: string; readonly followsEsc: boolean }
  | { readonly kind: 'mouse'; readonly button: number; readonly column: number; readonly row: number }
  | { readonly kind: 'resize'; readonly columns: number; readonly rows: number }
  | { readonly kind: 'poll'; readonly isHealthy: boolean };

const stepCount = Number(process.env.PAWS_TEST_STEPS ?? 400);

/** These quit, or empty a file's name, after which other keys could type a path outside the test's folder. */
const omittedChords = ['q', 'ctrl+c', 'ctrl+u'];
const chords = keyBindings.flatMap((binding) => binding.chords).filter((chord) => !omittedChords.includes(chord));
const toKey = (chord: string): Step => ({ kind: 'key', chord });
const pastedPart = fc.constantFrom('r', '\r', '\n', '\t', '!', '(', '\\', '\x1b[A', '日本', '👩‍👧', 'x'.repeat(300));

const step: fc.Arbitrary<Step> = fc.oneof(
  { weight: 12, arbitrary: fc.constantFrom(...new Set(chords)).map(toKey) },
  // These lead into the dialogs and out of them.
  { weight: 6, arbitrary: fc.constantFrom('enter', 'esc', 'esc', 'down').map(toKey) },
  {
    weight: 2,
    arbitrary: fc.record({
      kind: fc.constant('paste'),
      // If a paste were read as keys, its Ctrl+C would end the screen.
      text: fc.array(pastedPart, { maxLength: 4 }).map((parts) => `${parts.join('')}\x03`),
      followsEsc: fc.boolean(),
    }),
  },
  fc.record({ kind: fc.constant('mouse'), button: fc.constantFrom(0, 64, 65), column: fc.nat(130), row: fc.nat(45) }),
  fc.record({
    kind: fc.constant('resize'),
    columns: fc.integer({ min: 50, max: 160 }),
    rows: fc.integer({ min: 12, max: 50 }),
  }),
  fc.record({ kind: fc.constant('poll'), isHealthy: fc.boolean() }),
);

async function resize(screen: TestScreen, columns: number, rows: number): Promise<void> {
  await screen.resize(columns, rows);
  if (isTooSmall({ columns, rows })) await screen.until(new RegExp(`this terminal is ${columns}×${rows}`));
  else await screen.until((text) => /^ . (OK|DEGRADED|DOWN)/.test(text) && text.split('\n').length === rows);
}

async function perform(screen: TestScreen, next: Step): Promise<void> {
  switch (next.kind) {
    case 'key':
      // A plain Esc would combine with the next key, depending on the time between them.
      return screen.type(next.chord === 'esc' ? '\x1b[27u' : bytesOfChord(next.chord));
    case 'paste':
      return screen.type(`${next.followsEsc ? '\x1b' : ''}\x1b[200~${next.text}\x1b[201~`);
    case 'mouse':
      return screen.type(`\x1b[<${next.button};${next.column + 1};${next.row + 1}M`);
    case 'resize':
      return resize(screen, next.columns, next.rows);
    case 'poll':
      return screen.show(viewOf(withChanges(healthySnapshot(), ...(next.isHealthy ? [] : [stopped('patroni1')]))));
  }
}

/** The keys can save a log. */
function enterTemporaryFolder(): void {
  const previous = process.cwd();
  const folder = createTestFolder();
  process.chdir(folder);
  onTestFinished(() => {
    process.chdir(previous);
  });
}

// Every internal error ends the screen, because the tests set PAWS_TOP_STRICT.
test('random keys, pastes, clicks and resizes never end the screen or leave it undrawn', {
  timeout: 20_000 + 200 * stepCount,
}, async () => {
  enterTemporaryFolder();
  const dependencies = { actions: fakeActions(), drills: fakeDrills(), logs: fakeLogs(failover) };
  // Over SSH, no key opens a browser.
  const screen = await openScreen({ ...dependencies, env: { SSH_CONNECTION: '192.0.2.1 1 192.0.2.2 22' } });
  let hasEnded = false;
  void screen.ended.then(() => {
    hasEnded = true;
  });

  const steps = await fc.sample(step, { numRuns: stepCount });
  for (const [index, next] of steps.entries()) {
    await perform(screen, next);
    await setImmediate();
    const lastSteps = JSON.stringify(steps.slice(Math.max(0, index - 10), index + 1));
    expect({ hasEnded, errors: screen.errors() }, lastSteps).toEqual({ hasEnded: false, errors: '' });
  }

  await resize(screen, 120, 40);
  screen.type('\x03\x03');
  expect(await screen.ended).toBe(0);
  await expect.poll(screen.activeModes).toEqual([]);
});

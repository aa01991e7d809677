import { expect, test } from 'vitest';
import type { StackView } from '../../../source/model/view.ts';
import { allowInternalErrors, throwBug } from '../../helpers/internal-errors.ts';
import { fakeDrills, plan, progress } from './fake-drills.ts';
import { openScreen, viewOf } from './screen.ts';

const withBug = <T extends object>(value: T, key: string): T =>
  Object.defineProperty({ ...value }, key, { get: throwBug, enumerable: false });

function viewWithBrokenEtcdPane(): StackView {
  const view = viewOf();
  const { etcd } = view.report;
  return { ...view, report: { ...view.report, etcd: etcd && withBug(etcd, 'term') } };
}

test.each([
  [120, 40],
  [80, 24],
  [60, 15],
] as const)('at %i×%i, a pane that throws becomes a notice, and is drawn again once it can be', async (...size) => {
  const reported = allowInternalErrors();
  const screen = await openScreen({ size });
  screen.show(viewWithBrokenEtcdPane());
  const text = await screen.until(/internal error: cannot draw the etcd pane/);
  await expect(`${text}\n`).toMatchFileSnapshot(`internal-error-${size.join('x')}.txt`);

  screen.type('?');
  await screen.until(/Keys/);
  screen.type('q');
  await screen.until(/cannot be drawn/);
  screen.show(viewOf());
  await screen.until((shown) => !shown.includes('cannot be drawn'));
  expect(reported).toHaveLength(1);
});

test('a page that throws can be closed, and opens again once it can be drawn', async () => {
  allowInternalErrors();
  let isBroken = true;
  const drills = { ...fakeDrills(), plans: () => (isBroken ? throwBug() : [plan()]) };
  const screen = await openScreen({ drills });
  screen.type('!');
  expect(await screen.until(/cannot draw the page: planted bug/)).toMatch(/● OK.*this page cannot be drawn/s);
  screen.type('\x1b');
  await screen.until(/1 Containers/);

  screen.type('!');
  await screen.until(/this page cannot be drawn/);
  isBroken = false;
  screen.show(viewOf());
  await screen.until(/Failure drills/);
});

test('a dialog that throws cannot be confirmed', async () => {
  allowInternalErrors();
  const drills = fakeDrills();
  const screen = await openScreen({ drills: { ...drills, appNames: throwBug } });
  screen.type('!\r');
  await screen.until(/this dialog cannot be drawn/);
  screen.type('patroni2\r');
  screen.type('\x1b');
  await screen.until((text) => text.includes('Failure drills') && !text.includes('this dialog'));
  expect(drills.calls.filter((call) => call.startsWith('start'))).toEqual([]);
});

test('after a key that throws, the keys that came with it still work', async () => {
  allowInternalErrors();
  const screen = await openScreen({ drills: { ...fakeDrills(), refresh: throwBug } });
  screen.type('!redis');
  await screen.until(/cannot handle a key: planted bug.*: redis▏/s);
});

test('a view that nothing can draw does not leave the last verdict on the screen', async () => {
  allowInternalErrors();
  const screen = await openScreen();
  await screen.until(/● OK/);
  screen.show({ ...viewOf(), report: null } as unknown as StackView);
  expect(await screen.until(/\? UNKNOWN.*internal error/s)).not.toMatch(/● OK/);

  screen.show(viewOf());
  await expect
    .poll(() => {
      screen.advanceTime(1_000);
      return screen.text();
    })
    .toMatch(/● OK.*1 Containers/s);
  screen.type('?');
  await screen.until(/Keys/);
  expect(screen.calls.firstFrame).toBe(1);
});

test('while the whole screen fails, q heals a running drill and restores the terminal', async () => {
  allowInternalErrors();
  const drills = fakeDrills();
  let isBroken = false;
  const screen = await openScreen({ drills: { ...drills, journal: () => (isBroken ? throwBug() : []) } });
  drills.setProgress(progress());
  isBroken = true;
  screen.show(viewOf());
  await screen.until(/cannot draw the screen: planted bug/);

  screen.type('q');
  await expect.poll(() => drills.calls).toContain('stop');
  drills.resolveStop();
  expect(await screen.ended).toBe(0);
  await expect.poll(screen.activeModes).toEqual([]);
});

test('a refresh that fails is reported by name, not as an unhandled rejection', async () => {
  const reported = allowInternalErrors();
  const screen = await openScreen({ refresh: throwBug });
  screen.type('\x12');
  await expect.poll(() => reported).toEqual(['internal error: cannot refresh the screen: planted bug']);
});

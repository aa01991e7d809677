import { expect, test } from 'vitest';
import { StackError } from '../../../source/base/errors.ts';
import type {
  ConsoleExit,
  ConsoleFinder,
  ConsoleKind,
} from '../../../source/systems/contract/actions/console-types.ts';
import { fakeActions } from './fake-actions.ts';
import { openScreen } from './screen.ts';

/** Fake consoles that run until the test calls `end`. */
function fakeConsoles(refused: string | null = null) {
  const requests: string[] = [];
  let end = Promise.withResolvers<ConsoleExit>();
  let begun = Promise.withResolvers<void>();
  const consoles: ConsoleFinder = {
    async find(kind: ConsoleKind, { name }) {
      requests.push(`${kind} of ${name}`);
      if (refused !== null) throw new StackError('not-running', refused);
      return {
        title: `${kind} on ${name}`,
        exitHint: 'exit',
        async run() {
          begun.resolve();
          const ended = await end.promise;
          end = Promise.withResolvers();
          begun = Promise.withResolvers();
          return ended;
        },
      };
    },
  };
  return {
    consoles,
    requests,
    begun: () => begun.promise,
    end: (how: Partial<ConsoleExit> = {}) => end.resolve({ message: null, hasUnreadOutput: false, ...how }),
  };
}

test('the screen and the terminal modes are restored after each of ten consoles', async () => {
  const { consoles, begun, end } = fakeConsoles();
  const screen = await openScreen({ actions: fakeActions(), consoles });
  const before = screen.text();
  const modes = ['alternate screen', 'hidden cursor', 'no line wrap', 'mouse reports', 'bracketed paste'];
  for (let time = 0; time < 10; time += 1) {
    screen.type('e');
    await begun();
    await screen.until(/shell on backend; use exit/);
    await expect.poll(screen.activeModes).toEqual([]);
    end();
    await screen.until((text) => text === before);
    await expect.poll(screen.activeModes).toEqual(modes);
  }
});

test('E opens a client on the cluster leader from the containers pane, and on the selected member from a system pane', async () => {
  const { consoles, requests, begun, end } = fakeConsoles();
  const screen = await openScreen({ actions: fakeActions(), consoles });
  // Marks are ignored here; they apply only to actions on several targets.
  for (const keys of ['zg E', '3E', '4jE']) {
    screen.type(keys);
    await begun();
    end();
    await screen.until(/Esc back/);
  }
  expect(requests).toEqual(['cluster of etcd2', 'client of patroni1', 'client of redis2']);
});

test("a console's exit message is shown until the next key press", async () => {
  const { consoles, begun, end } = fakeConsoles();
  const screen = await openScreen({ actions: fakeActions(), consoles });
  screen.type('e');
  await begun();
  end({ message: 'bash on etcd1 ended: the container stopped' });
  await screen.until(/› bash on etcd1 ended: the container stopped/);
  screen.type('j');
  await screen.until((text) => !text.includes('the container stopped'));
});

test('if no console can be opened, the UI stays and shows the reason', async () => {
  const { consoles } = fakeConsoles('no console: etcd1 is stopped; S starts it');
  const screen = await openScreen({ actions: fakeActions(), consoles });
  screen.type('e');
  await screen.until(/no console: etcd1 is stopped; S starts it/);
  expect(screen.activeModes()).toContain('alternate screen');
});

test('a console does not open if the user has moved on before it was ready', async () => {
  const { consoles, requests } = fakeConsoles();
  const finding = Promise.withResolvers<void>();
  const slow: ConsoleFinder = { find: (...args) => finding.promise.then(() => consoles.find(...args)) };
  const screen = await openScreen({ actions: fakeActions(), consoles: slow });
  screen.type('e');
  screen.type('?');
  const help = await screen.until(/Keys/);
  finding.resolve();
  await expect.poll(() => requests).toHaveLength(1);
  await new Promise(setImmediate);
  expect(screen.text()).toBe(help);
  expect(screen.activeModes()).toContain('alternate screen');
});

test('after a resize during a console, the screen is drawn at the new size', async () => {
  const { consoles, begun, end } = fakeConsoles();
  const screen = await openScreen({ actions: fakeActions(), consoles });
  screen.type('e');
  await begun();
  await screen.resize(80, 24);
  end();
  const text = await screen.until(/Enter open/);
  expect(text.split('\n')).toHaveLength(24);
  expect(Math.max(...text.split('\n').map((line) => line.length))).toBeLessThanOrEqual(80);
});

test('quitting by signal ends the console first and restores the terminal', async () => {
  const { consoles, begun, end } = fakeConsoles();
  const screen = await openScreen({ actions: fakeActions(), consoles });
  screen.type('e');
  await begun();
  process.emit('SIGINT');
  process.emit('SIGTERM');
  end();
  expect(await screen.ended).toBe(143);
  await expect.poll(screen.activeModes).toEqual([]);
});

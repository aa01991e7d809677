import { expect, test } from 'vitest';
import { createListeners } from '../../source/monitor/store.ts';

test('a notification skips the listeners that are added or removed while it is passed on', () => {
  const listeners = createListeners<[string]>();
  const calls: string[] = [];
  const removeFirst = listeners.subscribe((text) => {
    calls.push(`first ${text}`);
    removeFirst();
    removeSecond();
    listeners.subscribe((later) => calls.push(`third ${later}`));
  });
  const removeSecond = listeners.subscribe((text) => calls.push(`second ${text}`));

  listeners.notify('a');
  listeners.notify('b');
  expect(calls).toEqual(['first a', 'third b']);
});

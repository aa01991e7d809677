import { setImmediate as tick } from 'node:timers/promises';
import { expect, test, vi } from 'vitest';
import { connectionsFeature } from '../../../source/ui/connections/feature.ts';
import type { FeatureContext } from '../../../source/ui/feature.ts';

test('the end of a redraw does not allow a console beside the one that was requested during it', async () => {
  const redraw = Promise.withResolvers<void>();
  const exited = { title: 'seed', exitHint: '', run: async () => ({ message: null, hasUnreadOutput: false }) };
  const neverFound = new Promise(() => {});
  const find = vi.fn().mockResolvedValueOnce(exited).mockReturnValue(neverFound);
  const effects = connectionsFeature.createEffects?.({
    dependencies: { consoles: { find }, connections: null },
    state: () => ({ layers: [{ kind: 'project-command', command: { name: 'seed' }, target: {} }] }),
    setState: vi.fn(),
    async handOver(during: (session: object) => Promise<void>) {
      await during({ signal: new AbortController().signal, print: vi.fn() });
      await redraw.promise;
    },
  } as unknown as FeatureContext);
  async function requestConsole(): Promise<void> {
    effects?.perform?.({ ui: 'accept' });
    await tick();
  }

  await requestConsole();
  await requestConsole();
  expect(find).toHaveBeenCalledTimes(2);

  redraw.resolve();
  await tick();
  await requestConsole();
  expect(find).toHaveBeenCalledTimes(2);
});

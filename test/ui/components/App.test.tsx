import { stripVTControlCharacters } from 'node:util';
import { render } from 'ink-testing-library';
import type { ReactElement } from 'react';
import { expect, onTestFinished, test, vi } from 'vitest';
import { keyBindings } from '../../../source/keys/bindings.ts';
import { createTheme } from '../../../source/text/theme.ts';
import { App } from '../../../source/ui/App.tsx';
import { noUiDependencies } from '../../../source/ui/dependencies.ts';
import { namedDialogs } from '../../../source/ui/OpenLayer.tsx';
import { createFramePacer } from '../../../source/ui/terminal/frame-pacer.ts';
import { fakeActions } from '../screens/fake-actions.ts';
import { openScreen, viewOf } from '../screens/screen.ts';

async function openApp() {
  const view = viewOf();
  const subscribe = () => () => {};
  const clock = { now: () => view.snapshot.at, after: subscribe };
  const started = Promise.withResolvers<void>();
  const tree: ReactElement = (
    <App
      monitor={{ store: { get: () => view, subscribe }, refresh: vi.fn(), sampleOnly: vi.fn() }}
      dependencies={{ ...noUiDependencies, actions: fakeActions() }}
      clock={clock}
      pacer={createFramePacer({ clock, write: vi.fn(), bytes: () => null })}
      theme={createTheme({ LANG: 'C.UTF-8' })}
      exitPending={{ get: () => false, subscribe }}
      env={{}}
      readOnly={false}
      mouse={null}
      writer={null}
      write={vi.fn()}
      handOver={vi.fn()}
      onQuit={vi.fn()}
      onFirstFrame={started.resolve}
      renderNow={() => app.rerender(tree)}
    />
  );
  const app = render(tree);
  onTestFinished(app.unmount);
  await started.promise;
  // The library's stream has no height, so Ink would use that of the real terminal.
  Object.assign(app.stdout, { rows: 24 }).emit('resize');
  const readHistory = vi.spyOn(view.history, 'series');
  return { stdin: app.stdin, readHistory, text: () => stripVTControlCharacters(app.lastFrame() ?? '') };
}

test('keys that arrive together each see the layout after the one before', async () => {
  const { stdin, text } = await openApp();
  stdin.write('3jj\r');
  await expect.poll(text).toContain('patroni3 ── Patroni');
});

test('typing in a dialog renders no pane', async () => {
  const { stdin, text, readHistory } = await openApp();
  stdin.write('j:');
  await expect.poll(text).toContain(': ▏');
  expect(readHistory).toHaveBeenCalled();
  readHistory.mockClear();
  stdin.write('zoom');
  await expect.poll(text).toContain(': zoom▏');
  expect(readHistory).not.toHaveBeenCalled();
});

test('a screen reader gets the panes from Ink, as text', async () => {
  vi.stubEnv('INK_SCREEN_READER', 'true');
  onTestFinished(() => void vi.unstubAllEnvs());
  const screen = await openScreen({ env: { INK_SCREEN_READER: 'true' } });
  await screen.until(/sentinel1/);
  expect(screen.raw()).not.toMatch(/\x1b\[2;1H/);
});

test('a key opens a named dialog, and Esc closes it', async () => {
  const { stdin, text } = await openApp();
  stdin.write('L');
  await expect.poll(text).toMatch(/Symbols\n.*ok, degraded/);
  stdin.write('\x1b');
  await expect.poll(text).not.toContain('Symbols');
});

test('the keys name exactly the dialogs that exist', () => {
  const intents = keyBindings.map(({ intent }) => intent).filter((intent) => intent.ui === 'dialog');
  expect(new Set(intents.map(({ name }) => name))).toEqual(new Set(Object.keys(namedDialogs)));
});

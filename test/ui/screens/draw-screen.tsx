import { Writable } from 'node:stream';
import { render } from 'ink';
import { onTestFinished } from 'vitest';
import { WriterContext } from '../../../source/ui/components/Canvas.tsx';
import { KeyLayoutContext, type LayoutParts, mergeLayout } from '../../../source/ui/components/key-layout.ts';
import type { ScreenModel } from '../../../source/ui/frame/screen.ts';
import { Screen } from '../../../source/ui/Screen.tsx';
import type { RowWriter } from '../../../source/ui/terminal/row-writer.ts';

/** Mounts the real tree on a writer that keeps the last frame. Each call of the result renders a model at once. */
export function mountScreen() {
  let inkText = '';
  let compose: Parameters<RowWriter['setComposer']>[0] = () => null;
  const stdout = new Writable({
    write(chunk: Buffer, _encoding, done) {
      inkText = chunk.toString();
      done();
    },
  });
  const setComposer = (composer: typeof compose): void => {
    compose = composer;
  };
  const writer = { setComposer, awaitRender() {}, invalidate() {} };
  const parts: LayoutParts = new Set();
  Object.assign(stdout, { columns: 80, rows: 24 });
  const app = render(null, { stdout: stdout as unknown as NodeJS.WriteStream, debug: true, patchConsole: false });
  onTestFinished(() => app.unmount());

  return (model: ScreenModel) => {
    Object.assign(stdout, { columns: model.columns, rows: model.rows });
    app.rerender(
      <WriterContext value={writer}>
        <KeyLayoutContext value={parts}>
          <Screen model={model} />
        </KeyLayoutContext>
      </WriterContext>,
    );
    return { lines: compose(inkText) ?? [], layout: mergeLayout(parts) };
  };
}

let shared: ReturnType<typeof mountScreen> | null = null;

/** Renders a frame in the test's own screen. The mouse's targets are valid until the next frame. */
export function drawScreen(model: ScreenModel): ReturnType<ReturnType<typeof mountScreen>> {
  if (shared === null) {
    shared = mountScreen();
    onTestFinished(() => {
      shared = null;
    });
  }
  return shared(model);
}

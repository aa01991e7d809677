import { render } from 'ink-testing-library';
import { expect, onTestFinished, test, vi } from 'vitest';
import { Rows } from '../../source/ui/frame/Rows.tsx';

function open(lines: readonly string[]) {
  const writer = { setRows: vi.fn(), invalidate: vi.fn() };
  const { lastFrame, rerender, unmount } = render(<Rows lines={lines} writer={writer} />);
  onTestFinished(unmount);
  return { writer, lastFrame, show: (next: readonly string[]) => rerender(<Rows lines={next} writer={writer} />) };
}

test('the lines go to the writer, and Ink draws nothing over them', () => {
  const { writer, lastFrame, show } = open(['one', 'two']);
  show(['one', 'TWO', 'three']);
  expect(writer.setRows.mock.calls).toEqual([[['one', 'two']], [['one', 'TWO', 'three']]]);
  expect(writer.invalidate).toHaveBeenCalledOnce();
  expect(lastFrame()).toBe('');
});

test('a screen reader gets the lines from Ink instead', () => {
  vi.stubEnv('INK_SCREEN_READER', 'true');
  onTestFinished(() => void vi.unstubAllEnvs());
  const { writer, lastFrame } = open(['one   ', 'two   ']);
  expect(lastFrame()).toBe('one\ntwo');
  expect(writer.setRows).toHaveBeenLastCalledWith([]);
});

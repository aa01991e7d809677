import { render } from 'ink-testing-library';
import { expect, test } from 'vitest';
import { Rows } from '../../source/ui/frame/Rows.tsx';

test('renders each line unchanged as one row', () => {
  const lines = ['first', '\u001b[1mbold\u001b[22m │ ▁▂▃', '  indented'];
  expect(render(<Rows lines={lines} />).lastFrame()).toBe(lines.join('\n'));
});

test('renders a changed line even though the text that Ink measures is the same', () => {
  const { lastFrame, rerender } = render(<Rows lines={['one', 'two']} />);
  rerender(<Rows lines={['one', 'TWO, and longer than before']} />);
  expect(lastFrame()).toBe('one\nTWO, and longer than before');
});

test('adds and removes rows', () => {
  const { lastFrame, rerender } = render(<Rows lines={['a', 'b']} />);
  rerender(<Rows lines={['a', 'b', 'c']} />);
  expect(lastFrame()).toBe('a\nb\nc');
  rerender(<Rows lines={['a']} />);
  expect(lastFrame()).toBe('a');
});

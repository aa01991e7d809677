import { expect, test } from 'vitest';
import { createAttentionTracker } from '../../../source/ui/terminal/attention.ts';

test('a minute without input is unattended, and only the user, not a status reply, ends it', () => {
  let now = 0;
  const attention = createAttentionTracker({ now: () => now });
  const inputs = [
    attention.handleKeys,
    () => attention.handleReport('\x1b[<64;3;4M'),
    () => attention.handleReport('\x1b[I'),
  ];
  for (const input of inputs) {
    now += 59_999;
    expect(attention.isUnattended()).toBe(false);
    now += 1;
    attention.handleReport('\x1b[0n');
    expect(attention.isUnattended()).toBe(true);
    input();
  }
  expect(attention.isUnattended()).toBe(false);
  attention.handleReport('\x1b[O');
  expect(attention.isUnattended()).toBe(true);
});

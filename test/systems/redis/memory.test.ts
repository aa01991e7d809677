import { expect, test } from 'vitest';
import { findNextStep } from '../../../source/systems/redis/memory.ts';

test.each([
  ['writes that are held back during an fsync', 'aof_enabled:1 aof_buffer_length:512', {}, 'wait'],
  ['an append-only file with every write', 'aof_enabled:1 aof_buffer_length:0', {}, 'none'],
  ['one that the next start would ignore', 'aof_enabled:1 aof_buffer_length:0', { loads: 'dump.rdb' }, 'save'],
  ['no change since the last save', 'rdb_changes_since_last_save:0', {}, 'none'],
  ['a save whose file was removed', 'rdb_changes_since_last_save:0', { isForced: true }, 'save'],
  ['a background save', 'rdb_changes_since_last_save:3 rdb_bgsave_in_progress:1', {}, 'wait'],
])('with %s', (_, info, options, step) => {
  expect(findNextStep(info.split(' '), options)).toBe(step);
});

test('an append-only file that cannot be written is an error', () => {
  expect(() => findNextStep(['aof_enabled:1', 'aof_last_write_status:err'], {})).toThrow(/cannot write/);
});

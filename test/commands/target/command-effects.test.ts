import { expect, test } from 'vitest';
import { commands } from '../../../source/commands/command-table.ts';
import { changingLines, commandsWithEffect, commandsWithoutStack, watchingLines } from './command-effects.ts';

test('command-effects.ts says of every command what it does with a stack', () => {
  const listed = [
    ...Object.keys({ ...watchingLines, ...changingLines }),
    ...commandsWithEffect,
    ...commandsWithoutStack,
  ];
  expect(['up', ...listed].toSorted()).toEqual(Object.keys(commands).toSorted());
});

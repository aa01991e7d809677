import { expect, test } from 'vitest';
import { logShowsProgress } from '../../source/changes/wait/log-progress.ts';

/** Three minutes of a log, in which `write` gives the lines of each second. */
const logOf = (write: (second: number) => readonly (string | false)[]) =>
  Array.from({ length: 180 }, (_, second) =>
    write(second).flatMap((text) => (text === false ? [] : { at: second * 1_000, text })),
  ).flat();

const postgres = (second: number, text: string): string => `2027-01-09 12:00:00.000 UTC [${100 + second}] ${text}`;
const turnAway = (second: number): readonly string[] => [
  postgres(second, 'FATAL:  the database system is not yet accepting connections'),
  postgres(second, 'DETAIL:  Consistent recovery state has not been yet reached.'),
];
const redo = (second: number): string | false =>
  second % 10 === 0 && postgres(0, `LOG:  redo in progress, elapsed time: ${second}.00 s, current LSN: 0/${second}`);

test.each<[string, Parameters<typeof logOf>[0], boolean]>([
  ['a crash recovery that turns clients away', (second) => [redo(second), ...turnAway(second)], true],
  ['a recovery that has stalled', (second) => [second < 90 && redo(second), ...turnAway(second)], false],
  [
    'init scripts beside a health check',
    (second) => [
      second % 20 === 0 && `docker-entrypoint.sh: running /docker-entrypoint-initdb.d/${'abcdefghi'[second / 20]}.sql`,
      postgres(second, 'FATAL:  role "root" does not exist'),
    ],
    true,
  ],
  [
    'a start that fails again and again',
    (second) => [
      postgres(second, 'FATAL:  could not locate a valid checkpoint record'),
      postgres(second, 'LOG:  starting PostgreSQL'),
    ],
    false,
  ],
  ['a wait for a leader', () => ['INFO: waiting for leader to bootstrap'], false],
  ['silence', () => [], false],
])('whether a log with %s shows progress', (_, write, expected) => {
  expect(logShowsProgress(logOf(write), 180_000)).toBe(expected);
});

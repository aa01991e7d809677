import { expect, test } from 'vitest';
import { createMultilineEntryTracker } from '../../source/logs/entry/grouping.ts';
import { entriesOf, loadStampedLines, simultaneousLines } from './entries-fixture.ts';

/** Summarizes each multi-line entry: its line count and the start of its first and last lines. */
const long = (entries: readonly (readonly string[])[]) =>
  entries
    .filter((entry) => entry.length > 1)
    .map((entry) => [entry.length, entry[0]?.replace(/^[^a-z]* /, '').slice(0, 40), entry.at(-1)?.trim().slice(0, 40)]);

test("PostgreSQL's DETAIL, HINT, CONTEXT, QUERY and multi-line STATEMENT lines are grouped with their message", () => {
  const entries = entriesOf(loadStampedLines('postgres'));
  expect(entries.filter((entry) => entry[0]?.includes(' ERROR:  ')).map((entry) => entry.length)).toEqual([
    3, 5, 8, 2, 4, 4,
  ]);
  expect(
    entries
      .map((entry) => entry[0] ?? '')
      .filter((line) => !/ (DEBUG|LOG|INFO|NOTICE|WARNING|ERROR|FATAL): {2}/.test(line)),
  ).toEqual([]);
  expect(entries.flat().length).toBe(loadStampedLines('postgres').length);
});

test('Patroni tracebacks, including chained ones, are grouped with the line that logged them', () => {
  expect(long(entriesOf(loadStampedLines('patroni-traces')))).toMatchInlineSnapshot(`
    [
      [
        78,
        "",
        "etcd.EtcdConnectionFailed: No more machi",
      ],
      [
        16,
        "Exception when working with leader",
        "",
      ],
    ]
  `);
});

test('Patroni and PostgreSQL messages between tracebacks remain separate entries', () => {
  expect(long(entriesOf(loadStampedLines('patroni')))).toMatchInlineSnapshot(`
    [
      [
        25,
        "pg_controldata:",
        "",
      ],
      [
        2,
        "specified neither primary_conninfo nor r",
        "2026-11-23 21:03:02.121 UTC [27] HINT:  ",
      ],
      [
        2,
        "replication terminated by primary server",
        "2026-11-23 21:06:11.530 UTC [46] DETAIL:",
      ],
      [
        4,
        "could not send end-of-streaming message ",
        "no COPY in progress",
      ],
      [
        2,
        "could not connect to the primary server:",
        "Is the server running on that host and a",
      ],
      [
        33,
        "",
        "etcd.EtcdConnectionFailed: No more machi",
      ],
    ]
  `);
});

test.each(['redis', 'sentinel', 'etcd', 'backend'])('each line of the %s log is its own entry', (name) => {
  expect(entriesOf(loadStampedLines(name)).every((entry) => entry.length === 1)).toBe(true);
});

test('a traceback without a preceding error message is its own entry', () => {
  const text =
    'listening on 8080\nTraceback (most recent call last):\n  File "x.py", line 1\nValueError: no\nlistening again';
  expect(entriesOf(simultaneousLines(text)).map((entry) => entry.length)).toEqual([1, 3, 1]);
});

test('a Java exception with its frames and causes is grouped with the line above', () => {
  const text = `2026-11-23 21:00:00,123 ERROR [main] Orders - could not save
java.lang.IllegalStateException: no connection
	at com.example.Orders.save(Orders.java:12)
Caused by: java.net.ConnectException: refused
	... 12 more
2026-11-23 21:00:00,124 INFO [main] Orders - next
com.example.Orders: started`;
  expect(entriesOf(simultaneousLines(text)).map((entry) => entry.length)).toEqual([5, 1, 1]);
});

test('a Node error with its frames and properties is one entry, and so is a multi-line object', () => {
  const text = `listening
Error: refused
    at connect (net.js:1:2) {
  code: 'ECONNREFUSED',
  [cause]: Error: deeper
      at below (net.js:3:4)
}
options {
  port: 8080
}
done`;
  expect(entriesOf(simultaneousLines(text)).map((entry) => entry.length)).toEqual([1, 6, 3, 1]);
});

test('a Go panic with its goroutines is one entry', () => {
  const text = `panic: boom

goroutine 1 [running]:
main.main()
	/app/main.go:5 +0x1d
created by main.start
	/app/main.go:9
{"level":"info","msg":"started"}`;
  expect(entriesOf(simultaneousLines(text)).map((entry) => entry.length)).toEqual([7, 1]);
});

test('the first line, and any line more than a second after the previous one, starts a new entry', () => {
  const entryOf = createMultilineEntryTracker();
  const line = Buffer.from('\tindented');
  const moments = [0, 900, 1800, 2801, 2802].map((ms) => ({ ms, ns: 0 }));
  expect(moments.map((at) => moments.indexOf(entryOf(line, at)))).toEqual([0, 0, 0, 3, 3]);
});

test('an entry has at most 10 000 lines', () => {
  const entryOf = createMultilineEntryTracker();
  const line = Buffer.from('\tat deep');
  const begun = Array.from({ length: 25_000 }, (_, index) => ({ ms: 0, ns: index }))
    .filter((at) => entryOf(line, at) === at)
    .map((at) => at.ns);
  expect(begun).toEqual([0, 10_000, 20_000]);
});

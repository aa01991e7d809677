/** The captured output of real loggers. In most, the second of three orders fails. Both streams are mixed, as on a TTY. */
import { expect, test } from 'vitest';
import { readLogEntry } from '../../../source/logs/entry/entry.ts';
import { createMultilineEntryTracker } from '../../../source/logs/entry/grouping.ts';
import { classifyTraceLines } from '../../../source/logs/entry/traces.ts';
import { now } from '../../helpers/snapshots.ts';
import { entriesOf, loadStampedLines } from '../../logs/entries-fixture.ts';
import { fakeLogs } from '../screens/fake-logs.ts';
import { openScreen } from '../screens/screen.ts';

const nullItems = "Cannot read properties of null (reading 'items')";

/** The logger, its last error, a frame of the project, its number of entries, and how many of them the request has. */
const loggers: readonly (readonly [string, string, string | null, number, number | null])[] = [
  ['pino', nullItems, 'at total (/app/pino.js', 7, 3],
  ['winston', nullItems, 'at total (/app/winston.js', 4, 2],
  ['console', 'order failed: Error: no total', 'at total (/app/console.js', 8, 2],
  ['console-tty', 'order failed: Error: no total', 'at total (/app/console.js', 8, 2],
  ['node-crash', `TypeError: ${nullItems}`, 'at total (/app/crash.js', 2, null],
  ['pino-pretty', nullItems, 'at total (/app/pretty.js', 4, 2],
  ['log4js', nullItems, 'at total (/app/log4js.js', 4, 2],
  ['python-logging', 'order failed: LookupError: no order 2', 'File "/app/shop.py", line 6', 4, 2],
  ['structlog-json', 'order failed: LookupError: no order 2', 'File "/app/shop.py", line 6', 4, 2],
  ['structlog-console', 'LookupError: no order 2', 'File "/app/shop.py", line 6', 4, 2],
  ['loguru', 'KeyError: 2', 'File "/app/worker.py", line 4', 4, 2],
  ['rails', "NoMethodError (undefined method `sum'", 'app/controllers/orders_controller.rb:4', 15, 5],
  ['rails-plain', "NoMethodError (undefined method `sum'", 'app/controllers/orders_controller.rb:4', 15, 5],
  ['slog', 'order failed: load order 2: no rows', null, 4, 2],
  ['zap', 'order failed: load order 2: no rows', '/app/main.go:', 4, 2],
  ['zap-console', 'order failed: load order 2: no rows', '/app/main.go:', 4, 2],
  ['logrus', 'load order 2: no rows', null, 4, 2],
  ['go-panic', 'panic: assignment to entry in nil map', '/app/main.go:', 1, null],
  ['logback', 'NumberFormatException: For input string', 'at com.example.Shop.total', 4, 2],
  ['php', 'Uncaught RuntimeException: no order 2', '#0 /app/index.php(3)', 11, null],
  ['nginx', 'connect() failed (111: Connection refused)', null, 4, null],
  ['postgres', 'duplicate key value violates unique constraint', null, 5, 1],
  ['etcd', "discovery failed: couldn't find local name", 'go.etcd.io/etcd/main.go:28', 9, null],
];

const keyTest = loggers.map(([name, error, frame, entries, inRequest]) => ({ name, error, frame, entries, inRequest }));

test.for(keyTest)('$name: e finds the last error, Enter opens it, and i shows its request', async (logger) => {
  const { name, error, frame, entries, inRequest } = logger;
  const lines = loadStampedLines(`loggers/${name}`);
  expect(entriesOf(lines)).toHaveLength(entries);

  const track = createMultilineEntryTracker();
  const logs = fakeLogs(
    lines.map(({ at, text }) => ({
      ago: now - at.ms,
      service: 'backend',
      text,
      continues: track(Buffer.from(text), at) !== at,
    })),
  );
  const screen = await openScreen({ logs, size: [200, 50] });
  screen.type('l');
  await screen.until(/Logs ── backend/);
  screen.type('e\r');
  const [, , headline, ...rest] = (await screen.until(/Entry ── /)).split('\n');
  expect(headline).toContain(error);
  if (frame !== null) {
    expect(rest.join('\n')).toContain(frame);
    const { body = [] } =
      entriesOf(lines)
        .map(readLogEntry)
        .findLast((entry) => entry.body.join().includes(frame)) ?? {};
    expect(classifyTraceLines(body)[body.findIndex((line) => line.includes(frame))]).toBe('own');
  }

  screen.type('i');
  const shown = await screen.until(/Logs ── request|no request id/);
  expect(shown).toContain(inRequest === null ? 'no request id' : `${inRequest} entr`);
});

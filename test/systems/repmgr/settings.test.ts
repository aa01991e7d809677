import { expect, test } from 'vitest';
import { parseSettings } from '../../../source/systems/repmgr/settings.ts';

test("an empty file has repmgr's defaults, and no automatic failover", () => {
  expect(parseSettings('')).toEqual({
    isAutomatic: false,
    monitorIntervalMs: 2_000,
    reconnectAttempts: 6,
    reconnectIntervalMs: 10_000,
  });
});

test('quotes, comments and CRLF are accepted, and the last value wins', () => {
  const text = "failover=manual\r\n  failover = 'automatic' # on\r\n#reconnect_attempts=9\r\nreconnect_interval 3\r\n";
  expect(parseSettings(text)).toMatchObject({ isAutomatic: true, reconnectAttempts: 6, reconnectIntervalMs: 3_000 });
});

test('the failover mode is unknown if it may be in an included file', () => {
  expect(parseSettings("include_dir 'conf.d'")).toBeTypeOf('string');
});

import { expect, test } from 'vitest';
import { parseCheckLogin } from '../../../source/systems/haproxy/check-login.ts';
import { parseProxySections } from '../../../source/systems/haproxy/sections.ts';

test.each([
  [String.raw`send PING\r\n`, { username: null, password: null }],
  [String.raw`send AUTH\ first\r\n`, { username: null, password: 'first' }],
  [String.raw`send "auth checker $SECRET\r\n"`, { username: 'checker', password: 'second' }],
  [String.raw`send "AUTH 'two words'\r\n"`, undefined],
  ['send-binary 41555448', undefined],
  ['connect port 26379', undefined],
])('tcp-check %s logs in with %j', (rule, expected) => {
  const [section] = parseProxySections(`backend cache\noption tcp-check\ntcp-check ${rule}`, { SECRET: 'second' });
  expect(parseCheckLogin(section?.lines ?? [])?.credentials).toEqual(expected);
});

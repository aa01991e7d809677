import type { Socket } from 'node:net';
import { PassThrough } from 'node:stream';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { expect, test, vi } from 'vitest';
import { authMethods } from '../../../source/base/ssl-modes.ts';
import type { RelayLink } from '../../../source/systems/contract/relay/types.ts';
import { attachedPostgres } from '../../../source/systems/postgres/relay/attached-protocol.ts';
import { createLoginFilter } from '../../../source/systems/postgres/relay/login.ts';

function encodeStartup(...fields: string[]): Buffer {
  const message = Buffer.from(`\0\0\0\0\0\x03\0\0${fields.join('\0')}\0\0`);
  message.writeUInt32BE(message.length);
  return message;
}

function startGreeting() {
  const client = new PassThrough();
  return { client, greeting: attachedPostgres.greet(client as unknown as Socket, () => {}) };
}

test.each([
  [['database', 'application_name', 'user', 'app'], []],
  [['user', 'application_name', 'application_name', 'worker'], [['worker']]],
])("a value in %j is not taken for a parameter's name", (fields, calls) => {
  const onClientName = vi.fn();
  createLoginFilter({ onClientName } as unknown as RelayLink, authMethods).handleStartup(encodeStartup(...fields));
  expect(onClientName.mock.calls).toEqual(calls);
});

test.each([4, 8, 15])('the login is read from a startup message that is split after %i bytes', async (at) => {
  const startup = encodeStartup('user', 'app', 'database', 'shop');
  const { client, greeting } = startGreeting();
  client.write(startup.subarray(0, at));
  await nextTurn();
  client.write(startup.subarray(at));
  expect(await greeting).toEqual({ kind: 'plain', login: { user: 'app', database: 'shop' } });
  expect(client.read()).toEqual(startup);
});

test('a client that ends within its startup message has left', async () => {
  const { client, greeting } = startGreeting();
  client.end(encodeStartup('user', 'app').subarray(0, 10));
  expect(await greeting).toEqual({ kind: 'left' });
});

test('the rest of a message that is too long for a startup is not awaited', async () => {
  const { client, greeting } = startGreeting();
  client.write('GET / HTTP/1.1\r\n\r\n');
  expect(await greeting).toEqual({ kind: 'plain', login: { user: null, database: null } });
});

import { expect, test, vi } from 'vitest';
import { authMethods } from '../../../source/base/ssl-modes.ts';
import type { RelayLink } from '../../../source/systems/contract/relay/types.ts';
import { createLoginFilter } from '../../../source/systems/postgres/relay/login.ts';
import { encodeMessage } from '../../../source/systems/postgres/relay/wire.ts';

const request = (code: number, data = '') => encodeMessage('R', `\0\0\0${String.fromCharCode(code)}${data}`);
const clientFirst = encodeMessage('p', 'SCRAM-SHA-256\0\0\0\0\x09n,,n=,r=a');
const offer = request(10, 'SCRAM-SHA-256-PLUS\0SCRAM-SHA-256\0\0');

test.each([
  ['asks for no password', [request(0)]],
  ['asks for the password in clear text', [request(3)]],
  ['does not offer it', [request(10, 'SCRAM-SHA-256\0\0'), clientFirst]],
  ['skips the exchange', [request(12, 'v=a')]],
  ['leaves out its proof', [offer, clientFirst, request(0)]],
  ['sends a wrong proof', [offer, clientFirst, request(12, 'v=a')]],
])('a relay that requires channel binding refuses a server that %s', (_, messages) => {
  const link = { toClient: vi.fn(), cut: vi.fn(), readServerCertificate: () => Buffer.from('certificate') };
  const account = { user: 'shop', password: 'plum', requiresBinding: true };
  const login = createLoginFilter(link as unknown as RelayLink, authMethods, account);
  login.handleStartup(Buffer.from('\0\0\0\x13\0\x03\0\0user\0shop\0\0'));

  const forwarded = messages.map((head) =>
    head === clientFirst ? login.handlePassword(head) : login.handleAuthentication(head),
  );
  expect(forwarded.indexOf(null)).toBe(messages.length - 1);
  expect(link.cut).toHaveBeenCalledOnce();
});

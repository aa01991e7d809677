/**
 * The PostgreSQL protocol for a relay that is attached to a running client, inside the client's own network. Only the
 * connection to the server is encrypted, because the one from the client never leaves the loopback.
 */
import type { Socket } from 'node:net';
import { arrayOrEmpty } from '../../../base/fields.ts';
import { authMethods } from '../../../base/ssl-modes.ts';
import { type AttachedProtocol, type Greeting, peek, tlsHandshakeByte } from '../../contract/relay/attached.ts';
import { openPostgresSocket } from '../login/socket.ts';
import type { PreparedTransactions } from './commits.ts';
import { createSqlDescriber } from './effect.ts';
import { encryptionRequests } from './login.ts';
import { PostgresRelaySession } from './session.ts';
import { maxStartupLength, readStartupParameter, startBytes } from './wire.ts';

/** Declines the client's requests for encryption (`N`) until its startup message arrives, which is left unread. */
async function greet(client: Socket, onTlsDeclined: () => void): Promise<Greeting> {
  for (let declined = 0; declined <= encryptionRequests.length; declined++) {
    const start = await peek(client, startBytes);
    if (start === null) return { kind: 'left' };
    if (start[0] === tlsHandshakeByte) return { kind: 'tls' };
    if (!encryptionRequests.includes(start.readUInt32BE(4))) return readStartup(client, start);
    client.read(startBytes);
    onTlsDeclined();
    client.write('N');
  }
  return { kind: 'left' };
}

/** Waits for the rest of a startup message. An invalid length is not awaited, because the session rejects it. */
async function readStartup(client: Socket, start: Buffer): Promise<Greeting> {
  const length = start.readUInt32BE(0);
  const isIncomplete = start.length < length && length <= maxStartupLength;
  const startup = isIncomplete ? await peek(client, length) : start;
  if (startup === null) return { kind: 'left' };

  const user = readStartupParameter(startup, 'user');
  return { kind: 'plain', login: { user, database: readStartupParameter(startup, 'database') || user } };
}

export const attachedPostgres: AttachedProtocol = {
  greet,
  connect: (server, asksForTls, onSocket) => openPostgresSocket({ ...server, via: 'address' }, asksForTls, onSocket),
  // Before any request for a password, SQLSTATE 28000 comes from pg_hba.conf (src/backend/libpq/auth.c).
  readRejection: (answer) => /^E.*\0C28000\0M([^\0]*)/s.exec(answer.toString())?.[1] ?? null,
  // `harmlessNames` are the keywords and functions that cannot change a table (`harmlessNamesSql` in effect.ts).
  createReader(harmlessNames) {
    const prepared: PreparedTransactions = new Map();
    return {
      // Every login method is allowed. The server sees the client's own address, so even `trust` admits no one new.
      startSession: (link) => new PostgresRelaySession(link, authMethods, prepared),
      describe: createSqlDescriber(new Set(arrayOrEmpty(harmlessNames).map(String))),
    };
  },
};

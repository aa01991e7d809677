import type { Socket } from 'node:net';
import { Client } from 'pg';
import type { StackError } from '../../../base/errors.ts';
import { noneFound } from '../../../base/presence.ts';
import type { SslMode } from '../../../base/ssl-modes.ts';
import type { Access, Endpoint, Tls } from '../../../engine/types.ts';
import type { Connection } from '../../kit/connection.ts';
import { codeOf, failure, messageOf, withoutPassword } from '../../kit/failures.ts';
import { openSocket } from './postgres-socket.ts';

export type PostgresClient = Connection & {
  /** Connects at the first call. */
  ready(): Promise<unknown>;
  /** One statement; a named one is prepared once. Rejects with pg's error, whose `code` is the SQLSTATE. */
  query<Row>(
    statement: string | { readonly name: string; readonly text: string },
    values?: readonly string[],
  ): Promise<readonly Row[]>;
  /** What the server says beside its answers, warnings and worse only. */
  onWarning(listener: (text: string) => void): void;
  /** When the server or the network has ended it. */
  onEnd(listener: () => void): void;
};

type Way = Pick<NonNullable<Access['postgres']>, 'credentials' | 'database' | 'pooled' | 'certificate'>;

/** One connection to one Postgres; `close` destroys its sockets at once. Through a pooler nothing is prepared. */
export function openPostgresClient(endpoint: Endpoint, way: Way): PostgresClient {
  const { pooled = false, certificate = true } = way;
  // Our own sockets, because pg has no way to end a connection at once, and either insists on TLS or never takes it.
  const sockets: Socket[] = [];
  const warned: ((text: string) => void)[] = [];
  const toEnd: (() => void)[] = [];
  let ended = false;
  let closed = false;
  const hold = (socket: Socket) => {
    // Between two asks nobody awaits it; that it has ended is seen at the next.
    socket.on('error', () => undefined);
    sockets.push(socket);
    if (closed) socket.destroy();
  };

  async function open(tls: Tls): Promise<Client> {
    const client = newClient(way, await openSocket(endpoint, tls, hold));
    client.on('error', () => undefined);
    client.on('notice', ({ code, message }) => {
      // By its code, since the severity is translated: what is only told comes with that of success.
      if (code !== '00000') for (const listener of warned) listener(message ?? 'a warning');
    });
    await client.connect();
    client.once('end', () => {
      ended = true;
      for (const listener of toEnd) listener();
    });
    return client;
  }

  let connected: Promise<Client> | null = null;
  const mode = endpoint.ssl?.mode ?? 'prefer';
  const enter = (tls: Tls): Promise<Client> =>
    open(tls).catch((error: unknown) => {
      const next = closed ? null : tlsFallback(mode, tls, certificate, error);
      if (next === null) throw error;
      return enter(next);
    });
  const ready = () => (connected ??= enter(mode === 'disable' || mode === 'allow' ? false : certificate));
  return {
    ready,
    async query<Row>(
      statement: string | { readonly name: string; readonly text: string },
      values: readonly string[] = [],
    ) {
      const config =
        typeof statement === 'string' ? { text: statement } : pooled ? { text: statement.text } : statement;
      const { rows } = await (await ready()).query({ ...config, values: [...values] });
      return rows as Row[];
    },
    onWarning: (listener) => void warned.push(listener),
    onEnd: (listener) => void toEnd.push(listener),
    isDead: () => ended,
    close() {
      closed = true;
      for (const socket of sockets) socket.destroy();
    },
  };
}

/** What to try after the server refused `tried`; null: nothing. A server that failed verification is never tried again. */
function tlsFallback(mode: SslMode, tried: Tls, best: Tls, error: unknown): Tls | null {
  // The server refuses a certificate that is only for servers or is from another CA, and needs none unless pg_hba.conf asks.
  if (typeof tried === 'object' && /_ALERT_/.test(codeOf(error))) return true;
  // As libpq does: `allow` goes on to TLS, and `prefer` to plaintext after `hostssl … reject`.
  if (!tried) return mode === 'allow' && /^(28000|08P01)$/.test(codeOf(error)) ? best : null;
  return mode === 'prefer' && codeOf(error) === '28000' && /SSL (on|encryption)$/.test(messageOf(error)) ? false : null;
}

function newClient({ credentials: { username, password }, database, pooled }: Way, socket: Socket): Client {
  return new Client({
    user: username ?? 'postgres',
    // A function, so that pg never looks for a password in the environment or in ~/.pgpass.
    password: () => {
      if (password === null) throw new Error(noneFound);
      return password;
    },
    database,
    ssl: false,
    application_name: 'paws-top',
    keepAlive: true,
    // A role or database that keeps warnings to itself would turn a write that nobody confirmed into an acknowledged one.
    ...(pooled ? {} : { options: '-c client_min_messages=warning' }),
    stream: () => alreadyConnected(socket),
  });
}

/** pg connects what it is given, and waits for that. */
function alreadyConnected(socket: Socket): Socket {
  socket.connect = () => {
    setImmediate(() => socket.emit('connect'));
    return socket;
  };
  return socket;
}

/** PostgreSQL's SQLSTATE classes (appendix A of its manual), and pg's own complaints about a password. */
export function explainPostgres(error: unknown, subject: string): StackError | null {
  const code = codeOf(error);
  const text = messageOf(error);
  if (text === noneFound) return withoutPassword(subject, error);
  if (/^28/.test(code) || /SASL|password/i.test(text)) return failure('unauthorized', subject, error, text);
  if (/^[0-9A-Z]{5}$/.test(code) && /\d/.test(code)) return failure('rejected', subject, error, text);
  if (/terminated|not queryable|Client was closed/i.test(text)) return failure('closed', subject, error);
  return code === '' ? failure('garbage', subject, error, text) : null;
}

/**
 * The program of programs.ts as the messages of two further drivers. On a reused connection,
 * Npgsql sends DISCARD ALL and BEGIN together with the first command (NpgsqlConnector.cs). Prisma prepares a statement
 * in a round of its own, and lists the columns of createMany in any order (prisma/prisma#22307).
 */
import { createInterface } from 'node:readline';
import pg from 'pg';
import { encodeMessage } from '../../../source/systems/postgres/relay/wire.ts';
import { debit, insert, read, store } from './programs.ts';

const isNpgsql = process.argv[2] === 'npgsql';
const sync = encodeMessage('S', '');
const toQuery = (text: string): Buffer => encodeMessage('Q', `${text}\0`);
let inserts = 0;

function toBind(values: readonly string[]): Buffer {
  const parameters = values.map((value) => `\0\0\0${String.fromCharCode(value.length)}${value}`);
  return encodeMessage('B', `\0\0\0\0\0${String.fromCharCode(values.length)}${parameters.join('')}\0\0`);
}

/** node-postgres logs in, and parses the answers. */
async function connect() {
  const client = new pg.Client(process.env.DATABASE_URL);
  await client.connect();
  const connection = client.connection.removeAllListeners().on('error', () => {});
  const waiting = isNpgsql ? [toQuery('DISCARD ALL')] : [];

  /** Resolves with the first value of the last row. */
  function send(...messages: Buffer[]): Promise<string> {
    const { promise, resolve, reject } = Promise.withResolvers<string>();
    let rounds = waiting.length + 1;
    let value = '';
    connection.on('end', reject).on('readyForQuery', () => --rounds === 0 && resolve(value));
    connection.on('dataRow', ({ fields }) => {
      value = fields[0];
    });
    connection.stream.write(Buffer.concat([...waiting.splice(0), ...messages]));
    return promise;
  }

  async function execute(text: string, ...values: string[]): Promise<string> {
    const parse = encodeMessage('P', `\0${text}\0\0\0`);
    const run = encodeMessage('E', '\0\0\0\0\0');
    if (isNpgsql) return send(parse, toBind(values), encodeMessage('D', 'P\0'), run, sync);
    await send(parse, encodeMessage('D', 'S\0'), sync);
    return send(toBind(values), run, sync);
  }

  const begin = async () => (isNpgsql ? waiting.push(toQuery('BEGIN')) : send(toQuery('BEGIN')));
  return { begin, execute, commit: () => send(toQuery('COMMIT')), end: () => connection.stream.end() };
}

async function run(name: string): Promise<void> {
  const { begin, execute, commit, end } = await connect();
  if (name === 'sell') {
    await begin();
    if (isNpgsql || inserts++ % 2 === 0) await execute(insert, '7', '1');
    else await execute(insert.replace('item, amount', 'amount, item'), '1', '7');
    await execute(debit, '-10.5');
    await commit();
  } else await execute(store, String(name === 'star' || (await execute(read)) === 'f'));
  end();
}

for await (const name of createInterface(process.stdin)) {
  await run(name).catch(() => run(name));
  process.stdout.write('done\n');
}

import { randomUUID } from 'node:crypto';
import { StackError } from '../../../base/errors.ts';
import { sanitizeLine } from '../../../base/format.ts';
import { quoteIdentifier } from '../../clients/sql-identifier.ts';
import type { PostgresClient } from '../client.ts';
import { escapeLiteral } from '../client.ts';
import { createTestWriteMarkerStore, writeColumnsSql } from '../markers.ts';
import type { TestWriteStorage } from './storage.ts';

const identifier = String.raw`"(?:[^"\0]|"")+"|[\p{L}_][\p{L}\d_$]*`;
const qualifiedName = new RegExp(`^(?:(${identifier})\\.)?(${identifier})$`, 'u');

/** Reads `NAME` or `SCHEMA.NAME` as SQL does. @throws StackError `usage` */
function quoteTableName(name: string): string {
  const match = qualifiedName.exec(name);
  if (match === null)
    throw new StackError('usage.invalid-value', '--table must be a name, such as public.paws_top_writes');

  const foldCase = (part: string): string => part.replace(/[A-Z]/g, (letter) => letter.toLowerCase());
  const parts = match.slice(1).filter((part) => part !== undefined);
  return parts.map((part) => (part.startsWith('"') ? part : quoteIdentifier(foldCase(part)))).join('.');
}

/**
 * `is_suitable`: the table is logged, so that it survives a crash, and has a key, without which a published table
 * refuses DELETE. `is_unpublished`: the database has publications, but none includes the table.
 */
const tableSql = `select relpersistence = 'p' and exists (
    select from pg_catalog.pg_index join pg_catalog.pg_attribute on attrelid = indrelid and attnum = indkey[0]
    where indrelid = c.oid and indisprimary and indnatts = 1 and attname = 'id'
      and atttypid in ('text'::regtype, 'varchar'::regtype)) as is_suitable,
  has_table_privilege(oid, 'select') and has_table_privilege(oid, 'insert') and has_table_privilege(oid, 'delete')
    and not row_security_active(oid) as is_permitted,
  exists (select from pg_catalog.pg_publication) and not exists (select from pg_catalog.pg_publication_tables
    where tablename = relname and quote_ident(schemaname) = relnamespace::regnamespace::text) as is_unpublished
  from pg_catalog.pg_class c where oid = to_regclass($1::text)`;

type Table = Readonly<{ is_suitable: boolean; is_permitted: boolean; is_unpublished: boolean }>;

/** @throws StackError `precondition` */
async function examineTable(client: PostgresClient, table: string): Promise<Table> {
  const [row] = await client.query<Table>(tableSql, [table]);
  const name = sanitizeLine(table);
  const refuse = (why: string) =>
    new StackError('precondition.not-writable', `cannot write to the table ${name}: ${why}`);

  if (row === undefined)
    throw refuse(`it does not exist. Before replication begins, run: create table ${name} (id text primary key)`);
  if (!row.is_suitable) throw refuse('it must be a logged table with the column "id text primary key"; name another');
  if (!row.is_permitted) throw refuse('permission denied; grant SELECT, INSERT and DELETE, without row security');
  return row;
}

/**
 * Stores each test write as a row of the user's table, so that logical replication copies it. This sends no DDL, which
 * would not be copied, and touches only the rows whose id starts with `paws-top:RUN:`. @throws StackError `usage`
 */
export function createTableStorage(run: string, name: string): TestWriteStorage {
  const table = quoteTableName(name);
  const prefix = `paws-top:${run}:`;
  const ownRows = `${table} where left(id, length($1::text)) = $1::text`;
  const insertSql = `with inserted as (insert into ${table} (id) values ($1::text) returning 1)
    select ${writeColumnsSql}, exists (select from inserted) as written`;
  let isUnpublished = false;

  return {
    async prepare(client) {
      isUnpublished = (await examineTable(client, table)).is_unpublished;
    },
    openWriter(client) {
      const { write } = createTestWriteMarkerStore(client);
      return {
        write: (id) => write(insertSql, [`${prefix}${id}`]),
        probe() {
          // Several statements in one message form one transaction, but cannot have parameters, hence the literal.
          const id = escapeLiteral(`${prefix}${randomUUID()}`);
          return write(`select ${writeColumnsSql}, true as written;
            insert into ${table} (id) values (${id}); delete from ${table} where id = ${id}`);
        },
      };
    },
    async list(client) {
      const rows = await client.query<{ id: string }>(`select id from ${ownRows}`, [prefix]);
      return rows.map(({ id }) => id.slice(prefix.length));
    },
    async explainMissing(_, isOldestMissing) {
      // An unpublished table gets none of the writes, so it cannot explain a loss that has spared the oldest one.
      if (!isUnpublished || !isOldestMissing) return null;
      const text = `no publication includes the table ${sanitizeLine(table)}`;
      return { cause: 'not-replicated', text, remedy: 'add it, and measure again' };
    },
    async remove(client) {
      await client.query(`delete from ${ownRows}`, [prefix]);
    },
  };
}

/**
 * The same three transactions in each driver's own idiom. A program reads a transaction's name from each line of its
 * input, runs it on a new connection, tries once more after an error, and prints a line.
 */
import { mkdtemp, writeFile } from 'node:fs/promises';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { ensureDebianPackages, ensureNpmPackages } from '../../helpers/programs.ts';

export const schema = `create table sales (item int, amount int);
  create table wallets (id int primary key, balance float8, starred boolean); insert into wallets values (1, 100, false)`;

/** `sell` inserts and debits in a transaction. `toggle` reads a flag, and stores its opposite. `star` stores a constant. */
export const insert = 'INSERT INTO sales (item, amount) VALUES ($1, $2)';
export const debit = 'UPDATE wallets SET balance = balance + $1 WHERE id = 1';
export const read = 'SELECT starred FROM wallets WHERE id = 1';
export const store = 'UPDATE wallets SET starred = $1 WHERE id = 1';

const withMarks = (source: string, mark: string): string => source.replace(/\$\d/g, mark);
const nodeLoop = `require('node:readline').createInterface(process.stdin)
  .on('line', (name) => run(name).catch(() => run(name)).then(() => console.log('done')));`;
const pythonLoop = (call: string): string => `
for line in sys.stdin:
    try: ${call}
    except Exception: ${call}
    print('done', flush=True)`;

const nodePostgres = `const { Client } = require(process.argv[2]);
async function run(name) {
  const db = new Client(process.env.DATABASE_URL).on('error', () => {});
  await db.connect();
  if (name === 'sell') {
    await db.query('BEGIN');
    await db.query('${insert}', [7, 1]);
    await db.query('${debit}', [-10.5]);
    await db.query('COMMIT');
  } else await db.query('${store}', [name === 'star' || !(await db.query('${read}')).rows[0].starred]);
  await db.end();
}
${nodeLoop}`;

const postgresJs = `const postgres = require(process.argv[2]).default;
async function run(name) {
  const db = postgres(process.env.DATABASE_URL, { max: 1 });
  const query = (text, ...values) => db.unsafe(text, values, { prepare: true });
  if (name === 'sell') {
    await query('BEGIN');
    await query('${insert}', 7, 1);
    await query('${debit}', -10.5);
    await query('COMMIT');
  } else await query('${store}', name === 'star' || !(await query('${read}'))[0].starred);
  await db.end();
}
${nodeLoop}`;

const psycopg = `import sys, psycopg
def run(name):
    with psycopg.connect(autocommit=True) as db:
        if name == 'sell':
            with db.transaction():
                db.execute('${insert}', [7, 1])
                db.execute('${debit}', [-10.5])
        else: db.execute('${store}', [name == 'star' or not db.execute('${read}').fetchone()[0]])
${pythonLoop('run(line.strip())')}`;

const asyncpg = `import sys, asyncio, asyncpg
async def run(name):
    db = await asyncpg.connect()
    if name == 'sell':
        async with db.transaction():
            await db.execute('${insert}', 7, 1)
            await db.execute('${debit}', -10.5)
    else: await db.execute('${store}', name == 'star' or not (await db.fetchrow('${read}'))[0])
    await db.close()
${pythonLoop('asyncio.run(run(line.strip()))')}`;

const pgjdbc = `import java.sql.*;
class Shop {
  static ResultSet query(Connection db, String text, Object... values) throws SQLException {
    var statement = db.prepareStatement(text);
    for (int i = 0; i < values.length; i++) statement.setObject(i + 1, values[i]);
    if (statement.execute()) statement.getResultSet().next();
    return statement.getResultSet();
  }
  static void run(String name) throws SQLException {
    var env = System.getenv();
    var url = "jdbc:postgresql://127.0.0.1:" + env.get("PGPORT") + "/" + env.get("PGDATABASE");
    try (var db = DriverManager.getConnection(url, env.get("PGUSER"), env.get("PGPASSWORD"))) {
      if (name.equals("sell")) {
        db.setAutoCommit(false);
        query(db, "${insert}", 7, 1);
        query(db, "${debit}", -10.5);
        db.commit();
      } else query(db, "${store}", name.equals("star") || !query(db, "${read}").getBoolean(1));
    }
  }
  public static void main(String[] args) throws SQLException {
    for (var input = new java.util.Scanner(System.in); input.hasNextLine(); System.out.println("done")) {
      var name = input.nextLine();
      try { run(name); } catch (SQLException error) { run(name); }
    }
  }
}`;

const pdo = `<?php
function run($name) {
  $db = new PDO('pgsql:');
  if ($name == 'sell') {
    $db->beginTransaction();
    $db->prepare('${insert}')->execute([7, 1]);
    $db->prepare('${debit}')->execute([-10.5]);
    $db->commit();
  } else $db->prepare('${store}')->execute([(int) ($name == 'star' || !$db->query('${read}')->fetchColumn())]);
}
while ($name = trim(fgets(STDIN))) {
  try { run($name); } catch (PDOException) { run($name); }
  echo "done\\n";
}`;

const activeRecord = `require 'active_record'
class Sale < ActiveRecord::Base; end
class Wallet < ActiveRecord::Base; end
def run(name)
  ActiveRecord::Base.establish_connection(ENV['DATABASE_URL'])
  case name
  when 'sell' then Sale.transaction { Sale.create!(item: 7, amount: 1); Wallet.update_counters(1, balance: -10.5) }
  else Wallet.where(id: 1).update_all(starred: name == 'star' || !Wallet.find(1).starred)
  end
end
STDOUT.sync = true
STDIN.each_line(chomp: true) { |name| (run(name) rescue run(name)); puts 'done' }`;

async function save(folder: string, name: string, source: string, ...packages: string[]): Promise<string> {
  if (packages.length > 0) await ensureDebianPackages(...packages);
  const path = join(await mkdtemp(join(folder, 'driver')), name);
  await writeFile(path, source);
  return path;
}

const node = process.execPath;
const python = '/usr/bin/python3';
const messageOrders = join(import.meta.dirname, 'message-orders.ts');

/** Each installs its driver, writes its program into the folder, and returns the command. */
export const drivers: Readonly<Record<string, (folder: string) => Promise<string[]>>> = {
  'node-postgres': async (folder) => [
    node,
    await save(folder, 'shop.cjs', nodePostgres),
    createRequire(import.meta.url).resolve('pg'),
  ],
  'postgres.js': async (folder) => [
    node,
    await save(folder, 'shop.cjs', postgresJs),
    join(await ensureNpmPackages('postgres@4.4.0'), 'node_modules/postgres'),
  ],
  psycopg: async (folder) => [python, await save(folder, 'shop.py', withMarks(psycopg, '%s'), 'python3-psycopg')],
  asyncpg: async (folder) => [python, await save(folder, 'shop.py', asyncpg, 'python3-asyncpg')],
  pgjdbc: async (folder) => [
    'java',
    '-cp',
    '/usr/share/java/postgresql.jar',
    await save(folder, 'Shop.java', withMarks(pgjdbc, '?'), 'default-jdk-headless', 'libpostgresql-jdbc-java'),
  ],
  PDO: async (folder) => ['php', await save(folder, 'shop.php', withMarks(pdo, '?'), 'php-cli', 'php-pgsql')],
  ActiveRecord: async (folder) => ['ruby', await save(folder, 'shop.rb', activeRecord, 'ruby-activerecord', 'ruby-pg')],
  "Npgsql's message order": async () => [node, messageOrders, 'npgsql'],
  "Prisma's message order": async () => [node, messageOrders, 'prisma'],
};

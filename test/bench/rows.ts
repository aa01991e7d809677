/** The time that reading the changed rows adds to a trial: `npm run bench -- rows`. Needs root. */
import { loadavg } from 'node:os';
import { openRelays } from '../../source/rehearsal/relay/open.ts';
import { startShopServers } from '../rehearsal/shops.ts';

const trials = 30;
/** A trial reads after the request that was cut, and after the one that checks the recovery. */
const readingsPerTrial = 2;
const goalMs = 150;
const request = `insert into t1 (note) values ('a'); insert into t2 (note) values ('a'), ('b');
  update t3 set n = n + 1 where id = 1`;

const servers = await startShopServers();
const run = (sql: string) => servers.postgres.query(`set role shop; ${sql}`, 'shop');

async function measure(name: string, limitMs: number): Promise<void> {
  const listenAt = { host: '127.0.0.1', port: 0 };
  const [relay] = await openRelays([servers.urls.postgres], { env: {}, listenAt, allowsRemote: false });
  if (relay === undefined) throw new Error('no relay');
  const reader = relay.target.openRowReader();
  const { text, commands } = relay.target.describe(request, Buffer.alloc(0));
  const listStatements = async () => [{ text, changes: commands.flat() }];
  await reader.read(listStatements);

  const durations: number[] = [];
  while (durations.length < trials * readingsPerTrial) {
    await run(request);
    const startedAt = performance.now();
    const { changes } = await reader.read(listStatements);
    durations.push(performance.now() - startedAt);
    if (changes.length !== 4) throw new Error(`read ${changes.length} rows instead of 4`);
  }
  reader.close();
  relay.close();

  const ms = durations.reduce((sum, duration) => sum + duration) / trials;
  const figures = `${ms.toFixed()} ms for a trial (goal ${limitMs}), load ${loadavg()[0]?.toFixed(1)}`;
  process.stdout.write(`${ms <= limitMs ? 'ok    ' : 'MISSED'}  ${name}: ${figures}\n`);
  if (ms > limitMs) process.exitCode = 1;
}

try {
  for (let table = 0; table < 100; table++) {
    await run(`create table t${table} (id serial primary key, n int default 0, note text);
      insert into t${table} (note) select md5(n::text) from generate_series(1, 200) n`);
  }
  await measure('100 tables of 200 rows', goalMs);
  await run(
    'create unlogged table archive with (autovacuum_enabled = off) as select generate_series(1, 10000000) as n',
  );
  await measure('and an untouched table of ten million rows', 2 * goalMs);
} finally {
  await servers.stop();
}

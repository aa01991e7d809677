// @module-tag heavy

import { join } from 'node:path';
import { expect, test } from 'vitest';
import { readPostgresParameter } from '../../../source/systems/patroni/actions/parameter.ts';
import { cleanUpInterruptedRestore, restoreUndoStep } from '../../../source/systems/postgres/actions/restore-undo.ts';
import { postgresClientQueries } from '../../../source/systems/postgres/clients/queries.ts';
import { postgresFacts } from '../../../source/systems/postgres/diagnosis/facts.ts';
import { openMemberPostgresClient, openPostgresLedgerStore } from '../../../source/systems/postgres/drills/ledger.ts';
import { openPostgresHeartbeat, openPostgresWriteTest } from '../../../source/systems/postgres/heartbeat.ts';
import { readPostgresSettings } from '../../../source/systems/postgres/inspection/settings.ts';
import { findSessionBlockers } from '../../../source/systems/postgres/probes/blockers.ts';
import { joinSections } from '../../../source/systems/postgres/probes/sections.ts';
import { openServerProbe } from '../../../source/systems/postgres/probes/server.ts';
import { type PostgresStatusRow, statusSections } from '../../../source/systems/postgres/probes/status-query.ts';
import { readFact } from '../../helpers/rules.ts';
import { eventually } from '../../helpers/stack.ts';
import { withLocalPrograms } from './local-programs.ts';
import { postgresRows } from './matrix.ts';
import { connectClient, foreignSlot, postgresErrorsIn, runSql, startPatroniCluster } from './patroni-cluster.ts';
import { describeRows, inLine, queryOnce, requestTimeoutMs, waitTimeoutMs, watchStack } from './watched-stack.ts';

// Everything that paws-top sends to PostgreSQL. pg1 is the primary until the drill.

describeRows(
  postgresRows,
  {
    lanes: 2,
    title: ({ postgres, patroni }) => `PostgreSQL ${postgres.version} under Patroni ${patroni.version}`,
    async start(row, servers) {
      const { members, bin, postgresPorts } = await startPatroniCluster(servers, row);
      await runSql(postgresPorts[0], 'create table orders as select 1 as id');
      return {
        stack: await watchStack(servers, members, row.node),
        bin,
        port: postgresPorts[0],
        standbyPort: postgresPorts[1],
      };
    },
  },
  ({ postgres: { version } }, started) => {
    test('status reports the primary and its synchronous standby', async () => {
      const { stack } = started();
      const metrics = { reading: 'ok', maxConnections: 100 };
      const { verdict, patroni, evidence } = await stack.status();
      expect(verdict).toEqual({ level: 'ok', reasons: [] });
      expect(evidence?.entryPoints).toContainEqual(expect.objectContaining({ system: 'patroni', result: 'ok' }));
      expect(evidence?.limits.map(({ name }) => name)).toContain('transaction IDs');
      expect(patroni).toMatchObject({ leader: 'pg1', writable: true, syncMode: 'on', canLose: 1 });
      expect(patroni?.members).toMatchObject([
        { role: 'leader', state: 'running', postgres: { ...metrics, inRecovery: false } },
        { role: 'sync_standby', state: 'streaming', postgres: { ...metrics, inRecovery: true } },
      ]);
      const { snapshot } = await stack.until(({ patroni }) => (patroni?.members[0]?.postgres.sizeBytes ?? 0) > 0);
      expect(snapshot.patroni?.[0]?.postgres.value).toMatchObject({
        version: inLine(version),
        replication: [{ name: 'of-pg2', state: 'streaming', syncState: 'sync', replayLagBytes: expect.any(Number) }],
      });
    });

    test('without Patroni, each server reports its place in the cluster', async () => {
      const { stack, port } = started();
      const read = async (name: string) =>
        queryOnce(openServerProbe(await stack.access('patroni', name), requestTimeoutMs, []));
      const [primary, standby] = [await read('pg1'), await read('pg2')];
      expect(primary).toMatchObject({ systemId: expect.stringMatching(/^\d+$/), timeline: 1, lsn: expect.any(Number) });
      expect(standby).toMatchObject({
        systemId: primary.systemId,
        timeline: 1,
        isStreaming: true,
        upstream: { host: '127.0.0.1', port, applicationName: 'of-pg2' },
      });
    });

    test('WAL that the standby has received but not replayed counts as replay lag', async () => {
      const { stack, port, standbyPort } = started();
      const [startup] = await runSql(standbyPort, "select pid from pg_stat_activity where backend_type = 'startup'");
      process.kill(startup?.pid, 'SIGSTOP');
      try {
        // The commit waits until the synchronous standby has flushed these 200 kB.
        await runSql(port, "select pg_logical_emit_message(true, 'lag', repeat('x', 200000))");
        await stack.until((_, { snapshot }) => {
          const [standby] = snapshot.patroni?.[0]?.postgres.value?.replication ?? [];
          return standby?.sentLagBytes === 0 && (standby.replayLagBytes ?? 0) >= 200_000;
        });
      } finally {
        process.kill(startup?.pid, 'SIGCONT');
      }
    });

    test('the doctor reads settings and replication slots', async () => {
      const { stack, port } = started();
      await runSql(port, `select pg_create_physical_replication_slot('${foreignSlot}', true)`);
      await stack.doctor();
      const access = await stack.access('patroni', 'pg1');
      const { slots, dataChecksums } = await readFact(postgresFacts, access);
      expect(slots.find(({ name }) => name === foreignSlot)).toMatchObject({
        active: false,
        since: expect.any(Number),
        walStatus: version === '12' ? null : 'reserved',
      });
      await runSql(port, `select pg_drop_replication_slot('${foreignSlot}')`);
      // initdb enables checksums by default since PostgreSQL 18.
      expect(dataChecksums).toBe(Number(version) >= 18);
      const parameter = await readPostgresParameter(access, 'wal_level');
      expect(parameter).toMatchObject({ context: 'postmaster', allowed: ['minimal', 'replica', 'logical'] });
    });

    test('the settings that are compared across a failover include the enabled subscriptions', async () => {
      const { stack, port } = started();
      const access = await stack.access('patroni', 'pg1');
      const source = `connection 'host=/nonexistent' publication orders with (connect = false)`;
      await runSql(port, `create subscription used ${source}; create subscription unused ${source}`);
      await runSql(port, 'alter subscription used enable');
      const { settings, names } = await readPostgresSettings(access).finally(async () => {
        for (const name of ['used', 'unused']) {
          await runSql(port, `alter subscription ${name} disable; alter subscription ${name} set (slot_name = none)`);
          await runSql(port, `drop subscription ${name}`);
        }
      });
      expect(settings.max_connections).toBe('100');
      expect(names).toEqual([expect.stringMatching(/\bused in postgres/)]);
    });

    test('a blocked session is listed, explained and traced to its blocker, which can be ended', async () => {
      const { stack, port } = started();
      const access = await stack.access('patroni', 'pg1');
      const [holder, waiter] = [await connectClient(port), await connectClient(port)];
      const pid: number = (await holder.query('select pg_backend_pid() as pid')).rows[0].pid;
      await holder.query('begin; update orders set id = 1');
      const statement = 'update orders set id = $1';
      const waiting = waiter.query(statement, [1]);

      const { sessions, fullQuery, explain } = postgresClientQueries;
      const blocked = await eventually(
        async () => (await queryOnce(sessions(access, requestTimeoutMs))).find(({ blockedBy }) => blockedBy[0]) ?? null,
        waitTimeoutMs,
      );
      expect(blocked).toMatchObject({ application: 'shop', waits: 'Lock transactionid', blockedBy: [String(pid)] });
      expect(await fullQuery?.(access, blocked)).toBe(statement);
      expect(await explain?.(access, blocked)).toContain('Seq Scan on orders');

      // The probe looks for blockers only after long waits, so it is given a status with such waits.
      const client = openMemberPostgresClient(access);
      const [status] = await client.query<PostgresStatusRow>(joinSections(statusSections));
      expect(status).toMatchObject({ locked_ms: expect.any(Number), oldest_ms: expect.any(Number) });
      const answers: unknown[] = [];
      const readRow = async (label: string, sql: string) => {
        const [row = {}] = await client.query<Record<string, unknown>>(joinSections({ [label]: sql }));
        answers.push(row);
        return row;
      };
      const late = { ...(status as PostgresStatusRow), locked_ms: 1e9, oldest_ms: 1e9, unconfirmed_ms: 1e9 };
      await findSessionBlockers(readRow, late, requestTimeoutMs).finally(() => client.close());
      expect(answers).toMatchObject([
        {
          sessions: expect.arrayContaining([
            expect.objectContaining({ pid, kind: 'client', state: 'idle in transaction' }),
            expect.objectContaining({ blockers: [pid], wait: 'transactionid', waitedMs: expect.any(Number) }),
          ]),
        },
        { session: { pid, application: 'shop' } },
        { commits: 0, by: expect.arrayContaining([expect.objectContaining({ application: 'shop' })]) },
      ]);

      await stack.act('patroni.end-session', { on: 'pg1', input: String(pid), choice: 'end' });
      expect(await waiting).toMatchObject({ rowCount: 1 });
      await waiter.end();
    });

    test('heartbeats and ledgers are written on the primary, are refused on the standby, and leave nothing behind', async () => {
      const { stack, port } = started();
      const [primary, standby] = [await stack.access('patroni', 'pg1'), await stack.access('patroni', 'pg2')];
      const [own, other] = [openPostgresHeartbeat(primary, 'own'), openPostgresHeartbeat(primary, 'other')];
      expect([await own.check(), await other.check()]).toEqual([true, true]);
      expect([await own.write(1), await own.write(2), await other.write(3)]).toEqual(
        [null, 1, null].map((before) => ({ outcome: 'acked', before })),
      );
      await own.sweep(async () => true);
      await own.remove();

      const ledger = openPostgresLedgerStore([standby, primary], 'matrix');
      await ledger.prepare();
      const writer = ledger.connect('pg1');
      expect([await writer.check(), await writer.write('1')]).toMatchObject([true, { outcome: 'acked' }]);
      expect(await ledger.read('pg1')).toEqual(new Set(['1']));
      expect(await ledger.durability()).toMatch(/^synchronous: on, .*of-pg2/);
      expect(await ledger.database?.()).toBe('postgres');
      await ledger.clean();

      const refused = openPostgresWriteTest(standby);
      await refused.ready();
      expect(await refused.write()).toMatchObject({ outcome: 'failed', readOnly: true });
      for (const connection of [own, other, writer, refused]) connection.close();
      expect(await runSql(port, 'select from pg_largeobject_metadata')).toEqual([]);
    });

    test(`a backup is ${version === '12' ? 'saved, and its restore is refused' : 'saved and restored'}`, async () => {
      const { stack, servers, bin, port } = started();
      const options = {
        dependencies: await withLocalPrograms(stack.dependencies, bin),
        input: join(servers.folder, 'backup.sql.gz'),
      };
      await runSql(port, 'create role clerk login');
      await runSql(port, 'create database shop owner clerk');
      await runSql(port, 'create table items as select 7 as id', 'shop');
      await stack.act('patroni.backup', options);
      if (version === '12') return expect(stack.act('patroni.restore', options)).rejects.toThrow(/refused.*13/);

      // A database with a subscription cannot simply be dropped.
      const subscribe = "create subscription feed connection 'host=127.0.0.1' publication feed with (connect = false)";
      for (const choice of ['go', 'in-place']) {
        await runSql(port, `delete from items; ${subscribe}`, 'shop');
        await connectClient(port, 'shop');
        await stack.act('patroni.restore', { ...options, choice });
        expect(await runSql(port, 'select id from items', 'shop')).toEqual([{ id: 7 }]);
      }
      const [{ id } = {}] = await runSql(port, 'select system_identifier::text as id from pg_control_system()');
      const context = { platform: options.dependencies.platform, access: await options.dependencies.access() };
      expect(await cleanUpInterruptedRestore(restoreUndoStep('patroni', '0123abcd', id), context)).toBeNull();
      expect(await runSql(port, "select string_agg(datname, ' ' order by datname) as names from pg_database")).toEqual([
        { names: 'postgres shop template0 template1' },
      ]);
    });

    // A drill sends the statements of the ledger above, so the oldest and the newest version are enough.
    if ([postgresRows[0], postgresRows.at(-1)].some((row) => row?.postgres.version === version)) {
      test('a switchover drill loses no write', async () => {
        const { stack } = started();
        await stack.untilHealthy();
        await stack.drill('patroni-switchover', 'patroni');
      });
    }

    test('PostgreSQL logged no error for paws-top', () => {
      const { servers } = started();
      expect(servers.log('pg1')).toContain('<shop|57P01> FATAL:');
      expect(postgresErrorsIn(servers)).toEqual([]);
    });
  },
);

// @module-tag heavy
import { join } from 'node:path';
import { afterAll, expect, test, vi } from 'vitest';
import {
  createPatroniConfigUndo,
  readSyncNodeCount,
  setSyncNodeCount,
  undoPatroniConfigChange,
  waitForSyncStandby,
} from '../../../source/systems/patroni/actions/sync.ts';
import { readLeaderLeaseLeftMs } from '../../../source/systems/patroni/dcs/etcd/leader-key.ts';
import { readMemberKeys } from '../../../source/systems/patroni/dcs/etcd/member-keys.ts';
import { patroniRestartRequirements } from '../../../source/systems/patroni/dcs/etcd/stored-state.ts';
import { pgbouncerClientQueries } from '../../../source/systems/pgbouncer/clients.ts';
import { connectionsThroughPgbouncer } from '../../../source/systems/pgbouncer/pooled-routes.ts';
import { openPostgresLedgerStore } from '../../../source/systems/postgres/drills/ledger.ts';
import { eventually } from '../../helpers/stack.ts';
import { emptyContainer } from './local-programs.ts';
import { patroniRows } from './matrix.ts';
import { connectClient, postgresErrorsIn, runSql, startPatroniCluster } from './patroni-cluster.ts';
import { commandOf, createServers, freePorts, membersAt, password } from './servers.ts';
import { describeRows, inLine, queryOnce, requestTimeoutMs, waitTimeoutMs, watchStack } from './watched-stack.ts';

// Everything that paws-top sends to Patroni, HAProxy and PgBouncer. Clients reach the primary through both proxies.

// HAProxy's drains are recorded in the state directory of this process.
const state = createServers();
vi.stubEnv('XDG_STATE_HOME', join(state.folder, 'state'));
afterAll(() => {
  vi.unstubAllEnvs();
  return state.stop();
});

describeRows(
  patroniRows,
  {
    lanes: 2,
    title: ({ patroni, haproxy, pgbouncer }) =>
      `Patroni ${patroni.version}, HAProxy ${haproxy.version} and PgBouncer ${pgbouncer.version}`,
    async start(row, servers) {
      const { members, apiPorts, postgresPorts } = await startPatroniCluster(servers, row);
      const [stats = 0, primary, pooler = 0] = await freePorts(3);
      const backends = postgresPorts.map(
        (port, at) => `server pg${at + 1} 127.0.0.1:${port} check port ${apiPorts[at]}`,
      );
      const haproxy = `
        defaults
          timeout connect 10s
          timeout client 5m
          timeout server 5m
          timeout check 10s
        frontend stats
          mode http
          bind 127.0.0.1:${stats}
          stats enable
          stats uri /
          stats auth admin:${password}
          stats admin if TRUE
          stats show-legends
        listen primary
          bind 127.0.0.1:${primary}
          option httpchk GET /primary
          default-server inter 500ms fall 1 rise 1 on-marked-down shutdown-sessions
          ${backends.join('\n')}\n`;
      const pgbouncer = `
        [databases]
        postgres = host=127.0.0.1 port=${primary}
        [pgbouncer]
        listen_addr = 127.0.0.1
        listen_port = ${pooler}
        unix_socket_dir =
        auth_type = scram-sha-256
        auth_file = ${servers.write('users.txt', `"postgres" "${password}"\n`)}
        admin_users = postgres
        pool_mode = transaction
        server_login_retry = 1\n`;
      const haproxyCommand = await commandOf(row.haproxy, 'usr/sbin/haproxy');
      servers.start('haproxy', [...haproxyCommand, '-db', '-f', servers.write('haproxy.cfg', haproxy)]);
      const pgbouncerCommand = await commandOf(row.pgbouncer, 'usr/sbin/pgbouncer');
      servers.start('pgbouncer', [...pgbouncerCommand, servers.write('pgbouncer.ini', pgbouncer)]);
      const proxies = {
        haproxy: { members: membersAt('proxy', [stats]), user: 'admin', password },
        pgbouncer: { members: membersAt('pooler', [pooler]), user: 'postgres', password },
      };
      return {
        stack: await watchStack(servers, { ...members, ...proxies }, row.node),
        stats,
        pooler,
        port: postgresPorts[0],
      };
    },
  },
  (row, started) => {
    test('status and the doctor read every member', async () => {
      const { stack, stats, pooler } = started();
      const { snapshot } = await stack.until(({ haproxy }) => haproxy?.members[0]?.routes[0]?.to.join() === 'pg1');
      const { verdict, patroni, haproxy, pgbouncer } = await stack.status();
      expect(verdict).toEqual({ level: 'ok', reasons: [] });
      expect(patroni).toMatchObject({ scope: 'matrix', leader: 'pg1', timeline: 1, canLose: 1 });
      expect(patroni?.members.map(({ state }) => state)).toEqual(['running', 'streaming']);
      expect(haproxy?.members).toMatchObject([{ routes: [{ name: 'primary', to: ['pg1'] }] }]);
      expect(pgbouncer?.members).toMatchObject([{ paused: false, waiting: 0 }]);
      expect(await stack.doctor()).toContain('pgbouncer.slow-reconnect');

      expect(snapshot.patroni?.[0]?.reading.value?.version).toEqual(inLine(row.patroni.version));
      const headers = { authorization: `Basic ${btoa(`admin:${password}`)}` };
      const page = await (await fetch(`http://127.0.0.1:${stats}/`, { headers })).text();
      expect(/HAProxy version (\S+)/.exec(page)?.[1]).toEqual(inLine(row.haproxy.version));
      const version = inLine(`PgBouncer ${row.pgbouncer.version}`);
      expect(await runSql(pooler, 'show version', 'pgbouncer')).toEqual([{ version }]);
    });

    test("Patroni's keys are read from etcd", async () => {
      const { dependencies } = started().stack;
      const access = await dependencies.access();
      // Both requests have a short timeout, and report no error.
      await eventually(async () => {
        expect((await readMemberKeys(access)).map(({ name }) => name)).toEqual(['of-pg1', 'of-pg2']);
        expect(await readLeaderLeaseLeftMs(access)).toBeGreaterThan(0);
      }, waitTimeoutMs);
      const declaredMembers = ['pg1', 'pg2'].map(
        (service) =>
          ({ service, role: 'patroni', isInProfile: true, hasData: true, addresses: [`of-${service}`] }) as const,
      );
      const unused = { services: [], running: new Set<string>(), volumes: new Map(), cli: dependencies.cli };
      const context = { ...unused, access, declaredMembers, timeoutMs: waitTimeoutMs };
      expect(await patroniRestartRequirements.fromRunningMembers(context)).toMatchObject({ services: [] });
    });

    test('HAProxy drains, disables and enables a server', async () => {
      const { stack } = started();
      const withheld = () => stack.dependencies.stackState()?.report.haproxy?.members[0]?.withheld;
      // pg2 fails the health check, so HAProxy does not show its drain.
      for (const server of ['pg1', 'pg2']) {
        const options = { on: 'proxy1', input: `primary/${server}` };
        await stack.act('haproxy.drain', options);
        expect(withheld()).toEqual([{ backend: 'primary', server, state: 'drain' }]);
        await stack.act('haproxy.maintenance', options);
        expect(withheld()).toEqual([{ backend: 'primary', server, state: 'maint' }]);
        await stack.act('haproxy.ready', options);
        expect(withheld()).toBeUndefined();
      }
      await stack.until(({ haproxy }) => haproxy?.members[0]?.routes[0]?.to.join() === 'pg1');
    });

    test('PgBouncer pauses, lists the waiting client, resumes and reconnects', async () => {
      const { stack, pooler } = started();
      const client = await connectClient(pooler);
      await stack.act('pgbouncer.pause', { on: 'pooler1' });
      const waiting = client.query('select 1');
      await stack.until(({ pgbouncer }) => pgbouncer?.members[0]?.waiting === 1);
      const access = await stack.access('pgbouncer', 'pooler1');
      expect(await queryOnce(pgbouncerClientQueries.sessions(access, requestTimeoutMs))).toMatchObject([
        { user: 'postgres', application: 'shop', address: '127.0.0.1', state: 'active', waits: expect.any(String) },
      ]);
      await stack.act('pgbouncer.resume', { on: 'pooler1' });
      expect(await waiting).toMatchObject({ rowCount: 1 });
      await stack.act('pgbouncer.reconnect', { on: 'pooler1' });
      await client.end();
    });

    // A drill writes through a proxy only if it has a container.
    test('a ledger writes through PgBouncer', async () => {
      const { dependencies, access } = started().stack;
      const [pooler, primary] = [await access('pgbouncer', 'pooler1'), await access('patroni', 'pg1')];
      const proxy = { platform: dependencies.platform, access: pooler, details: emptyContainer('pooler1') };
      const pooled = openPostgresLedgerStore(await connectionsThroughPgbouncer([proxy], [primary]), 'pooled');
      expect(await pooled.database?.()).toBe('postgres');
      const connection = pooled.connect('pooler1');
      expect([await connection.check(), await connection.write('1')]).toMatchObject([true, { outcome: 'acked' }]);
      connection.close();
      const direct = openPostgresLedgerStore([primary], 'pooled');
      expect(await direct.read('pg1')).toEqual(new Set(['1']));
      await direct.clean();
    });

    test('maintenance mode, a reload and a change of the synchronous standbys are accepted', async () => {
      const { stack } = started();
      await stack.act('patroni.pause');
      await stack.act('patroni.resume');
      await stack.act('patroni.reload', { on: 'pg2' });
      const access = await stack.dependencies.access();
      const undo = await createPatroniConfigUndo(access);
      await setSyncNodeCount(access, 'pg1', 2);
      await eventually(async () => expect(await readSyncNodeCount(access)).toBe(2), waitTimeoutMs);
      expect(await undoPatroniConfigChange(undo, access)).not.toBeNull();
      await waitForSyncStandby(access, { leader: 'pg1', candidate: 'pg2' }, AbortSignal.timeout(waitTimeoutMs));
    });

    test('a setting is edited, and takes effect with the pending restarts', async () => {
      const { stack } = started();
      await stack.act('patroni.edit', { input: 'max_connections = 110' });
      await stack.until(({ patroni }) => patroni?.members.every(({ pendingRestart }) => pendingRestart) === true);
      expect(await stack.act('patroni.restart-pending')).toMatch(/pg2.*pg1/);
      await stack.until(({ patroni }) => patroni?.members.every((m) => m.postgres.maxConnections === 110) === true);
    });

    test('the replica is restarted and reinitialised, and streams again', async () => {
      const { stack } = started();
      for (const id of ['patroni.restart', 'patroni.reinitialise']) {
        await stack.untilHealthy();
        await stack.act(id, { on: 'pg2' });
        await stack.until(({ patroni }) => patroni?.members[1]?.state === 'streaming');
      }
    });

    test('a failover drill loses no write, and a switchover moves the leader back', async () => {
      const { stack, port } = started();
      await stack.untilHealthy();
      const hasHeartbeat = async () => (await runSql(port, 'select from pg_largeobject_metadata')).length > 0;
      const codes = ['patroni.leader-changed', 'patroni.switchover-requested', 'haproxy.routing-changed'];
      await stack.expectEvents(codes, hasHeartbeat, async () => {
        const { systems } = await stack.drill('patroni-failover', 'patroni', ['haproxy', 'pgbouncer']);
        expect(systems[0]?.phases.electedMs).toEqual(expect.any(Number));
        await stack.untilHealthy();
        await stack.act('patroni.switchover', { choice: 'pg1' });
      });
      await stack.until(({ patroni }, { snapshot }) => {
        return patroni?.leader === 'pg1' && snapshot.patroni?.[0]?.reading.value?.history?.length === 2;
      });
    });

    test('no server logged an error for paws-top', () => {
      const { servers } = started();
      expect(postgresErrorsIn(servers)).toEqual([]);
      // PgBouncer 1.18 does not report a global pause, so the action "Resume" must try to end one.
      const isExpected = (line: string) => row.pgbouncer.version === '1.18' && line.includes('is not paused');
      const errors = servers.log('pgbouncer').match(/.* (ERROR|FATAL) .*|.* WARNING C-\w+: pgbouncer\/.*/g) ?? [];
      expect(errors.filter((line) => !isExpected(line))).toEqual([]);
      expect(servers.log('haproxy').match(/.*\[ALERT\](?!.*no server available).*/g)).toBeNull();
      // HAProxy's health checks reset their connections, which Patroni logs with a traceback.
      const exceptions = /^ +File .*, in do_[A-Z]+.*\n(?: .*\n)*(?!ConnectionReset|BrokenPipe)\S.*/gm;
      expect(`${servers.log('pg1')}${servers.log('pg2')}`.match(exceptions)).toBeNull();
    });
  },
);

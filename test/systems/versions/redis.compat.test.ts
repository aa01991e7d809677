// @module-tag heavy
import { expect, test } from 'vitest';
import { redisClientQueries } from '../../../source/systems/redis/clients/clients.ts';
import { redisSettings } from '../../../source/systems/redis/diagnosis/facts.ts';
import { openRedisHeartbeatConnection } from '../../../source/systems/redis/heartbeat.ts';
import { openRedisProbe } from '../../../source/systems/redis/probes/probe.ts';
import { freePort } from '../../helpers/programs.ts';
import { readFact } from '../../helpers/rules.ts';
import { redisRows } from './matrix.ts';
import { connectRedis, sendCommand, startRedis, startReplicationSet } from './redis-servers.ts';
import { describeRows, inLine, queryOnce, requestTimeoutMs, waitTimeoutMs, watchStack } from './watched-stack.ts';

// Everything that paws-top sends to Redis, Valkey and their Sentinels. redis1 is the master until the drill.

describeRows(
  redisRows,
  {
    lanes: 5,
    title: ({ title, build }) => `${title} ${build.version}`,
    async start(row, servers) {
      const { members, ...ports } = await startReplicationSet(servers, row);
      return { stack: await watchStack(servers, members, row.node), ...ports };
    },
  },
  (row, started) => {
    const version = inLine(row.title === 'Valkey' ? `Valkey ${row.build.version}` : row.build.version);

    // These two rows, one for each Node version, also run the commands that send nothing new to the servers.
    const isFirstOrLast = row === redisRows[0] || row === redisRows.at(-1);

    test('status and the doctor read every member', async () => {
      const { stack } = started();
      const { verdict, redis, sentinel, evidence } = await stack.status();
      expect(evidence).toMatchObject({ entryPoints: Array(4).fill({ result: 'ok' }), unchecked: [] });
      expect(verdict).toEqual({ level: 'ok', reasons: [] });
      expect(redis).toMatchObject({ masterName: 'shop', master: 'redis1', canLose: 2 });
      expect(redis?.members.map(({ role, link }) => `${role} ${link}`)).toEqual([
        'master null',
        'slave up',
        'slave up',
      ]);
      expect(sentinel).toMatchObject({ tilt: false, quorum: { size: 3, needed: 2, healthy: 3 } });
      expect((await stack.untilHealthy()).snapshot.redis?.[0]?.reading.value).toMatchObject({ version });
      await stack.doctor();
      expect(await readFact(redisSettings, await stack.access('redis', 'redis2'))).toMatchObject({
        masterauth: expect.stringMatching(/^#\w{64}$/),
        requirepass: expect.stringMatching(/^#\w{64}$/),
        'replica-read-only': 'yes',
        'min-replicas-to-write': '0',
      });
    });

    test('clients, slow commands and large keys are listed, and a session is ended', async () => {
      const { stack, master } = started();
      const access = await stack.access('redis', 'redis1');
      const { sessions, writing, slow, keys } = redisClientQueries;
      const client = await connectRedis(master);
      await client.config('SET', 'slowlog-log-slower-than', '0');
      await client.set('large', 'x'.repeat(10_000));
      await sendCommand(master, 'config set slowlog-log-slower-than -1');

      const id = String(
        await client
          .pipeline()
          .client('ID')
          .set('small', '1')
          .exec()
          .then((all) => all?.[0]?.[1]),
      );
      const listed = await queryOnce(sessions(access, requestTimeoutMs));
      expect(listed).toMatchObject([{ id, user: 'default', application: 'shop', address: '127.0.0.1', query: 'set' }]);
      expect(await writing?.(listed, access, { platform: stack.dependencies.platform, id: '' })).toEqual(listed);
      expect(await queryOnce(slow?.(access, requestTimeoutMs))).toContainEqual(
        expect.objectContaining({ application: 'shop', command: expect.stringMatching(/^set large/i) }),
      );
      // Each query continues the scan for a limited time.
      const scan = keys?.(access, requestTimeoutMs);
      let scanned = await scan?.query();
      while (scanned?.done === false) scanned = await scan?.query();
      scan?.close();
      expect(scanned).toMatchObject({
        total: 2,
        largest: [{ name: 'large', type: 'string' }, { name: 'small' }],
      });
      await stack.act('redis.end-session', { on: 'redis1', input: id });
      await expect(client.ping()).rejects.toThrow();
    });

    if (isFirstOrLast) {
      test('the screen shows the verdict and the sessions', async () => {
        const { stack, master } = started();
        const client = await connectRedis(master);
        await client.client('SETNAME', 'checkout');
        const screen = stack.openScreen();
        try {
          await screen.waitFor(/OK[\s\S]*redis1/, waitTimeoutMs);
          screen.press('Q');
          await screen.waitFor(/checkout/, waitTimeoutMs);
        } finally {
          client.disconnect();
          await screen.close();
        }
      });
    }

    test('heartbeats are written, swept and removed', async () => {
      const { stack, master } = started();
      const own = openRedisHeartbeatConnection(await stack.access('redis', 'redis1'), 'own');
      await sendCommand(master, 'hset paws-top:heartbeat other 1');
      expect([await own.check(), await own.write(1), await own.write(2)]).toEqual([
        true,
        { outcome: 'acked', before: null },
        { outcome: 'acked', before: 1 },
      ]);
      await own.sweep(async () => true);
      await own.remove();
      own.close();
      expect(await sendCommand(master, 'exists paws-top:heartbeat')).toBe(0);
    });

    test('a switchover drill loses no write, and restores the priorities', async () => {
      const { stack, master, replicas } = started();
      await stack.untilHealthy();
      const codes = ['sentinel.failover-started', 'sentinel.replica-promoted', 'redis.leader-changed'];
      const hasHeartbeat = async () => (await sendCommand(master, 'exists paws-top:heartbeat')) === 1;
      const drill = async () => {
        const { systems } = await stack.drill('redis-switchover', 'redis');
        // Only the Sentinels' published events provide this time.
        expect(systems[0]?.phases.electedMs).toEqual(expect.any(Number));
      };
      await (isFirstOrLast ? stack.expectEvents(codes, hasHeartbeat, drill) : drill());
      for (const port of [master, ...replicas])
        expect(await sendCommand(port, 'config get replica-priority')).toEqual(['replica-priority', '100']);
    });

    test('the servers refused nothing but writes to the former master', async () => {
      const { master, replicas, sentinels } = started();
      for (const port of [master, ...replicas]) {
        const info = String(await sendCommand(port, 'info all'));
        const failed = info.match(/(?<=^cmdstat_)[^:]+(?=:.*(rejected|failed)_calls=[1-9])/gm) ?? [];
        // A replica sends PING before AUTH, and PSYNC to a master that may not be ready (src/replication.c).
        const expected = ['ping', 'psync', 'sadd', 'hset', 'hdel'];
        expect(failed.filter((command) => !expected.includes(command))).toEqual([]);
        expect(info.match(/^errorstat_(?!(READONLY|NOAUTH|NOMASTERLINK):).*/gm)).toBeNull();
      }
      for (const port of sentinels) expect(await sendCommand(port, 'info stats')).toMatch(/^total_error_replies:0\r/m);
    });

    // After the check for errors, because CKQUORUM answers with one until a Sentinel has rediscovered its peers.
    test('the Sentinels check their quorum and are reset', async () => {
      const { stack } = started();
      await stack.act('sentinel.ckquorum');
      await stack.act('sentinel.reset');
    });

    test('a master that refuses writes is diagnosed, in a cluster and with too few replicas', async () => {
      const { stack, servers } = started();
      const access = await stack.access('redis', 'redis1');
      async function startLoneServer(line: string) {
        const port = await freePort();
        await startRedis(servers, row, port, [line]);
        await expect(sendCommand(port, 'set key 1')).rejects.toThrow();
        return { ...access, endpoint: { via: 'address', host: '127.0.0.1', port } } as const;
      }
      expect(
        await queryOnce(openRedisProbe(await startLoneServer('cluster-enabled yes'), requestTimeoutMs)),
      ).toMatchObject({
        version,
        full: 'cluster',
        cluster: { ok: false, nodes: [{ self: true, slots: 0 }] },
      });
      const lone = await startLoneServer('min-replicas-to-write 1');
      expect(await queryOnce(openRedisProbe(lone, requestTimeoutMs))).toMatchObject({ full: 'replicas' });
      expect(await queryOnce(redisClientQueries.refusals?.(lone, requestTimeoutMs))).toMatchObject([
        { id: 'NOREPLICAS', count: 1 },
      ]);
    });
  },
);

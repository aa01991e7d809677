import { statSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { callEtcdMember } from '../../../source/systems/etcd/actions/space.ts';
import { etcdMetrics } from '../../../source/systems/etcd/diagnosis/facts.ts';
import { parseEtcdMemberList } from '../../../source/systems/etcd/probes/responses.ts';
import { freePort } from '../../helpers/programs.ts';
import { readFact } from '../../helpers/rules.ts';
import { eventually } from '../../helpers/stack.ts';
import { etcdRows } from './matrix.ts';
import { membersAt, password, startEtcd } from './servers.ts';
import { describeRows, inLine, requestTimeoutMs, waitTimeoutMs, watchStack } from './watched-stack.ts';

// Everything that paws-top sends to etcd, with authentication. patroni.compat.test.ts covers the watches of Patroni's keys.

describeRows(
  etcdRows,
  {
    lanes: 3,
    title: ({ etcd }) => `etcd ${etcd.version} from ${etcd.from}`,
    async start({ etcd, node }, servers) {
      const ports = await startEtcd(servers, etcd, 3);
      const url = `http://127.0.0.1:${ports[0]}`;
      await eventually(async () => (await fetch(`${url}/health`)).ok || null, waitTimeoutMs);
      for (const [path, body] of Object.entries({
        'user/add': { name: 'root', password },
        'role/add': { name: 'root' },
        'user/grant': { user: 'root', role: 'root' },
        enable: {},
      })) {
        const response = await fetch(`${url}/v3/auth/${path}`, { method: 'POST', body: JSON.stringify(body) });
        expect(response.status, await response.text()).toBe(200);
      }
      const members = { etcd: { members: membersAt('etcd', ports), user: 'root', password } };
      const stack = await watchStack(servers, members, node);
      const call = (path: string, body: object) =>
        callEtcdMember(stack.dependencies, 'etcd1', `/v3/${path}`, body, requestTimeoutMs);
      return { stack, call };
    },
  },
  ({ etcd: { version } }, started) => {
    test('status and the doctor read every member', async () => {
      const { stack } = started();
      const member = { version: inLine(version), dbBytes: expect.any(Number), appliedIndex: expect.any(Number) };
      const { verdict, etcd } = await stack.status();
      expect(verdict).toEqual({ level: 'ok', reasons: [] });
      expect(etcd).toMatchObject({ quorum: { size: 3, healthy: 3, canLose: 1 }, members: [member, member, member] });
      await stack.doctor();
      expect((await stack.untilHealthy()).snapshot.etcd?.[0]?.reading.value?.roster).toHaveLength(3);
      expect(await readFact(etcdMetrics, await stack.access('etcd', 'etcd1'))).toMatchObject({
        quotaBytes: 2 ** 31,
        leaderChanges: expect.any(Number),
        uptimeMs: expect.any(Number),
      });
    });

    test('a drill and an action move the leader', async () => {
      const { stack } = started();
      await stack.drill('etcd-move-leader', 'etcd');
      const { report } = await stack.untilHealthy();
      const choice = report.etcd?.leader === 'etcd1' ? 'etcd2' : 'etcd1';
      await stack.act('etcd.move-leader', { choice });
      await stack.until(({ etcd }) => etcd?.leader === choice);
    });

    test('a snapshot is saved', async () => {
      const { stack, servers } = started();
      const input = join(servers.folder, 'snapshot.db');
      await stack.act('etcd.snapshot', { input });
      expect(statSync(input).size).toBeGreaterThan(16_384);
    });

    test.each(['etcd.disarm', 'etcd.free-space'])('%s clears a NOSPACE alarm', async (id) => {
      const { stack, call } = started();
      const { header } = await call('maintenance/status', {});
      const memberID = (header as { member_id: string }).member_id;
      await call('maintenance/alarm', { action: 'ACTIVATE', alarm: 'NOSPACE', memberID });
      await stack.until(({ verdict }) => verdict.reasons.some(({ code }) => code === 'etcd.no-space'));
      await stack.act(id);
      await stack.untilHealthy();
    });

    test('etcd rejected no request of paws-top', async () => {
      const { stack } = started();
      for (const { endpoint } of await stack.dependencies.access()) {
        const metrics = await (await fetch(`http://127.0.0.1:${endpoint?.port}/metrics`)).text();
        const counted = [
          ...metrics.matchAll(/^grpc_server_handled_total\{grpc_code="(\w+)",grpc_method="(\w+)".* [1-9]/gm),
        ];
        const results = counted.map(([, code, method]) => `${method} ${code}`);
        expect(results).toContain('Defragment OK');
        // A request that times out or meets an election ends with one of these codes (api/v3rpc/rpctypes/error.go).
        expect(
          results.filter((result) => !/ (OK|Canceled|DeadlineExceeded|Unavailable|Unknown)$/.test(result)),
        ).toEqual([]);
      }
    });

    // The action "Rejoin cluster" sends these requests between commands to Compose.
    test('a member is removed and added', async () => {
      const { call } = started();
      const removed = parseEtcdMemberList(await call('cluster/member/list', {})).find(({ name }) => name === 'etcd3');
      // etcd refuses both changes until its members have been connected for 5 s (server.go, HealthInterval).
      const ID = BigInt(`0x${removed?.memberId}`).toString();
      await eventually(() => call('cluster/member/remove', { ID }), waitTimeoutMs);
      const peerURLs = [`http://127.0.0.1:${await freePort()}`];
      const added = await eventually(() => call('cluster/member/add', { peerURLs }), waitTimeoutMs);
      expect(
        parseEtcdMemberList(added)
          .map(({ name }) => name)
          .toSorted(),
      ).toEqual(['', 'etcd1', 'etcd2']);
    });
  },
);

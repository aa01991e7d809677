import { setTimeout as delay } from 'node:timers/promises';
import { beforeAll, expect, test } from 'vitest';
import { StackError } from '../../source/base/errors.ts';
import { startCountdown } from '../../source/base/wait.ts';
import { openProbe } from '../../source/monitor/probes.ts';
import type { Probe } from '../../source/systems/clients/connection.ts';
import { openEtcdGrpcProbe } from '../../source/systems/etcd/probes/client.ts';
import { accessTo, closedPort, startServer } from './fake-server.ts';

const timeoutMs = 300;
/** Extra time allowed for a timeout on a busy machine. */
const graceMs = 250;

/** The start of a valid response in each protocol, truncated midway. */
const truncatedResponses = {
  etcd: Buffer.from(
    'HTTP/1.1 200 OK\r\nContent-Type: application/json\r\nContent-Length: 300\r\n\r\n{"header": {"clus',
  ),
  // An empty HTTP/2 SETTINGS frame and the start of another frame.
  'etcd by gRPC': Buffer.from('000000040000000000' + '0000ff01', 'hex'),
  patroni: Buffer.from('HTTP/1.0 200 OK\r\nContent-Type: application/json\r\n\r\n{"state": "running", "rol'),
  // TLS declined, AuthenticationOk, then the start of a ParameterStatus.
  postgres: Buffer.from('4e520000000800000000' + '530000001973657276', 'hex'),
  redis: Buffer.from('$4000\r\n# Server\r\nredis_version:8.0.2\r\n'),
  sentinel: Buffer.from('$40\r\n6f44e8e4379f048'),
};
const garbage = {
  'etcd by gRPC': 'SSH-2.0-OpenSSH_9.2p1 Debian-2\r\n'.repeat(4),
  etcd: 'SSH-2.0-OpenSSH_9.2p1 Debian-2\r\n'.repeat(4),
  patroni: 'SSH-2.0-OpenSSH_9.2p1 Debian-2\r\n',
  postgres: Buffer.from('7f00000005007f0000000500', 'hex'),
  redis: 'SSH-2.0-OpenSSH_9.2p1 Debian-2\r\n',
  sentinel: 'SSH-2.0-OpenSSH_9.2p1 Debian-2\r\n',
};
const probed = ['etcd', 'etcd by gRPC', 'patroni', 'postgres', 'redis', 'sentinel'] as const;
type Probed = (typeof probed)[number];

// Preload the client libraries, so that loading them does not count towards a timeout.
beforeAll(async () => {
  await Promise.all(probed.map(async (system) => (await open(system, 1)).close()));
});

const open = async (system: Probed, port: number, tls = false): Promise<Probe<unknown>> =>
  system === 'etcd by gRPC'
    ? openEtcdGrpcProbe(accessTo(port, 'etcd', { tls }), timeoutMs)
    : openProbe(system, accessTo(port, system === 'postgres' ? 'patroni' : system, { tls }), timeoutMs);

/** Runs a probe that must fail within the timeout, and returns its error. */
async function expectProbeFailure(probe: { query(): Promise<unknown> }): Promise<StackError> {
  let late = false;
  // Like the probe's own timeout, this does not count time during which the process was stalled.
  const stop = startCountdown(timeoutMs + graceMs, () => {
    late = true;
  });
  const error = await probe.query().then(
    (value) => expect.fail(`answered ${JSON.stringify(value)}`),
    (thrown: unknown) => thrown,
  );
  stop();
  expect(late).toBe(false);
  expect(error).toBeInstanceOf(StackError);
  return error as StackError;
}

test.each(probed)('%s: a closed port fails with connection refused and names the address', async (system) => {
  const port = await closedPort();
  const probe = await open(system, port);
  const error = await expectProbeFailure(probe);
  expect(error.kind).toBe('refused');
  expect(error.message).toContain(`127.0.0.1:${port}`);
  probe.close();
});

test.each(probed)(
  '%s: a member that accepts and then hangs times out, and the next poll reconnects',
  async (system) => {
    const server = await startServer(() => undefined);
    const probe = await open(system, server.port);
    const error = await expectProbeFailure(probe);
    expect(error.kind).toBe('timeout');
    expect(error.message).toMatch(/ 0\.3 s$/);
    expect(error.tookMs).toBeGreaterThanOrEqual(timeoutMs - 20);
    await expect.poll(server.open).toBe(0);

    const before = server.connects();
    await expectProbeFailure(probe);
    expect(server.connects()).toBeGreaterThan(before);
    probe.close();
    await expect.poll(server.open).toBe(0);
  },
);

test.each(probed)('%s: a response in another protocol is reported as garbage', async (system) => {
  const server = await startServer((socket) => socket.write(garbage[system]));
  const probe = await open(system, server.port);
  expect((await expectProbeFailure(probe)).kind).toBe('garbage');
  await expect.poll(server.open).toBe(0);
  probe.close();
});

test.each(probed)('%s: a truncated response is reported as a closed connection', async (system) => {
  const server = await startServer((socket) => {
    socket.once('data', () => socket.end(truncatedResponses[system]));
  });
  const probe = await open(system, server.port);
  expect((await expectProbeFailure(probe)).kind).toBe('closed');
  probe.close();
});

test.each(probed)('%s: a connection reset is reported as a closed connection', async (system) => {
  const server = await startServer((socket) => {
    socket.once('data', () => socket.resetAndDestroy());
  });
  const probe = await open(system, server.port);
  expect((await expectProbeFailure(probe)).kind).toBe('closed');
  probe.close();
});

test.each(probed)('%s: a response that trickles in and never ends still times out', async (system) => {
  const server = await startServer(async (socket) => {
    for (const byte of truncatedResponses[system]) {
      socket.write(Uint8Array.of(byte));
      await delay(10);
    }
  });
  const probe = await open(system, server.port);
  expect((await expectProbeFailure(probe)).kind).toBe('timeout');
  await expect.poll(server.open).toBe(0);
  probe.close();
});

test.each(['etcd', 'patroni', 'redis', 'sentinel'] as const)(
  '%s: a TLS handshake that hangs times out',
  async (system) => {
    const server = await startServer(() => undefined);
    const probe = await open(system, server.port, true);
    expect((await expectProbeFailure(probe)).kind).toBe('timeout');
    await expect.poll(server.open).toBe(0);
    probe.close();
  },
);

test.each(['etcd', 'patroni', 'redis', 'sentinel'] as const)(
  '%s: a plaintext reply to a TLS handshake is reported as garbage',
  async (system) => {
    const server = await startServer((socket) =>
      socket.once('data', () => socket.write('HTTP/1.0 400 Bad Request\r\n\r\n')),
    );
    const probe = await open(system, server.port, true);
    expect((await expectProbeFailure(probe)).kind).toBe('garbage');
    probe.close();
  },
);

test.each(probed)('%s: closing the probe aborts a pending request immediately', async (system) => {
  const server = await startServer(() => undefined);
  const probe = await open(system, server.port);
  const pending = expectProbeFailure(probe);
  await expect.poll(server.open).toBeGreaterThan(0);
  probe.close();
  expect((await pending).kind).toBe('closed'); // a timeout would give `timeout`
  await expect.poll(server.open).toBe(0);
});

test.each(['etcd', 'patroni', 'postgres', 'redis', 'sentinel'] as const)(
  '%s: a member without an endpoint is reported as unreachable immediately',
  async (system) => {
    const nowhere = { endpoint: null, postgres: null };
    const probe = await openProbe(system, accessTo(1, 'patroni', nowhere), timeoutMs);
    expect((await expectProbeFailure(probe)).kind).toBe('unreachable');
    probe.close();
  },
);

test('errors never contain the password', async () => {
  const server = await startServer((socket) =>
    socket.once('data', () => socket.write('-WRONGPASS no\r\n-NOAUTH no\r\n')),
  );
  const credentials = { username: 'somebody', password: 'hunter2' };
  const probe = await openProbe('redis', accessTo(server.port, 'redis', { credentials }), timeoutMs);
  const error = await expectProbeFailure(probe);
  expect(error.kind).toBe('unauthorized');
  expect(`${error.message} ${error.cause} ${JSON.stringify(error)}`).not.toContain('hunter2');
  probe.close();
});

import { createServer, type Socket } from 'node:net';
import { TLSSocket } from 'node:tls';
import { describe, expect, onTestFinished, test } from 'vitest';
import type { SystemName } from '../../../source/base/topology.ts';
import type { MemberAccess } from '../../../source/model/access.ts';
import { openProbe, type ProbeKind } from '../../../source/monitor/probes.ts';
import type { SslPolicy } from '../../../source/platform/platform.ts';
import { openEtcdGateway } from '../../../source/systems/clients/etcd-api/gateway.ts';
import { sendPatroniChange } from '../../../source/systems/patroni/actions/rest.ts';
import { certificatesFor } from '../../helpers/certificates.ts';
import { errorWithCode } from '../../helpers/code-matchers.ts';
import { listenOnLoopback } from '../../helpers/listen.ts';
import { accessTo } from '../fake-server.ts';

const own = certificatesFor('db.example');
const trusted = [own['ca.pem'] ?? ''];
const other = [certificatesFor()['ca.pem'] ?? ''];

const untrusted = errorWithCode('precondition.tls-untrusted', 'sslrootcert');
const wrongName = errorWithCode('precondition.tls-name-mismatch', 'db.example', 'x.example');

/** A TLS server that records what it decrypts and then hangs up. `answer` is its reply to PostgreSQL's SSLRequest. */
async function startRecordingServer(answer: 'S' | 'N' | null, reply = '') {
  const received: Buffer[] = [];
  const sockets: Socket[] = [];
  const record = (socket: Socket) =>
    socket.on('error', () => {}).on('data', (chunk: Buffer) => received.push(chunk) && socket.end(reply));
  const secure = (socket: Socket) =>
    record(
      new TLSSocket(socket, {
        isServer: true,
        cert: own['node.pem'],
        key: own['node.key'],
        ALPNProtocols: ['h2', 'http/1.1'],
      }),
    );
  const server = createServer((socket) => {
    sockets.push(socket.on('error', () => {}));
    if (answer === null) secure(socket);
    else socket.once('data', () => socket.write(answer) && (answer === 'S' ? secure : record)(socket));
  });
  const port = await listenOnLoopback(server);
  onTestFinished(() => {
    for (const socket of sockets) socket.destroy();
    server.close();
  });
  return {
    port,
    /** Everything that arrived before the client left. */
    async received(): Promise<string> {
      await expect.poll(() => sockets.every(({ destroyed }) => destroyed)).toBe(true);
      return Buffer.concat(received).toString();
    },
  };
}

function secured(port: number, system: SystemName, ssl: SslPolicy): MemberAccess {
  const endpoint = { via: 'published', host: '127.0.0.1', port, ssl } as const;
  const credentials = { username: 'admin', password: 'a secret' };
  return accessTo(port, system, {
    endpoint,
    credentials,
    tls: true,
    postgres: { endpoint, credentials, database: 'postgres' },
  });
}

const probe = (kind: ProbeKind) => async (access: MemberAccess) => {
  const opened = await openProbe(kind, access, 10_000);
  return opened.query().finally(() => opened.close());
};
async function callGateway(access: MemberAccess): Promise<unknown> {
  const gateway = openEtcdGateway(access);
  return gateway.call('/v3/kv/range', {}, 10_000).finally(() => gateway.close());
}
const patchConfig = (access: MemberAccess) =>
  sendPatroniChange(access, { method: 'PATCH', path: '/config', body: {} }, 10_000);

describe.each<[string, SystemName, 'S' | null, (access: MemberAccess) => Promise<unknown>]>([
  ['PostgreSQL', 'patroni', 'S', probe('postgres')],
  ['PgBouncer', 'pgbouncer', 'S', probe('pgbouncer')],
  ['the Patroni probe', 'patroni', null, probe('patroni')],
  ['a Patroni action', 'patroni', null, patchConfig],
  ['etcd over gRPC', 'etcd', null, probe('etcd')],
  ["etcd's gateway", 'etcd', null, callGateway],
  ['Redis', 'redis', null, probe('redis')],
  ['Sentinel', 'sentinel', null, probe('sentinel')],
  ['HAProxy', 'haproxy', null, probe('haproxy')],
])('%s', (_, system, answer, connect) => {
  test.each<[string, SslPolicy, object]>([
    ['another CA', { mode: 'verify-ca', ca: other, hostNames: [] }, untrusted],
    ['no CA', { mode: 'verify-ca', ca: [], hostNames: [] }, untrusted],
    ['another name', { mode: 'verify-full', ca: trusted, hostNames: ['x.example'] }, wrongName],
  ])('sends nothing to a server when it expects %s', async (_, ssl, error) => {
    const recorder = await startRecordingServer(answer);
    await expect(connect(secured(recorder.port, system, ssl))).rejects.toMatchObject(error);
    expect(await recorder.received()).toBe('');
  });

  test.each<SslPolicy>([
    { mode: 'require', hostNames: [] },
    { mode: 'verify-ca', ca: trusted, hostNames: ['x.example'] },
    { mode: 'verify-full', ca: trusted, hostNames: ['x.example', 'db.example'] },
  ])('connects to a server that passes sslmode $mode', async (ssl) => {
    const recorder = await startRecordingServer(answer);
    await connect(secured(recorder.port, system, ssl)).catch(() => 'the server always disconnects');
    expect(await recorder.received()).not.toBe('');
  });
});

test.each(['require', 'verify-ca', 'verify-full'] as const)('%s does not fall back to plaintext', async (mode) => {
  const recorder = await startRecordingServer('N');
  const access = secured(recorder.port, 'patroni', { mode, hostNames: [] });
  await expect(probe('postgres')(access)).rejects.toMatchObject({ code: 'precondition.tls-not-offered' });
  expect(await recorder.received()).toBe('');
});

test.each([
  ['Access is denied', /Access is denied.*restapi\.allowlist/],
  ['client certificate required', /client certificate required.*ctl\.certfile/],
  ['<html>Forbidden</html>', /HTTP 403$/],
])('a 403 with "%s" does not blame the password', async (body, message) => {
  const recorder = await startRecordingServer(null, `HTTP/1.0 403 Forbidden\r\n\r\n${body}`);
  await expect(
    patchConfig(secured(recorder.port, 'patroni', { mode: 'require', hostNames: [] })),
  ).rejects.toMatchObject({
    code: 'rejected.forbidden',
    message: expect.stringMatching(message),
  });
});

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { connect } from 'node:net';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { openPostgresClient } from '../../../../source/systems/postgres/client.ts';
import { certificatesFor } from '../../../helpers/certificates.ts';
import { createTestFolder } from '../../../helpers/temporary-folder.ts';
import { closedPort, startServer } from '../../fake-server.ts';

/** AuthenticationOk and ReadyForQuery. */
const welcome = Buffer.from([82, 0, 0, 0, 8, 0, 0, 0, 0, 90, 0, 0, 0, 5, 73]);

/** Starts a TLS server that, like Postgres with `ssl_ca_file`, accepts no client certificate but rejects an untrusted one. */
async function startSecured(files: Readonly<Record<string, string>>): Promise<number> {
  const folder = createTestFolder();
  for (const [name, text] of Object.entries(files)) writeFileSync(join(folder, name), text);
  const port = await closedPort();
  const own = ['-cert', 'node.pem', '-key', 'node.key', '-CAfile', 'ca.pem'];
  const verify = ['-verify', '1', '-verify_return_error'];
  const server = spawn('openssl', ['s_server', '-accept', `127.0.0.1:${port}`, ...own, ...verify], { cwd: folder });
  onTestFinished(() => {
    server.kill();
  });
  await once(server.stdout, 'data'); // openssl prints ACCEPT when it is listening
  server.stdout.on('data', (chunk: Buffer) => {
    if (chunk.includes('application_name')) server.stdin.write(welcome);
  });
  return port;
}

test('reconnects without the client certificate if Postgres rejects it', async () => {
  const port = await startSecured(certificatesFor());
  const front = await startServer((socket) =>
    socket.once('data', () => {
      const upstream = connect(port, '127.0.0.1');
      upstream.on('error', () => socket.destroy());
      socket.write('S');
      socket.pipe(upstream).pipe(socket);
    }),
  );
  const { 'node.pem': cert = '', 'node.key': key = '' } = certificatesFor();
  const client = openPostgresClient(
    { via: 'address', host: '127.0.0.1', port: front.port },
    {
      credentials: { username: 'postgres', password: 'x' },
      database: 'postgres',
      certificate: { cert, key, files: { cert: '/c', key: '/k' } },
    },
  );
  onTestFinished(() => client.close());
  await client.ready();
  expect(front.connects()).toBe(2);
});

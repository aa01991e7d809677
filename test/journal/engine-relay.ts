import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { connect, createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { pipeline, Transform } from 'node:stream';
import { onTestFinished, vi } from 'vitest';

/**
 * Points DOCKER_HOST at a relay to the test engine until the test ends. The relay can withhold NET_ADMIN from new helper
 * containers, which makes iptables fail for this test only.
 */
export async function useEngineRelay(): Promise<{ withholdNetAdmin(isWithheld: boolean): void }> {
  const previous = process.env.DOCKER_HOST;
  const engineSocket = previous?.replace(/^unix:\/\//, '') ?? '/var/run/docker.sock';
  const folder = mkdtempSync(join(tmpdir(), 'paws-top-relay-'));
  let isWithholding = false;
  const server = createServer({ allowHalfOpen: true }, (client) => {
    const requests = new Transform({
      transform(chunk: Buffer, _, done) {
        // The padding keeps the request's Content-Length valid.
        const edited = chunk.toString('latin1').replace('"NET_ADMIN",', (text) => ' '.repeat(text.length));
        done(null, isWithholding ? Buffer.from(edited, 'latin1') : chunk);
      },
    });
    const engine = connect({ path: engineSocket, allowHalfOpen: true });
    pipeline(client, requests, engine, client, () => {}); // a killed client resets its connections
  });
  await once(server.listen(join(folder, 'docker.sock')), 'listening');
  vi.stubEnv('DOCKER_HOST', `unix://${join(folder, 'docker.sock')}`);
  onTestFinished(() => {
    vi.stubEnv('DOCKER_HOST', previous);
    server.close();
    rmSync(folder, { recursive: true, force: true });
  });
  return {
    withholdNetAdmin(isWithheld) {
      isWithholding = isWithheld;
    },
  };
}

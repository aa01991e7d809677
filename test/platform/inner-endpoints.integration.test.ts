import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtemp, rm } from 'node:fs/promises';
import { connect, createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { execa } from 'execa';
import { expect, onTestFinished, test } from 'vitest';
import type { ContainerDetails } from '../../source/platform/container.ts';
import { openInnerEndpoint } from '../../source/platform/inner-endpoints.ts';
import type { Platform } from '../../source/platform/platform.ts';
import { closeTunnels } from '../../source/platform/tunnel.ts';
import { joinStreams } from '../helpers/duplex.ts';

/** Runs a container's programs on this machine. */
const platform = {
  control: {
    command: (_: string, [program = '', ...args]: string[]) => execa(program, args, { stdin: 'ignore', reject: false }),
  },
  async exec(_: string, [program = '', ...args]: string[]) {
    const { stdin, stdout } = spawn(program, args);
    return joinStreams(stdout, stdin);
  },
} as unknown as Platform;
const details = { container: { id: 'a', state: 'running' } } as ContainerDetails;

test('a program in the container forwards to a Unix socket, once that exists', async () => {
  const folder = await mkdtemp(join(tmpdir(), 'paws-top-'));
  const path = join(folder, "it's.sock");
  expect(await openInnerEndpoint(platform, details, path)).toBeNull();

  const server = createServer((socket) => socket.pipe(socket)).listen(path);
  onTestFinished(async () => {
    closeTunnels(platform);
    server.close();
    await rm(folder, { recursive: true });
  });
  const endpoint = await openInnerEndpoint(platform, details, path);
  const client = connect(endpoint?.port ?? 0, '127.0.0.1');
  client.write('ping');
  expect(String(await once(client, 'data'))).toBe('ping');
  client.destroy();
});

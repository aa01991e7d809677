import { spawn } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { openRedisProbe } from '../../../../source/systems/redis/ask/probe.ts';
import { ensureCondaPackage, freePort } from '../../../helpers/programs.ts';
import { eventually } from '../../../helpers/stack.ts';
import { accessTo } from '../../fake-server.ts';

test('a Valkey Cluster node without slots is seen as a cluster that refuses writes', async () => {
  const bin = await ensureCondaPackage('valkey-server=9');
  const [port, busPort] = [await freePort(), await freePort()];
  const cwd = mkdtempSync(join(tmpdir(), 'paws-top-valkey-'));
  const options = `--bind 127.0.0.1 --port ${port} --cluster-enabled yes --cluster-port ${busPort}`;
  const server = spawn(join(bin, 'valkey-server'), options.split(' '), { cwd, stdio: 'ignore' });
  const probe = openRedisProbe(accessTo(port), 5_000);
  onTestFinished(() => {
    probe.close();
    server.kill('SIGKILL');
    rmSync(cwd, { recursive: true, maxRetries: 3 });
  });
  expect(await eventually(() => probe.ask(), 30_000)).toMatchObject({
    version: expect.stringMatching(/^Valkey 9/),
    full: 'cluster',
    cluster: { ok: false, nodes: [{ self: true, slots: 0 }] },
  });
});

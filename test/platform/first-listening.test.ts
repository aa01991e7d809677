import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { findFirstListeningSocket } from '../../source/platform/listeners/first-listening.ts';

test('a stale socket of a stopped engine is skipped', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'paws-sockets-'));
  const server = createServer().listen(join(folder, 'live'));
  onTestFinished(() => {
    server.close();
    rmSync(folder, { recursive: true });
  });
  await once(server, 'listening');
  writeFileSync(join(folder, 'stale'), '');
  const [stale, live] = [{ address: `unix://${folder}/stale` }, { address: `unix://${folder}/live` }];
  expect(await findFirstListeningSocket([stale, live])).toBe(live);
  expect(await findFirstListeningSocket([stale])).toBeUndefined();
});

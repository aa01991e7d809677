import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { createServer } from 'node:net';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { findFirstListeningSocket } from '../../source/platform/listeners/first-listening.ts';
import { createTestFolder } from '../helpers/temporary-folder.ts';

test('a stale socket of a stopped engine is skipped', async () => {
  const folder = createTestFolder();
  const server = createServer().listen(join(folder, 'live'));
  onTestFinished(() => {
    server.close();
  });
  await once(server, 'listening');
  writeFileSync(join(folder, 'stale'), '');
  const [stale, live] = [{ address: `unix://${folder}/stale` }, { address: `unix://${folder}/live` }];
  expect(await findFirstListeningSocket([stale, live])).toBe(live);
  expect(await findFirstListeningSocket([stale])).toBeUndefined();
});

import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import type { ServiceReader } from '../../../source/evidence/services/types.ts';
import { container, healthySnapshot } from '../../helpers/snapshots.ts';
import { createTestFolder } from '../../helpers/temporary-folder.ts';
import { openScreen, viewOf } from '../screens/screen.ts';

const url = 'http://localhost:3210/';

async function pressOn(service: string, env: Record<string, string> = {}) {
  const folder = createTestFolder();
  const opened = join(folder, 'opened');
  for (const name of ['open', 'xdg-open'])
    writeFileSync(join(folder, name), `#!/bin/sh\nprintf %s "$1" > ${opened}\n`, { mode: 0o755 });

  const base = healthySnapshot();
  const web = { ...container('web', null), ports: [{ hostIp: '127.0.0.1', hostPort: 3210, port: 3000 }] };
  const services = { findHost: () => 'localhost', openLogFeed: async () => undefined } as unknown as ServiceReader;
  const view = viewOf({ ...base, containers: [...base.containers, web] });
  const screen = await openScreen({ view, services, env: { PATH: folder, DISPLAY: ':0', ...env } });
  screen.type(`/${service}\rO`);
  return { screen, readOpened: () => (existsSync(opened) ? readFileSync(opened, 'utf8') : null) };
}

test("O opens the service's port in the browser", async () => {
  const { readOpened } = await pressOn('web');
  await expect.poll(readOpened).toBe(url);
});

test.each([{ SSH_TTY: '/dev/pts/1' }, { PATH: '/nonexistent' }])('with %o, it copies the address', async (env) => {
  const { screen, readOpened } = await pressOn('web', env as unknown as Record<string, string>);
  await screen.until(/copied http/);
  expect(screen.raw()).toContain(Buffer.from(url).toString('base64'));
  expect(readOpened()).toBeNull();
});

test('a database is not opened', async () => {
  const { screen, readOpened } = await pressOn('redis1');
  await screen.until(/redis1 publishes no port/);
  expect(readOpened()).toBeNull();
});

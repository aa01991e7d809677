import { statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { createMuteStore } from '../../source/logs/mutes.ts';
import { createTestFolder } from '../helpers/temporary-folder.ts';

test('mutes last for their project, in a private file, and a damaged file mutes nothing', async () => {
  const env = { XDG_STATE_HOME: createTestFolder() };
  const open = (project: string) => createMuteStore(env, () => project);
  const mutes = [
    { name: 'req.url', value: '/health' },
    { name: null, value: 'tick 1' },
  ];
  const store = open('shop');
  await Promise.all([store.save([]), store.save(mutes)]);
  expect([open('shop').load(), open('blog').load()]).toEqual([mutes, null]);

  const path = join(env.XDG_STATE_HOME, 'paws-top/shop/log-mutes.json');
  expect(statSync(path).mode & 0o777).toBe(0o600);
  writeFileSync(path, '{"mutes":[7]}');
  expect(open('shop').load()).toBeNull();
});

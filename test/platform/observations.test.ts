import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { beforeEach, expect, test, vi } from 'vitest';
import { validate } from '../../source/base/validators.ts';
import { createObservationStore } from '../../source/platform/observations.ts';
import { stackStateDir } from '../../source/platform/state-dir.ts';

const store = createObservationStore<number>('counts', validate.number);
const web = { project: 'shop', name: 'web' };

beforeEach(() => {
  const folder = mkdtempSync(`${tmpdir()}/paws-observations-`);
  vi.stubEnv('XDG_STATE_HOME', folder);
  return () => {
    vi.unstubAllEnvs();
    rmSync(folder, { recursive: true });
  };
});

test.for([
  ['{"version":1,"value":7}', 7],
  ['{"version":2,"value":7}', null],
  ['{"version":1,"value":"7"}', null],
  ['{', null],
] as const)('the stored text %s is read as %s', ([text, expected]) => {
  const folder = `${stackStateDir(process.env, 'shop')}/counts`;
  mkdirSync(folder, { recursive: true });
  writeFileSync(`${folder}/web.json`, text);
  expect(store.read(web)).toBe(expected);
});

test('a state directory that cannot be written fails no command', async () => {
  vi.stubEnv('XDG_STATE_HOME', '/dev/null');
  await store.save(web, 7);
  expect(store.read(web)).toBeNull();
});

import { mkdirSync, writeFileSync } from 'node:fs';
import { dirname } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { identifyLibraries } from '../../source/rehearsal/libraries.ts';
import { createTestFolder } from '../helpers/temporary-folder.ts';

const requirements = 'Requires-Dist: SQLAlchemy>=1.4\nRequires-Dist: django; extra == "test"\n\nUnlike Django.';

test.each<[string, Record<string, string>, string[]]>([
  ['./shop web', { shop: `${'\0'.repeat(2 ** 20 - 5)}github.com/lib/pq.Open\0django` }, ['lib/pq']],
  ['make', { 'go.mod': 'require github.com/lib/pq v1.10.9' }, ['lib/pq']],
  ['make', { 'go.mod': 'require github.com/lib/pq v1.10.9 // indirect' }, []],
  ['ruby bin/rails server', { 'bin/rails': "require 'rails/commands'" }, ['Rails']],
  ['make', { Gemfile: 'gem "rails"' }, ['Rails']],
  [
    'env A=1 venv/bin/hub',
    {
      'venv/bin/hub': 'from hub.app import main',
      'venv/lib/python3.12/site-packages/hub-5.0.dist-info/METADATA': requirements,
    },
    ['SQLAlchemy'],
  ],
  [
    'node_modules/@a/shop/bin/shop',
    { 'node_modules/@a/shop/bin/shop': '', 'node_modules/@a/shop/package.json': '{"dependencies":{"pg-promise":"1"}}' },
    ['pg-promise'],
  ],
  ['node shop.js', { 'shop.js': "import knex from 'knex'", 'requirements.txt': 'django' }, ['Knex']],
  ['make', { 'requirements.txt': 'sqlalchemy\nasyncpg' }, []],
  ['./missing /dev/zero .', {}, []],
])('the libraries of %s (%#)', async (command, files, names) => {
  const previous = process.cwd();
  const folder = createTestFolder();
  process.chdir(folder);
  onTestFinished(() => {
    process.chdir(previous);
  });
  for (const [path, text] of Object.entries(files)) {
    mkdirSync(dirname(path), { recursive: true });
    writeFileSync(path, text, { mode: 0o755 });
  }

  const found = await identifyLibraries({ system: 'postgres', clientNames: new Set() }, ['sh', '-c', command]);
  expect(found.map(({ name }) => name)).toEqual(names);
});

test("redis-py's fix is not given for Celery", async () => {
  const relay = { system: 'redis', clientNames: new Set(['redis-py']) };
  expect(await identifyLibraries(relay, ['./worker'])).toMatchObject([{ name: 'redis-py' }]);
  expect(await identifyLibraries(relay, ['./celery', 'worker'])).toEqual([]);
});

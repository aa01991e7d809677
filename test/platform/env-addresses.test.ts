import { randomUUID } from 'node:crypto';
import { expect, test } from 'vitest';
import { redirectWarnings } from '../../source/base/warnings.ts';
import { loadEnvFile } from '../../source/platform/static/env-addresses.ts';

const postgresUrl = { DATABASE_URL: 'postgres://db/shop' };
const redisUrl = { REDIS_URL: 'redis://cache' };
const postgresHost = { DB_HOST: 'db', DB_PORT: '5432' };
const redisHost = { REDIS_HOST: 'cache' };

test.each([
  [{ ...postgresUrl, ...redisHost }, ['REDIS_HOST']],
  [{ ...redisUrl, ...postgresHost }, ['DB_HOST']],
  [{ ...postgresUrl, ...postgresHost }, []],
  [{ ...redisUrl, PGHOST: 'db' }, []],
  [{ ...redisUrl, DB_HOST: 'db', DB_PORT: '3306' }, []],
  [{ ...postgresHost, ...redisHost }, []],
])('of the variables %j, a warning names %j as left out', async (variables, leftOut) => {
  // Each warning is given only once in a process, so each case has a file name of its own.
  const path = `${randomUUID()}.env`;
  const warnings: string[] = [];
  redirectWarnings((text) => warnings.push(text));
  await loadEnvFile(path, {}, variables);
  expect(warnings.filter((text) => text.startsWith(path))).toEqual(
    leftOut.map((name) => expect.stringContaining(name)),
  );
});

import { mkdtempSync, readdirSync, readFileSync, rmSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { parseEnv } from 'node:util';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { ensureSecrets, removeSecrets, secretsFilePath } from '../../../source/platform/compose/secrets.ts';
import type { ContainerDetails } from '../../../source/platform/container.ts';
import { writePrivateFile } from '../../../source/platform/state-dir.ts';
import { parseComposeFile } from '../../helpers/compose-file.ts';
import { containerWith } from '../containers.ts';
import { passwordsWithSpecialCharacters } from '../special-passwords.ts';

const file = parseComposeFile(
  `
services:
  db: { environment: { SUPERUSER: '\${PAWS_DB_PASSWORD:?up}', PLAIN: x } }
  cache: { environment: ['AUTH=\${PAWS_CACHE_PASSWORD:?up}'] }
`,
  {},
);
if (file === null) throw new Error('the test’s compose file is invalid');
const both = ['PAWS_CACHE_PASSWORD', 'PAWS_DB_PASSWORD'];

let home: string;
beforeEach(() => {
  home = mkdtempSync(join(tmpdir(), 'paws-top-secrets-'));
});
afterEach(() => rmSync(home, { recursive: true }));

const env = () => ({ XDG_STATE_HOME: home });
const path = () => secretsFilePath(env(), 'paws');
const storedSecrets = () => parseEnv(readFileSync(path(), 'utf8'));

const localEngine = { address: 'unix:///run/docker.sock', local: true, machine: { name: 'desk' } };
const remoteEngine = { address: 'tcp://far:2375', local: false, machine: { name: 'far' } };

type Situation = { containers?: ContainerDetails[]; volumes?: string[]; given?: Record<string, string> };
function ensure({ containers = [], volumes = [], given = {} }: Situation = {}, engine = localEngine) {
  return ensureSecrets({
    file: file as NonNullable<typeof file>,
    project: 'paws',
    env: env(),
    platform: engine,
    userVariables: given,
    containers,
    volumes: async () => volumes,
  });
}
const db = (state: 'running' | 'exited', password: string) =>
  containerWith({ container: { service: 'db', project: 'paws', state }, env: { SUPERUSER: password } });
const cache = containerWith({ container: { service: 'cache', project: 'paws' }, env: { AUTH: 'cache-secret' } });

test('the first run generates random secrets that only their owner can read', async () => {
  expect(await ensure()).toBe('made');
  expect(Object.keys(storedSecrets()).sort()).toEqual(both);
  expect(storedSecrets().PAWS_DB_PASSWORD).toMatch(/^[0-9a-f]{32}$/);
  expect(storedSecrets().PAWS_DB_PASSWORD).not.toBe(storedSecrets().PAWS_CACHE_PASSWORD);
  expect(statSync(path()).mode & 0o777).toBe(0o600);
  expect(statSync(dirname(path())).mode & 0o777).toBe(0o700);
  expect(readdirSync(dirname(path()))).toEqual(['secrets.env']);
});

test('stored secrets are kept unchanged', async () => {
  await ensure();
  const before = storedSecrets();
  expect(await ensure({ volumes: ['paws_db'] })).toBe('kept');
  expect(storedSecrets()).toEqual(before);
});

test('a lost secrets file is recovered from the containers, preferring running ones', async () => {
  const containers = [db('exited', 'old'), db('running', 'new'), cache];
  expect(await ensure({ containers, volumes: ['paws_db'] })).toBe('recovered');
  expect(storedSecrets()).toEqual({ PAWS_DB_PASSWORD: 'new', PAWS_CACHE_PASSWORD: 'cache-secret' });
});

test('if the secrets are lost but volumes remain, it fails before writing anything', async () => {
  const lost = ensure({ containers: [cache], volumes: ['paws_db', 'a', 'b', 'c'] });
  await expect(lost).rejects.toMatchObject({
    code: 'precondition.lost-passwords',
    message: expect.stringMatching(/paws_db, a, b and 1 more.*restore the file/),
  });
  await expect(lost).rejects.not.toThrow('cache-secret');
  expect(() => storedSecrets()).toThrow('ENOENT');
});

test('a variable that a newer version requires is added to the stored secrets', async () => {
  await writePrivateFile(path(), 'PAWS_DB_PASSWORD=mine\n');
  expect(await ensure({ volumes: ['paws_db'] })).toBe('completed');
  expect(storedSecrets().PAWS_DB_PASSWORD).toBe('mine');
  expect(storedSecrets().PAWS_CACHE_PASSWORD).toMatch(/^[0-9a-f]{32}$/);
});

describe('a password that has another one as its default', () => {
  const text = `services: { db: { environment: { SUPERUSER: '\${PAWS_NEW_PASSWORD:-\${PAWS_DB_PASSWORD:?up}}' } } }`;
  const ensureNew = (userVariables = {}) =>
    ensureSecrets({
      file: parseComposeFile(text, {}) as NonNullable<typeof file>,
      project: 'paws',
      env: env(),
      platform: localEngine,
      userVariables,
      containers: [],
      volumes: async () => ['paws_db'],
    });

  test('is generated for a file that lacks it', async () => {
    await writePrivateFile(path(), 'PAWS_DB_PASSWORD=mine\n');
    expect(await ensureNew()).toBe('completed');
    expect(storedSecrets()).toEqual({ PAWS_DB_PASSWORD: 'mine', PAWS_NEW_PASSWORD: expect.stringMatching(/^\w{32}$/) });
  });

  test('is not lost, and needs no file, if the user sets the other one', async () => {
    expect(await ensureNew({ PAWS_DB_PASSWORD: 'theirs' })).toBe('kept');
    expect(() => storedSecrets()).toThrow('ENOENT');
  });
});

test('a secret set by the user is not generated', async () => {
  await ensure({ given: { PAWS_DB_PASSWORD: 'theirs' } });
  expect(Object.keys(storedSecrets())).toEqual(['PAWS_CACHE_PASSWORD']);
});

test('removing the secrets deletes the file and is idempotent', async () => {
  await ensure();
  await removeSecrets(env(), 'paws', localEngine);
  await removeSecrets(env(), 'paws', localEngine);
  expect(() => storedSecrets()).toThrow('ENOENT');
});

test.each([
  [[localEngine, remoteEngine], localEngine, remoteEngine],
  [[localEngine, remoteEngine], remoteEngine, localEngine],
  [[localEngine], remoteEngine, localEngine],
  [[remoteEngine], localEngine, remoteEngine],
])('secrets are kept until no engine has data created with them (%#)', async (users, first, last) => {
  for (const engine of users) await ensure({}, engine);
  const before = storedSecrets();
  await removeSecrets(env(), 'paws', first);
  expect(storedSecrets()).toEqual(before);
  await removeSecrets(env(), 'paws', last);
  expect(readdirSync(dirname(path()))).toEqual([]);
});

test.each(passwordsWithSpecialCharacters)('the password %j is read back unchanged', async (password) => {
  await ensure({ containers: [db('running', password), cache] });
  expect(storedSecrets().PAWS_DB_PASSWORD).toBe(password);
});

test.each(["it's $5", 'ends with \\'])(
  'the password %j is rejected because it cannot be quoted in an env file',
  async (password) => {
    const refused = ensure({ containers: [db('running', password), cache] });
    await expect(refused).rejects.toMatchObject({ code: 'precondition.unquotable-password' });
    await expect(refused).rejects.not.toThrow(password);
  },
);

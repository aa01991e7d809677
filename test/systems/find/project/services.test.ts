import { expect, test } from 'vitest';
import { toComposeFilePaths } from '../../../../source/platform/compose/compose-files.ts';
import { describeServices } from '../../../../source/systems/find/project/describe.ts';
import { parseComposeFile } from '../../../helpers/compose-file.ts';
import { details } from '../../../helpers/fake-engine.ts';

type Situation = { services: object; running: string; configured?: string; profilesOff?: string[]; seen?: string[] };

function classify({ services, running, configured, profilesOff = [], seen = [] }: Situation) {
  const file = parseComposeFile(JSON.stringify({ services }), {});
  if (file === null) throw new Error('the services are invalid');

  const files = { ...toComposeFilePaths('/shop/compose.yaml'), envFiles: [] };
  const project = { ...files, name: 'shop', isShipped: false, file, variables: { COMPOSE_PROFILES: configured } };
  const containers = file.services
    .filter(({ name }) => running.split(' ').includes(name))
    .map(({ name, image, environment: env, argv }) => {
      const base = details(name);
      return { ...base, createdAt: 1, env, argv, container: { ...base.container, image: image ?? name } };
    });
  const remembered = { scale: 1, declaredScale: 1, createdAt: 1, shellVariables: [], volumes: [], exit: null };
  const lastStart = { files, profiles: [], profilesOff, services: seen.map((name) => ({ ...remembered, name })) };
  const { expected, facts } = describeServices({ project, containers, lastStart, projectFile: null });
  const rows = expected.map(({ service, isNotStarted }) => `${service} ${isNotStarted ? 'not started' : 'missing'}`);
  return { rows, profiles: facts.profiles };
}

const db = { image: 'postgres', environment: { POSTGRES_USER: 'postgres', POSTGRES_PASSWORD: 'x' } };
const redis = { image: 'redis' };
const etcd = { image: 'etcd', command: 'etcd' };
const app = { image: 'app' };
const web = { ...app, environment: { DATABASE_URL: 'postgres://db/x', TEST_DATABASE_URL: 'postgres://testdb/x' } };
const afterJob = { ...app, depends_on: { job: { condition: 'service_completed_successfully' } } };
const optional = { services: { web, db: { ...db, profiles: ['sql'] } }, running: 'web', configured: 'sql' };

test.each<[string, Situation, string[]]>([
  ['an application that runs on the host', { services: { db, web }, running: 'db' }, ['web not started']],
  ['a project that is down', { services: { db, web }, running: '' }, ['db not started', 'web not started']],
  ['a database in a variable', { services: { db, web }, running: 'web' }, ['db missing']],
  ['a database for tests', { services: { db, testdb: db, web }, running: 'db web' }, ['testdb not started']],
  ['a database named like its user', { services: { postgres: db, db }, running: 'db' }, ['postgres not started']],
  ['a dependency', { services: { app, api: { ...app, depends_on: ['app'] } }, running: 'api' }, ['app missing']],
  ['a removed job', { services: { job: app, afterJob }, running: 'afterJob' }, ['job not started']],
  ['a service scaled to zero', { services: { db, app: { ...app, scale: 0 } }, running: 'db' }, []],
  ['a voter', { services: { a: etcd, b: etcd }, running: 'a' }, ['b missing']],
  [
    'a numbered server',
    { services: { redis1: redis, redis2: redis }, running: 'redis1', seen: ['redis2'] },
    ['redis2 missing'],
  ],
  [
    'a removed standby',
    { services: { db, 'db-replica': db }, running: 'db', seen: ['db-replica'] },
    ['db-replica missing'],
  ],
  [
    'a standby that was never started',
    { services: { db, 'db-replica': db }, running: 'db' },
    ['db-replica not started'],
  ],
  [
    'the primary of a replica',
    { services: { one: redis, two: { ...redis, command: '--replicaof one 6379' } }, running: 'two' },
    ['one missing'],
  ],
  ['a second Redis', { services: { cache: redis, queue: redis }, running: 'cache' }, ['queue not started']],
  ['the database of a configured profile', optional, ['db missing']],
  ['the same after the profile was switched off', { ...optional, profilesOff: ['sql'] }, []],
])('%s', (_, situation, rows) => {
  expect(classify(situation).rows).toEqual(rows);
});

test('several profiles are active at once', () => {
  const inProfile = (name: string) => ({ ...app, profiles: [name] });
  const services = { db, web, a: inProfile('tools'), b: inProfile('debug'), c: inProfile('docs') };
  expect(classify({ services, running: 'db a b' })).toEqual({
    rows: ['web not started'],
    profiles: ['tools', 'debug'],
  });
});

import { expect, test } from 'vitest';
import type { Labels, PodContainer } from '../../../source/platform/kubernetes/objects.ts';
import { createSettingsReader } from '../../../source/platform/kubernetes/settings.ts';
import { container, fakeApi, instanceOf, type PodOptions, pod } from './objects.ts';

const secret = (data: Labels) => ({
  data: Object.fromEntries(Object.entries(data).map(([key, value]) => [key, Buffer.from(value).toString('base64')])),
});
const instance = (spec: Partial<PodContainer>, options: PodOptions = {}) =>
  instanceOf(pod('db-0', { containers: [container('redis', 'redis', spec)], ...options }));
const password = { name: 'PASSWORD', valueFrom: { secretKeyRef: { name: 'auth', key: 'password' } } };
const field = (name: string, fieldPath: string) => ({ name, valueFrom: { fieldRef: { fieldPath } } });

test('variables are resolved in order, and env overrides envFrom', async () => {
  const api = fakeApi({
    'secrets/auth': secret({ password: 'pä$$' }),
    'configmaps/base': { data: { A: '1', B: '2' } },
  });
  const spec = {
    envFrom: [{ configMapRef: { name: 'base' } }, { prefix: 'X_', secretRef: { name: 'auth' } }],
    env: [
      { name: 'B', value: '$(A) $$(A) $(IP)' },
      field('IP', 'status.podIP'),
      field('APP', "metadata.labels['app']"),
      password,
    ],
    command: ['redis-server'],
    args: ['$(PASSWORD)', '$(IP):6379', '$(hostname)'],
  };
  expect(await createSettingsReader(api).readLaunch(instance(spec, { labels: { app: 'cache' } }))).toEqual({
    env: { A: '1', B: '1 $(A) $(IP)', X_password: 'pä$$', IP: '10.0.0.1', APP: 'cache', PASSWORD: 'pä$$' },
    argv: ['redis-server', 'pä$$', '10.0.0.1:6379', '$(hostname)'],
    secretValues: ['pä$$', 'pä$$'],
  });
  expect(api.asked).toEqual(['configmaps/base', 'secrets/auth']);
});

test('a forbidden Secret leaves no reference that could be taken for a password', async () => {
  const env = [password, { name: 'REDISCLI_AUTH', value: '$(PASSWORD)' }, { name: 'PORT', value: '6379' }];
  const reader = createSettingsReader(fakeApi({ 'secrets/auth': 403 }));
  expect(await reader.readLaunch(instance({ env, args: ['--requirepass', '$(REDISCLI_AUTH)'] }))).toEqual({
    env: { PORT: '6379' },
    argv: ['--requirepass', ''],
    secretValues: [],
  });
});

test('a launch is kept until the container restarts, and a failure is not kept', async () => {
  const answers: Record<string, object | number> = { 'secrets/auth': 500 };
  const reader = createSettingsReader(fakeApi(answers));
  const read = (containerID: string) =>
    reader.readLaunch(instance({ env: [password] }, { container: { containerID } }));
  await expect(read('1')).rejects.toMatchObject({ statusCode: 500 });
  answers['secrets/auth'] = secret({ password: 'a' });
  const first = await read('1');
  expect(first.env).toEqual({ PASSWORD: 'a' });
  expect(await read('1')).toBe(first);
  expect(await read('2')).not.toBe(first);
});

const cnpg = { 'cnpg.io/cluster': 'c', 'cnpg.io/podRole': 'instance' };
const crunchy = { 'postgres-operator.crunchydata.com/cluster': 'c', 'postgres-operator.crunchydata.com/instance': 'a' };

test.each<[string, Labels, string, Labels]>([
  [
    'postgres.c.credentials.postgresql.acid.zalan.do',
    { application: 'spilo', 'cluster-name': 'c' },
    'postgres',
    { PGPASSWORD_SUPERUSER: 'p' },
  ],
  ['c-pguser-c', crunchy, 'database', { PATRONI_SUPERUSER_USERNAME: 'u', PATRONI_SUPERUSER_PASSWORD: 'p' }],
  ['c', { app: 'StackGresCluster', 'stackgres.io/cluster-name': 'c' }, 'patroni', { PATRONI_SUPERUSER_PASSWORD: 'p' }],
  ['c-superuser', cnpg, 'postgres', { POSTGRES_USER: 'u', POSTGRES_PASSWORD: 'p' }],
  ['c-app', cnpg, 'postgres', { POSTGRES_USER: 'u', POSTGRES_PASSWORD: 'p' }],
  ['c-app', cnpg, 'sidecar', {}],
])("the operator's Secret %s supplies the login (%#)", async (name, labels, containerName, env) => {
  const api = fakeApi({
    [`secrets/${name}`]: secret({ user: 'u', username: 'u', password: 'p', 'superuser-password': 'p' }),
  });
  expect((await createSettingsReader(api).readLaunch(instance({ name: containerName }, { labels }))).env).toEqual(env);
});

test('mounted files come from volumes, projections and subPaths', async () => {
  const api = fakeApi({
    'configmaps/conf': { data: { 'master.conf': 'master', 'redis.conf': 'common' } },
    'secrets/auth': secret({ password: 'p', unlisted: 'x' }),
    'secrets/closed': 403,
  });
  const sources = [
    { secret: { name: 'auth', items: [{ key: 'password', path: 'keys/password' }] } },
    { secret: { name: 'closed' } },
    { configMap: { name: 'conf' } },
  ];
  const volumes = [
    { name: 'conf', configMap: { name: 'conf' } },
    { name: 'all', projected: { sources } },
    { name: 'empty' },
  ];
  const volumeMounts = [
    { name: 'conf', mountPath: '/etc/redis/redis.conf', subPath: 'master.conf' },
    { name: 'all', mountPath: '/all/' },
    { name: 'all', mountPath: '/keys', subPath: 'keys' },
    { name: 'all', mountPath: '/own', subPathExpr: '$(POD)' },
    { name: 'empty', mountPath: '/all/master.conf' },
  ];
  const reader = createSettingsReader(api);
  const read = async (path: string) =>
    Object.fromEntries(await reader.readMountedFiles(instance({ volumeMounts }, { volumes }), path));
  expect(await read('/etc/redis/redis.conf')).toEqual({ '/etc/redis/redis.conf': 'master' });
  expect(await read('/etc/redis')).toEqual({ '/etc/redis/redis.conf': 'master' });
  expect(await read('/all')).toEqual({ '/all/keys/password': 'p', '/all/redis.conf': 'common' });
  expect(await read('/keys')).toEqual({ '/keys/password': 'p' });
  expect([await read('/own'), await read('/allowed')]).toEqual([{}, {}]);
});

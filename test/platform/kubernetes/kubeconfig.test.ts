import { writeFileSync } from 'node:fs';
import { join, relative } from 'node:path';
import { expect, test } from 'vitest';
import { addressOf, selectTarget, targetAt } from '../../../source/platform/kubernetes/client/kubeconfig.ts';
import { folderWith, kubeconfigOf } from './mock-server.ts';

const server = 'https://127.0.0.1:1';
const dev = kubeconfigOf('dev', { server }, { token: 'first' }, { namespace: 'shop' });
const select = (content: string | object, selection = {}) =>
  selectTarget({ kubeconfig: join(folderWith({ config: content }), 'config'), ...selection }, {});

test('merges KUBECONFIG: the first definition wins whole, and missing or empty files are skipped', async () => {
  const second = kubeconfigOf('dev', { server: 'https://127.0.0.1:2' }, { token: 'second', as: 'admin' });
  const third = { ...kubeconfigOf('prod', { server }, {}, { user: 'dev' }) };
  const folder = folderWith({ empty: '', comment: '# none\n', marker: '---\n', 'a/config': dev, second, third });
  const names = ['missing', 'empty', 'comment', 'marker', 'a/config', 'second', 'third'];
  const env = { KUBECONFIG: `:${names.map((name) => relative('.', join(folder, name))).join(':')}:` };
  const target = await selectTarget({}, env);
  expect([target.context, target.server.origin, target.user.values]).toEqual(['dev', server, { token: 'first' }]);
  const { user, cluster } = await selectTarget({ context: 'prod' }, env);
  expect([user.folder, cluster.folder]).toEqual([join(folder, 'a'), folder]);
});

test('prefers --kubeconfig to KUBECONFIG, and that to ~/.kube/config', async () => {
  const named = (name: string) => kubeconfigOf(name, { server });
  const HOME = folderWith({ '.kube/config': named('home'), env: named('env'), flag: named('flag') });
  const env = { HOME, KUBECONFIG: join(HOME, 'env') };
  expect((await selectTarget({ kubeconfig: join(HOME, 'flag') }, env)).context).toBe('flag');
  expect((await selectTarget({}, env)).context).toBe('env');
  expect((await selectTarget({}, { HOME, KUBECONFIG: '' })).context).toBe('home');
  const missing = join(HOME, 'missing');
  await expect(selectTarget({}, { HOME, KUBECONFIG: missing })).rejects.toMatchObject({ code: 'usage.no-kubeconfig' });
  await expect(selectTarget({ kubeconfig: missing }, env)).rejects.toMatchObject({ code: 'usage.unreadable-file' });
});

test("prefers --namespace to the context's, and that to default", async () => {
  expect((await select(dev, { namespace: 'other' })).namespace).toBe('other');
  expect((await select(dev)).namespace).toBe('shop');
  expect((await select(kubeconfigOf('dev', { server }))).namespace).toBe('default');
});

test.each([
  ['usage.unknown-context', dev, { context: 'prod' }],
  ['usage.unknown-context', '', {}],
  ['usage.unknown-context', 'clusters: null\ncontexts: null\ncurrent-context: ""\n', {}],
  ['usage.invalid-value', dev, { namespace: '../secrets' }],
  ['usage.invalid-kubeconfig', 'users: [token: hunter2', {}],
  ['usage.invalid-kubeconfig', 'hunter2', {}],
  ['usage.invalid-kubeconfig', { ...dev, users: { token: 'hunter2' } }, {}],
  ['usage.invalid-kubeconfig', { ...dev, clusters: [] }, {}],
  ['usage.invalid-kubeconfig', kubeconfigOf('dev', {}), {}],
  ['usage.invalid-kubeconfig', kubeconfigOf('dev', { server: 'https://:hunter2@127.0.0.1' }), {}],
])('reports %s without a secret (%#)', async (code, content, selection) => {
  const error = { code, message: expect.not.stringContaining('hunter2') };
  await expect(select(content, selection)).rejects.toMatchObject(error);
});

test('an address keeps its context after use-context, and refuses another server', async () => {
  const name = 'arn:aws:eks:eu-west-1:1:cluster/100%';
  const config = kubeconfigOf(name, { server: `${server}/k8s/` });
  const kubeconfig = join(folderWith({ [name]: config }), name);
  const target = await selectTarget({ kubeconfig }, {});
  writeFileSync(kubeconfig, JSON.stringify({ ...config, 'current-context': 'prod' }));
  expect(await targetAt(addressOf(target), {})).toEqual(target);
  writeFileSync(kubeconfig, JSON.stringify(kubeconfigOf(name, { server })));
  await expect(targetAt(addressOf(target), {})).rejects.toMatchObject({ code: 'usage.invalid-kubeconfig' });
});

import { execa } from 'execa';
import { beforeAll, expect, test } from 'vitest';
import { withActions } from '../../../helpers/action-driver.ts';
import { etcdCluster } from '../../../helpers/etcd-services.ts';
import { foreignStackForFile } from '../../../helpers/foreign-stack.ts';

const project = 'distroless-etcd';
const image = 'paws-top-test/distroless-etcd';

// Like the official image since 3.5.7, it has no shell and no other program (etcd, CHANGELOG-3.5.md).
const dockerfile = `FROM paws-top/etcd
USER root
RUN mkdir /etcd && cp /usr/bin/etcd* /etcd && rm -r /usr/bin /usr/sbin /usr/local/bin
ENV PATH=/etcd
USER etcd
CMD ["etcd"]`;
beforeAll(async () => void (await execa('docker', ['build', '--tag', image, '-'], { input: dockerfile })));

const services = etcdCluster((name) => ({ image, volumes: [`${name}:/var/lib/etcd`] }));
const volumes = { e1: {}, e2: {}, e3: {} };
const stack = foreignStackForFile(project, { 'compose.yaml': JSON.stringify({ services, volumes }) });

test('a member that has data rejoins on an image without a shell', async () => {
  const { etcd } = await stack.waitForReport(
    ({ verdict, etcd }) => verdict.level === 'ok' && etcd?.quorum.healthy === 3,
  );
  const name = etcd?.leader === 'e1' ? 'e2' : 'e1';
  const etcdctl = async (...args: string[]) => (await stack.compose('exec', '-T', name, 'etcdctl', ...args)).trim();
  const readMemberId = async () => (await etcdctl('endpoint', 'status')).split(', ')[1];
  await etcdctl('put', 'order', '42');
  const oldId = await readMemberId();
  await stack.compose('stop', name);

  await withActions(async ({ act }) => {
    const { progress } = await act('etcd.rejoin', { on: name });
    expect(progress.stage, progress.result ?? '').toBe('done');
  }, project);

  expect(await readMemberId()).not.toBe(oldId);
  await expect.poll(() => etcdctl('get', 'order', '--consistency', 's', '--print-value-only')).toBe('42');
  const after = await stack.waitForReport(({ verdict }) => verdict.level === 'ok');
  expect(after.etcd).toMatchObject({ quorum: { healthy: 3 }, members: [{}, {}, {}] });
});

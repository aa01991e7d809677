import { describe, expect, test } from 'vitest';
import { StackError } from '../../../source/base/errors.ts';
import { describeContainer } from '../../../source/evidence/services/description.ts';
import type { ContainerDetails } from '../../../source/platform/container.ts';
import { describePodConfiguration } from '../../../source/platform/kubernetes/configuration.ts';
import type { Pod } from '../../../source/platform/kubernetes/objects.ts';
import { viewOf } from '../../ui/screens/screen.ts';
import { openFakeFeed, toDetails } from './fake-feed.ts';

const view = viewOf();

describe("an application's errors", () => {
  const pino = { level: 50, msg: 'request failed', err: { message: 'no order ID', stack: 'Error\n    at frame' } };
  test.each([
    ['TypeError: no order 2', ['TypeError: no order ID', '    at frame (/app/a.js:1:2)']],
    ['KeyError: 2', ['Traceback (most recent call last):', '  File "a.py", line 1, in frame', 'KeyError: ID']],
    [
      'failed: java.io.IOException: order 2',
      ['12:00:0ID ERROR failed', 'java.io.IOException: order ID', '\tat frame(A.java:1)'],
    ],
    ['panic: order 2', ['panic: order ID', '', 'goroutine 1 [running]:', 'main.frame()', 'exit status 2']],
    ['request failed: no order 2', [JSON.stringify(pino)]],
  ])('%s is listed once, with its count and its stack', (text, entry) => {
    const { feed, write } = openFakeFeed(view);
    for (const id of ['1', '2']) for (const line of entry) write('backend', line.replace('ID', id));
    write('backend', 'GET / 500');
    expect(feed.listErrors()).toMatchObject([{ service: 'backend', text, count: 2, isFromDatabase: false }]);
    expect(feed.listErrors()[0]?.listStack().join()).toContain('frame');
  });

  test("warnings, prose and a member's errors are not listed, and the last line of a log is", async () => {
    const { feed, write } = openFakeFeed(view);
    feed.show(null);
    write('patroni1', 'ERROR: no leader', 'next');
    write('backend', 'WARN slow', 'the job ended without ERROR', 'FATAL out of stock');
    await expect.poll(() => feed.listErrors()).toMatchObject([{ text: 'FATAL out of stock' }]);
  });

  test('their number is bounded', () => {
    const { feed, write } = openFakeFeed(view);
    for (let length = 1; length < 100; length += 1) write('backend', `Error: ${'x'.repeat(length)}`);
    expect(feed.listErrors()).toHaveLength(20);
  });
});

test("lines are merged by time, without escape sequences or any service's secrets", () => {
  const { feed, write } = openFakeFeed(view, {
    redis1: { argv: ['redis-server', '--requirepass', 'hunter-one'] },
    backend: { env: { API_KEY: 'hunter-two', PLAIN: 'hunter-three' }, secretValues: ['hunter-three'] },
  });
  feed.show(null);
  write('backend', 'dropped', 'Error: hunter-one', '  at hunter-two (a.js:1:2)', 'hunter\x1b[1m-two');
  write('redis1', '\x1b]0;title\x07ready');
  write('backend', '{"msg":"hunter-three"}');
  expect(feed.read(null, 4, Infinity).lines.map(({ text }) => text)).toEqual(['Error: ***', '***', 'ready', '***']);
  expect(feed.listErrors()[0]?.listStack()).toEqual(['Error: ***', '  at *** (a.js:1:2)']);
  expect(feed.read(null, 4, view.snapshot.at - 5_000).lines).toMatchObject([{ text: 'dropped' }]);
});

describe("a container's description", () => {
  async function read(fields: Partial<ContainerDetails>, platform: Parameters<typeof describeContainer>[0] = {}) {
    const all = view.snapshot.containers.slice(0, 1).map((container) => toDetails(container, fields));
    const blocks = await describeContainer(platform, all, all[0]?.container.name ?? '');
    return Object.fromEntries(blocks.map(({ title, entries }) => [title, Object.fromEntries(entries)]));
  }

  test.each([
    ['POSTGRES_PASSWORD', 'hunter'],
    ['DATABASE_URL', 'postgres://hunt:hunter two@db/shop'],
    ['DSN', 'host=db password=hunter'],
    ['MYSQL', 'shop:hunter@tcp(db:3306)/shop'],
    ['SENTRY_DSN', 'https://hunter@sentry.invalid/1'],
    ['SLACK_WEBHOOK_URL', 'https://hooks.invalid/hunter'],
    ['STRIPE', 'sk_live_4eC39HqLyjWDarjtT1hunter'],
    ['JAVA_OPTS', '-Xmx1g -Ddb.password=hunter'],
    ['SETTINGS', '{"db":{"password":"hunter"}}'],
    ['TLS', '-----BEGIN PRIVATE KEY-----\nhunter'],
  ])('masks %s', async (name, value) => {
    const { Variables } = await read({ env: { [name]: value, MODE: 'dev' } });
    expect(Variables).toEqual({ [name]: expect.not.stringContaining('hunter'), MODE: 'dev' });
  });

  test('masks commands, processes and the output of the health check', async () => {
    const healthCheck = { argv: ['sh', '-c', 'redis-cli -a hunter3 ping'], result: '', output: 'rejected hunter3' };
    const argv = ['serve', '--password', "hunter1 it's hunter4"];
    const processes = [argv.join(' '), 'mysql -phunter2', 'curl -u me:hunter5 localhost'];
    const description = await read(
      { argv },
      {
        configuration: async () => ({ mounts: [], dependencies: [], healthCheck }),
        processes: async () => processes.map((line, index) => ({ owner: String(index), argv: line.split(' ') })),
      },
    );
    expect(JSON.stringify(description)).toMatch(/serve.*redis-cli.*rejected.*mysql/);
    expect(JSON.stringify(description)).not.toContain('hunter');
  });

  test("shows a pod's Secret by its name, and says what it may not read", async () => {
    const spec = {
      name: 'web',
      image: 'web',
      env: [{ name: 'PLAIN', valueFrom: { secretKeyRef: { name: 'shop', key: 'a' } } }],
      volumeMounts: [{ name: 'scratch', mountPath: '/tmp' }],
      readinessProbe: { httpGet: { port: 80, path: '/ready' } },
    };
    const pod: Pod = {
      metadata: { name: 'web', uid: '1' },
      spec: { containers: [spec], initContainers: [{ name: 'migrate', image: 'web' }] },
    };
    const platform = {
      configuration: async () => describePodConfiguration(pod, spec),
      processes: () => Promise.reject(new StackError('rejected', 'forbidden')),
    };
    expect(await read({ env: { PLAIN: 'hunter' } }, platform)).toMatchObject({
      Variables: { PLAIN: 'from Secret shop' },
      Mounts: { '/tmp': 'emptyDir scratch' },
      'Depends on': { migrate: 'init container' },
      'Health check': { test: 'GET :80/ready' },
      'Could not be read': { processes: 'forbidden' },
    });
  });
});

test('an entry takes one row, and a secret stays masked when its field is flattened or has several lines', () => {
  const { feed, write } = openFakeFeed(view);
  const err = { message: 'no order', stack: 'Error: no order\n    at total (/app/a.js:1:2)' };
  const secrets = { credentials: { value: 'hunter-one' }, privateKey: 'hunter-two\nhunter-three' };
  write('backend', JSON.stringify({ level: 50, msg: 'failed', err, ...secrets }), 'next');
  const [row] = feed.read(null, 2, Infinity).lines;
  expect(row).toMatchObject({ text: expect.stringMatching(/^failed: no order/), more: '+2 lines' });
  expect(JSON.stringify([row, feed.listErrors()[0]?.listStack()])).not.toContain('hunter');
});

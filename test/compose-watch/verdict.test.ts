import { expect, test } from 'vitest';
import type { Container } from '../../source/base/topology.ts';
import type { ServiceWatch, WatchActivity } from '../../source/model/compose-watch.ts';
import { assessSnapshot } from '../../source/stack/assess.ts';
import { parseComposeFile } from '../helpers/compose-file.ts';
import { container, healthySnapshot } from '../helpers/snapshots.ts';

function judge(activity: WatchActivity, change: Partial<Container>, more: Partial<ServiceWatch> = {}): string {
  const healthy = healthySnapshot();
  const containers = [...healthy.containers, { ...container('api', null), ...change }];
  const watch = { services: [{ service: 'api', activity, since: healthy.at, ...more }], reasons: [] };
  return assessSnapshot({ ...healthy, containers, watch }).verdict.level;
}

const killed = { state: 'exited', exitCode: 137, startedAt: null } as const;

test.each<Partial<Container>>([killed, { state: 'created' }, { state: 'removing' }, { health: 'starting' }])(
  'a container that is %o lowers the verdict, except while the watch replaces it',
  (change) => {
    expect(judge('replacing', change)).toBe('ok');
    expect(judge('building', change)).toBe('degraded');
    expect(judge('rebuilt', change)).toBe('degraded');
  },
);

test('a replacement excuses neither another service nor a failing health check', () => {
  expect(judge('replacing', killed, { service: 'web' })).toBe('degraded');
  expect(judge('replacing', { health: 'unhealthy' })).toBe('degraded');
});

test('a replacement that never ends is not excused for ever', () => {
  expect(judge('replacing', killed, { since: healthySnapshot().at - 600_000 })).toBe('degraded');
});

test('a restart after a sync is excused, but an exit after it is not', () => {
  const restart = { endedAt: healthySnapshot().at - 10_000 };
  expect(judge('synced', killed, { restart: { endedAt: null } })).toBe('ok');
  expect(judge('synced', { health: 'starting' }, { restart })).toBe('ok');
  expect(judge('synced', killed, { restart })).toBe('degraded');
  expect(judge('synced', killed)).toBe('degraded');
});

test('only a service with a rule in develop.watch can be watched', () => {
  const api = '{ develop: { watch: [{ action: rebuild, path: . }] } }';
  const text = `services: { api: ${api}, empty: { develop: { watch: [] } }, db: { image: b } }`;
  const services = parseComposeFile(text, {})?.services ?? [];
  expect(services.filter(({ isWatchable }) => isWatchable).map(({ name }) => name)).toEqual(['api']);
});

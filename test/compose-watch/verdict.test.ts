import { expect, test } from 'vitest';
import type { Container } from '../../source/base/topology.ts';
import type { WatchActivity } from '../../source/model/compose-watch.ts';
import { parseComposeFile } from '../../source/platform/compose/parse-compose-file.ts';
import { assessSnapshot } from '../../source/stack/assess.ts';
import { container, healthySnapshot } from '../helpers/snapshots.ts';

function judge(activity: WatchActivity, change: Partial<Container>, watched = 'api'): string {
  const healthy = healthySnapshot();
  const containers = [...healthy.containers, { ...container('api', null), ...change }];
  const watch = { services: [{ service: watched, activity, since: healthy.at }], reasons: [] };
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
  expect(judge('replacing', killed, 'web')).toBe('degraded');
  expect(judge('replacing', { health: 'unhealthy' })).toBe('degraded');
});

test('only a service with a rule in develop.watch can be watched, also through an override', () => {
  const base = 'services: { api: { image: a }, empty: { develop: { watch: [] } }, db: { image: b } }';
  const override = 'services: { api: { develop: { watch: [{ action: rebuild, path: . }] } } }';
  const services = parseComposeFile(base, {}, [override])?.services ?? [];
  expect(services.filter(({ isWatchable }) => isWatchable).map(({ name }) => name)).toEqual(['api']);
});

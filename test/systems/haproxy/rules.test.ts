import { expect, test } from 'vitest';
import { report } from '../../../source/stack/assess.ts';
import { haproxyMember } from '../../helpers/proxies.ts';
import { container, having, healthySnapshot, silent } from '../../helpers/snapshots.ts';

/** Adds HAProxy to the healthy stack, in which patroni2 is the leader. */
const withHaproxy = (...args: Parameters<typeof haproxyMember>) => {
  const healthy = healthySnapshot();
  return {
    ...healthy,
    containers: [...healthy.containers, container('haproxy', 'haproxy')],
    haproxy: [haproxyMember(...args)],
  };
};
const reasonsOf = (snapshot: Parameters<typeof report>[0]) =>
  report(snapshot).verdict.reasons.map(({ level, text }) => `${level}: ${text}`);

test('reports no problem when writes go only to the leader', () => {
  expect(reasonsOf(withHaproxy('patroni2'))).toEqual([]);
  expect(report(withHaproxy('patroni2')).haproxy?.members[0]?.routes).toEqual([
    { name: 'primary', wants: 'writes', to: ['patroni2'], sessions: 3, queued: 0 },
  ]);
  expect(report(healthySnapshot())).not.toHaveProperty('haproxy');
});

test('is degraded when writes go to a member that is not the leader', () => {
  expect(reasonsOf(withHaproxy('patroni3'))).toEqual([
    'degraded: haproxy sends writes (primary) to patroni3, but patroni2 leads',
  ]);
  expect(reasonsOf(withHaproxy('patroni3', { wants: 'reads' }))).toEqual([]);
  expect(reasonsOf(withHaproxy('patroni2', {}, { status: 'UP' }))).toEqual([
    'degraded: haproxy sends writes (primary) to patroni1 and patroni3, too, but only patroni2 leads',
  ]);
});

test('a route without servers is down for writes and degraded for reads', () => {
  expect(reasonsOf(withHaproxy(null))).toEqual([
    'down: haproxy has nobody for writes behind primary: no server passes its check',
  ]);
  expect(reasonsOf(withHaproxy(null, { wants: 'reads' }, { status: 'MAINT' }))).toEqual([
    'degraded: haproxy has nobody for reads behind primary: all are in maintenance',
  ]);
});

test('reports sessions that are still open on a former leader', () => {
  expect(reasonsOf(withHaproxy('patroni2', {}, { sessions: 1 }))).toEqual([
    'degraded: 1 session of primary is still open at patroni1, but patroni2 leads',
    'degraded: 1 session of primary is still open at patroni3, but patroni2 leads',
  ]);
});

test('does not judge the routing of writes while Patroni is unresponsive', () => {
  const quiet = having(
    withHaproxy('patroni3'),
    silent('patroni1', 9_000),
    silent('patroni2', 9_000),
    silent('patroni3', 9_000),
  );
  expect(reasonsOf(quiet).filter((text) => text.includes('haproxy'))).toEqual([]);
});

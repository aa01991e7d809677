import { expect, test } from 'vitest';
import { report } from '../../../source/stack/assess.ts';
import { pgbouncerMember } from '../../helpers/proxies.ts';
import { container, healthySnapshot } from '../../helpers/snapshots.ts';

/** Adds PgBouncer to the healthy stack, in which patroni2 is the leader. */
const withPgbouncer = (...args: Parameters<typeof pgbouncerMember>) => {
  const healthy = healthySnapshot();
  return {
    ...healthy,
    containers: [...healthy.containers, container('pgbouncer', 'pgbouncer')],
    pgbouncer: [pgbouncerMember(...args)],
  };
};
const reasonsOf = (...args: Parameters<typeof pgbouncerMember>) =>
  report(withPgbouncer(...args)).verdict.reasons.map(({ level, text }) => `${level}: ${text}`);
const pool = { database: 'paws', user: 'app', clients: 9, waiting: 7, waitedMs: 4_000, servers: 2 };

test('reports no problem for a healthy pool or a short wait', () => {
  expect(reasonsOf()).toEqual([]);
  expect(reasonsOf({}, { pools: [{ ...pool, waitedMs: 300 }] })).toEqual([]);
  expect(report(healthySnapshot())).not.toHaveProperty('pgbouncer');
});

test('reports waiting clients, pauses and disabled databases', () => {
  expect(reasonsOf({}, { pools: [pool] })).toEqual([
    'degraded: pgbouncer has 7 clients waiting for a connection to paws as app, the first for 4 s',
  ]);
  expect(reasonsOf({}, { paused: true, pools: [pool] })).toEqual([
    'down: pgbouncer is paused: its clients wait until it is resumed',
  ]);
  expect(reasonsOf({ paused: true }, { pools: [pool] })).toEqual([
    'down: pgbouncer holds back the clients of paws, which is paused, until it is resumed',
  ]);
  expect(reasonsOf({ disabled: true })).toEqual(['degraded: pgbouncer takes no new clients for paws: disabled']);
});

test('reports connections to the old leader, unless some go to the new one', () => {
  expect(reasonsOf({}, { open: { '172.28.2.1:5432': 2 } })).toEqual([
    'degraded: pgbouncer has 2 connections to patroni1 and none to patroni2, which leads',
  ]);
  expect(reasonsOf({}, { open: { '172.28.2.1:5432': 2, '172.28.2.2:5432': 1 } })).toEqual([]);
});

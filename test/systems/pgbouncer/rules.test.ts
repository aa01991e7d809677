import { expect, test } from 'vitest';
import { assessSnapshot } from '../../../source/stack/assess.ts';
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
  assessSnapshot(withPgbouncer(...args)).verdict.reasons.map(({ code, level, member, text }) => [
    code,
    level,
    member,
    text,
  ]);
const reason = (code: string, level: string, values = /./) => [code, level, 'pgbouncer', expect.stringMatching(values)];
const pool = { database: 'paws', user: 'app', clients: 9, waiting: 7, waitedMs: 4_000, servers: 2 };

test('reports no problem for a healthy pool or a short wait', () => {
  expect(reasonsOf()).toEqual([]);
  expect(reasonsOf({}, { pools: [{ ...pool, waitedMs: 300 }] })).toEqual([]);
  expect(assessSnapshot(healthySnapshot())).not.toHaveProperty('pgbouncer');
});

test('reports waiting clients, pauses and disabled databases', () => {
  expect(reasonsOf({}, { pools: [pool] })).toEqual([
    reason('pgbouncer.clients-waiting', 'degraded', /7 clients .* paws .*app .* 4 s/),
  ]);
  expect(reasonsOf({}, { paused: true, pools: [pool] })).toEqual([reason('pgbouncer.paused', 'down')]);
  expect(reasonsOf({ paused: true }, { pools: [pool] })).toEqual([reason('pgbouncer.database-paused', 'down', /paws/)]);
  expect(reasonsOf({ disabled: true })).toEqual([reason('pgbouncer.database-disabled', 'degraded', /paws/)]);
});

test('reports connections to the old leader, unless some go to the new one', () => {
  expect(reasonsOf({}, { open: { '172.28.2.1:5432': 2 } })).toEqual([
    reason('pgbouncer.no-leader-connection', 'degraded', /2 connections .*patroni1\b.*patroni2/),
  ]);
  expect(reasonsOf({}, { open: { '172.28.2.1:5432': 2, '172.28.2.2:5432': 1 } })).toEqual([]);
});

import { haproxyMember, pgbouncerMember } from '../helpers/proxies.ts';
import { type DoctorCase, doctorCase } from './ailments.ts';

/** Doctor test cases for proxies, which the recorded stack does not include. */
export const proxyCases: readonly DoctorCase[] = [
  doctorCase(
    'haproxy.slow-check',
    'every ten seconds',
    ['warning', 'haproxy', /^primary takes 30 s to send writes to a new leader; Patroni elects one within 20 s$/],
    (facts) => {
      Object.assign(facts.seen?.snapshot ?? {}, { haproxy: [haproxyMember('patroni1', { inAfterMs: 30_000 })] });
    },
  ),
  doctorCase(
    'pgbouncer.pool-size',
    'a pool larger than the database',
    [
      'warning',
      'pgbouncer',
      /^its 1 pools may open 80 connections, and the database takes 50, 3 of them for superusers$/,
    ],
    (facts) => {
      Object.assign(facts.seen?.snapshot ?? {}, { pgbouncer: [pgbouncerMember({ poolSize: 80 })] });
    },
  ),
  doctorCase(
    'pgbouncer.slow-reconnect',
    'the default connect timeout',
    ['warning', 'pgbouncer', /^server_connect_timeout is 15 s: /],
    (facts) => {
      const reconnect = { connectTimeoutMs: 15_000, loginRetryMs: 1_000 };
      Object.assign(facts.seen?.snapshot ?? {}, { pgbouncer: [pgbouncerMember({}, { reconnect })] });
    },
  ),
];

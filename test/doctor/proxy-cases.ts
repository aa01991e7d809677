import { haproxyMember, pgbouncerMember } from '../helpers/proxies.ts';
import { type DoctorCase, doctorCase } from './stack-cases.ts';

/** Doctor test cases for proxies, which the recorded stack does not include. */
export const proxyCases: readonly DoctorCase[] = [
  doctorCase(
    'haproxy.slow-check',
    'health checks are slower than an election',
    ['warning', 'haproxy', /primary .* 30 s .* 20 s$/],
    (facts) => {
      Object.assign(facts.stackState?.snapshot ?? {}, { haproxy: [haproxyMember('patroni1', { inAfterMs: 30_000 })] });
    },
  ),
  doctorCase(
    'pgbouncer.pool-size',
    'a pool exceeds max_connections',
    ['warning', 'pgbouncer', /^1 pool .* 80 .* 50\b.* 3 /],
    (facts) => {
      Object.assign(facts.stackState?.snapshot ?? {}, { pgbouncer: [pgbouncerMember({ poolSize: 80 })] });
    },
  ),
  doctorCase(
    'pgbouncer.slow-reconnect',
    'server_connect_timeout has its default',
    ['warning', 'pgbouncer', /^server_connect_timeout is 15 s,/],
    (facts) => {
      const reconnect = { connectTimeoutMs: 15_000, loginRetryMs: 1_000 };
      Object.assign(facts.stackState?.snapshot ?? {}, { pgbouncer: [pgbouncerMember({}, { reconnect })] });
    },
  ),
];

import { expect, test } from 'vitest';
import { parsePgbouncerStatus } from '../../../source/systems/pgbouncer/parse-status.ts';

const console = { database: 'pgbouncer', user: 'pgbouncer', cl_active: 1 };

test('excludes the admin console from the databases, pools and connections', () => {
  const status = parsePgbouncerStatus({
    databases: [{ name: 'pgbouncer' }, { name: 'orders', host: '10.0.0.1', paused: 0, disabled: 0, pool_size: 20 }],
    pools: [
      console,
      {
        database: 'orders',
        user: 'app',
        cl_active: 3,
        cl_waiting: 2,
        maxwait: 4,
        maxwait_us: 500_000,
        sv_active: 1,
        sv_idle: 2,
      },
    ],
    servers: [
      { ...console, addr: '' },
      { database: 'orders', addr: '10.0.0.1', port: 5432 },
      { database: 'orders', addr: '10.0.0.1', port: 5432 },
    ],
    state: [
      { key: 'active', value: 'yes' },
      { key: 'paused', value: 'no' },
    ],
  });
  expect(status).toEqual({
    paused: false,
    databases: [{ name: 'orders', host: '10.0.0.1', paused: false, disabled: false, poolSize: 20 }],
    pools: [{ database: 'orders', user: 'app', clients: 5, waiting: 2, waitedMs: 4_500, servers: 3 }],
    open: { '10.0.0.1:5432': 2 },
  });
});

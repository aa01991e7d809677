import { expect, test } from 'vitest';
import { sendTestWrite } from '../../source/heartbeat/test-write.ts';
import type { MemberAccess } from '../../source/model/access.ts';
import { closedPort } from '../systems/fake-server.ts';

const accessWith = (system: string, endpoint: object | null): MemberAccess =>
  ({
    member: { system, name: 'one' },
    endpoint,
    postgres: system === 'patroni' ? { endpoint, credentials: {}, database: 'postgres' } : null,
    credentials: {},
    tls: false,
  }) as unknown as MemberAccess;

test.each(['patroni', 'redis', 'sentinel'])(
  '%s: the result is null if the test write cannot be sent',
  async (system) => {
    expect(await sendTestWrite(accessWith(system, null))).toBeNull();
    expect(
      await sendTestWrite(accessWith(system, { via: 'published', host: '127.0.0.1', port: await closedPort() })),
    ).toBeNull();
  },
);

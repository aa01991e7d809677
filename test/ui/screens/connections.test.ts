import { expect, test } from 'vitest';
import { StackError } from '../../../source/base/errors.ts';
import type {
  ConnectionString,
  ConnectionStringSource,
} from '../../../source/systems/contract/actions/console-types.ts';
import { openScreen } from './screen.ts';

const uri = (password: string) =>
  `postgresql://paws:${password}@127.0.0.1:5432,127.0.0.1:5433,127.0.0.1:5434/paws?target_session_attrs=read-write&connect_timeout=3`;
const spring = (password: string) =>
  [
    'spring.data.redis.sentinel.master=paws',
    'spring.data.redis.sentinel.nodes=127.0.0.1:26379,127.0.0.1:26380,127.0.0.1:26381',
    `spring.data.redis.password=${password}`,
  ].join('\n');

const known: readonly ConnectionString[] = [
  {
    title: 'psql, libpq: writes',
    clients: ['psql', 'psycopg', 'pgx'],
    redacted: uri('…'),
    withPassword: uri('s3cret'),
    note: 'New connections go to the current leader; existing connections break on a failover.',
  },
  {
    title: 'Spring with Sentinel',
    clients: ['Spring Boot 3'],
    redacted: spring('…'),
    withPassword: spring('s3cret'),
    note: 'The Sentinels report the master’s address on the internal network.',
  },
  {
    title: 'etcd',
    clients: ['etcdctl'],
    redacted: 'ETCDCTL_ENDPOINTS=http://127.0.0.1:2379',
    withPassword: 'ETCDCTL_ENDPOINTS=http://127.0.0.1:2379',
    note: null,
  },
];

/** A fake whose connection strings become available after `refresh`. */
function fake(fails = false): ConnectionStringSource {
  let list: readonly ConnectionString[] = [];
  return {
    list: () => list,
    async refresh() {
      if (fails) throw new StackError('no-engine', 'no container engine answers');
      list = known;
    },
  };
}

const clipboard = (raw: string): string[] =>
  [...raw.matchAll(/\x1b\]52;c;([^\x07]*)\x07/g)].map(([, text]) => Buffer.from(text ?? '', 'base64').toString());

for (const [columns, rows] of [
  [120, 40],
  [80, 24],
  [60, 15],
] as const) {
  test(`connection strings, without a password, at ${columns}×${rows}`, async () => {
    const screen = await openScreen({ size: [columns, rows], connections: fake() });
    screen.type('o');
    await screen.until(/psql, libpq: writes/);
    screen.type('\x1b[B');
    const text = await screen.until(/spring\.data\.redis\.sentinel\.master=paws\s*\n/);
    expect(screen.raw()).not.toContain('s3cret');
    await expect(`${text}\n`).toMatchFileSnapshot(`connections-${columns}x${rows}.txt`);
  });
}

test('Enter and c copy the selected string with its password and confirm it without showing the password', async () => {
  const screen = await openScreen({ connections: fake() });
  screen.type('o');
  await screen.until(/psql, libpq: writes/);
  screen.type('\r');
  await screen.until(/copied psql, libpq: writes.*password/);
  screen.type('\x1b[B\x1b[B');
  await screen.until((text) => !text.includes('copied'));
  screen.type('c');
  await screen.until(/copied etcd to/);
  expect(clipboard(screen.raw())).toEqual([uri('s3cret'), 'ETCDCTL_ENDPOINTS=http://127.0.0.1:2379']);
  expect(screen.raw()).not.toContain('s3cret');
  screen.type('o');
  await screen.until((text) => !text.includes('Connection strings'));
});

test('connection strings also open with --read-only, and a loading error is shown', async () => {
  const screen = await openScreen({ connections: fake(true), readOnly: true });
  screen.type('o');
  expect(await screen.until(/no container engine answers/)).toMatch(/Connection strings/);
});

test('an empty list shows a message once loading has finished', async () => {
  const pendingRefresh = Promise.withResolvers<void>();
  const screen = await openScreen({ connections: { list: () => [], refresh: () => pendingRefresh.promise } });
  screen.type('o');
  await screen.until(/loading …/);
  pendingRefresh.resolve();
  await screen.until(/no database to connect to/);
});

test('the key does nothing when no connection string provider is available', async () => {
  const screen = await openScreen();
  const before = screen.text();
  screen.type('oz');
  await screen.until((text) => text !== before);
  expect(screen.text()).not.toMatch(/Connection strings/);
});

import { expect, test } from 'vitest';
import { foreignStackForFile } from '../../helpers/foreign-stack.ts';

// Several members at one address are distinguished by port, including when other members refer to them.

const stack = foreignStackForFile('foreign-one-address', {
  'compose.yaml': `
x-redis: &redis
  image: paws-top/redis
services:
  net:
    <<: *redis
    command: sleep infinity
    ports: ["127.0.0.1::6379"]
  main:
    <<: *redis
    network_mode: "service:net"
    command: redis-server --protected-mode no --repl-diskless-sync-delay 0
  second:
    <<: *redis
    network_mode: "service:net"
    command: redis-server --protected-mode no --port 6380 --replicaof 127.0.0.1 6379
  third:
    <<: *redis
    command: redis-server --protected-mode no --replicaof net 6379
  watcher:
    <<: *redis
    network_mode: "service:net"
    # A Sentinel looks for new replicas only every 10 s, so it starts after them.
    command: [bash, -c, "until redis-cli info | grep -q connected_slaves:2; do sleep 0.3; done; printf 'port 26379\\\\nsentinel monitor shop 127.0.0.1 6379 1\\\\n' > /tmp/s.conf; exec redis-server /tmp/s.conf --sentinel"]
`,
});

test('members in one network namespace are each queried on their own port and identified by it', async () => {
  const { redis, sentinel } = await stack.waitForReport(
    ({ verdict, sentinel }) => verdict.level === 'ok' && sentinel?.members[0]?.masterSeen === 'main',
  );
  expect(redis?.members).toMatchObject([
    { name: 'main', role: 'master', via: 'published', link: null },
    { name: 'second', role: 'slave', via: 'address', link: 'up' },
    { name: 'third', role: 'slave', link: 'up' },
  ]);
  expect(redis?.verdict).toBe('ok');
  expect(sentinel?.members).toMatchObject([{ name: 'watcher', masterSeen: 'main', sdown: false }]);
});

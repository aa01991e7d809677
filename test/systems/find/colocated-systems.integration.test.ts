import { expect, test } from 'vitest';
import { foreignStackForFile } from '../../helpers/foreign-stack.ts';

const stack = foreignStackForFile('foreign-colocated', {
  'compose.yaml': `
x-node: &node
  image: paws-top/redis
  volumes: ["./run.sh:/run.sh:ro"]
  entrypoint: [bash, /run.sh]
services:
  node1: *node
  node2: { <<: *node, depends_on: [node1] }
`,
  'run.sh': `
master=$(getent hosts node1 | awk '{print $1}')
printf "port 26379\\nsentinel monitor shop $master 6379 2\\n" > /tmp/sentinel.conf
[ "$(hostname -i)" = "$master" ] || follows="--replicaof $master 6379"
redis-server --protected-mode no --daemonize yes --repl-diskless-sync-delay 0 $follows
# A Sentinel looks for new replicas only every 10 s, so it starts after them.
until redis-cli -h $master info | grep -q connected_slaves:1; do sleep 0.3; done
exec redis-server /tmp/sentinel.conf --sentinel
`,
});

test('two systems in one container are discovered as two members', async () => {
  const { redis, sentinel, containers } = await stack.waitForReport(
    ({ verdict, redis, sentinel }) =>
      verdict.level === 'ok' && redis?.masterName === 'shop' && sentinel?.members.length === 2,
  );
  expect(redis).toMatchObject({ master: 'node1', members: [{ name: 'node1' }, { name: 'node2', link: 'up' }] });
  expect(sentinel?.members).toMatchObject([
    { name: 'node1-sentinel', masterSeen: 'node1' },
    { name: 'node2-sentinel', masterSeen: 'node1' },
  ]);
  expect(containers.map(({ role }) => role)).toEqual(['redis', 'redis']);
});

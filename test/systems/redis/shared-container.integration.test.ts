import { expect, test } from 'vitest';
import { foreignStackForFile } from '../../helpers/foreign-stack.ts';

const stack = foreignStackForFile('foreign-shared-container', {
  'compose.yaml': `
x-redis: &redis { image: paws-top/redis, entrypoint: [bash, -c] }
services:
  redis:
    <<: *redis
    command: ['for port in 7000 7001; do redis-server --port $$port --protected-mode no & done; wait']
  web:
    <<: *redis
    command: ['while sleep 0.2; do redis-cli -h redis -p 7000 -n 12 -r -1 -i 0.2 lpush queue:default job; done']
  worker:
    <<: *redis
    command: ['while sleep 0.2; do redis-cli -h redis -p 7000 -r -1 brpop queue:default 0; done']
`,
});

test('each server of a container is a member, and a queue is reported until a worker reads it', async () => {
  const { redis, verdict } = await stack.waitForReport(({ verdict: { reasons } }) =>
    reasons.some(({ code }) => code === 'containers.backlog-unread'),
  );
  expect(redis?.members).toMatchObject([
    { name: 'redis:7000', reading: 'ok' },
    { name: 'redis:7001', reading: 'ok' },
  ]);
  expect(verdict.reasons).toMatchObject([
    { level: 'degraded', member: 'worker', text: expect.stringMatching(/database 0.*database 12/) },
  ]);

  await stack.compose(
    ...'exec --detach worker redis-cli -h redis -p 7000 -n 12 -r -1 brpop queue:default 0'.split(' '),
  );
  await stack.waitForReport((report) => report.verdict.level === 'ok');
});

import { expect, test } from 'vitest';
import { foreignStack } from '../../helpers/foreign-stack.ts';
import { status } from '../../helpers/stack.ts';

test("status finds another project's container that has a server's name on a shared network", async () => {
  const cache = { image: 'paws-top/redis', command: 'redis-server --protected-mode no' };
  const web = {
    image: 'paws-top/redis',
    entrypoint: 'sleep 1000',
    labels: { 'paws-top.system': 'none' },
    environment: { REDIS_URL: 'redis://cache' },
  };
  const toFiles = (services: object, external: boolean) => ({
    'compose.yaml': JSON.stringify({ services, networks: { default: { name: 'foreign-namesakes', external } } }),
  });
  await foreignStack('foreign-namesake-a', toFiles({ cache, web }, false));
  await foreignStack('foreign-namesake-b', toFiles({ cache }, true));

  const { report } = await status('foreign-namesake-a');
  expect(report.verdict.reasons).toContainEqual(
    expect.objectContaining({ code: 'containers.link-ambiguous', member: 'web' }),
  );
});

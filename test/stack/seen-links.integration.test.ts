import { expect, onTestFinished, test } from 'vitest';
import { createProject } from '../changes/compose/own-project.ts';
import { resolveImage } from '../platform/images/stand-ins.ts';

test('a later status knows that two masters have replicated, until a container is replaced', async () => {
  const command = 'redis-server --protected-mode no --repl-diskless-sync-delay 0';
  const service = { image: await resolveImage('redis:7.4'), command };
  const project = createProject({ 'compose.yaml': { services: { first: service, second: service } } });
  onTestFinished(project.remove, 120_000);
  const send = (line: string) => project.exec('second', 'redis-cli', ...line.split(' '));
  async function listCodes(): Promise<string[]> {
    const { verdict } = JSON.parse((await project.paws('status --json')).stdout);
    return verdict.reasons.map(({ code }: { code: string }) => code);
  }

  expect((await project.paws('up . --yes')).code).toBe(0);
  await send('replicaof first 6379');
  await expect.poll(() => send('info replication'), { timeout: 30_000 }).toContain('master_link_status:up');
  expect(await listCodes()).not.toContain('redis.split-brain');

  // The restart ends the link, and erases the replication id that the two had in common.
  await project.compose('kill second');
  await project.compose('start second');
  await expect.poll(() => send('role'), { timeout: 30_000 }).toMatch(/^master/);
  expect(await listCodes()).toContain('redis.split-brain');

  await project.compose('up -d --force-recreate --renew-anon-volumes second');
  await expect.poll(() => send('ping'), { timeout: 30_000 }).toBe('PONG');
  expect(await listCodes()).not.toContain('redis.split-brain');
}, 180_000);

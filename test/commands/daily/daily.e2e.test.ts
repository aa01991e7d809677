/** The daily verbs on the included stack's clusters. */
import { beforeAll, expect, onTestFinished, test } from 'vitest';
import { runCli } from '../../helpers/cli.ts';
import { ensureStack, okReport, projectArgs, status, waitUntilHealthy } from '../../helpers/stack.ts';

const timeout = 400_000;

async function paws(...args: string[]): Promise<string> {
  const { code, stdout, stderr } = await runCli([...projectArgs, ...args], { timeoutMs: timeout });
  expect(code, stderr).toBe(0);
  return stdout;
}

beforeAll(ensureStack);

test('restart moves the leader first, and psql follows it', { timeout }, async () => {
  const leader = (await okReport()).patroni?.leader ?? '';
  await paws('restart', leader, '--yes');
  expect((await status()).report.patroni?.leader).not.toBe(leader);
  expect(await paws('psql', '-Atc', 'select current_database(), pg_is_in_recovery()')).toBe('paws|f\n');
});

test('a restart of the leader is refused while its failover would empty an unlogged table', { timeout }, async () => {
  const { leader = '', members = [] } = (await okReport()).patroni ?? {};
  await paws('psql', '-c', 'create unlogged table carts as select 1');
  onTestFinished(async () => void (await paws('psql', '-c', 'drop table carts')));
  const { code, stderr } = await runCli([...projectArgs, 'restart', leader ?? '', '--yes'], { timeoutMs: timeout });
  expect([code, stderr]).toEqual([1, expect.stringMatching(/unlogged tables: public\.carts.*--allow-data-loss/s)]);

  await paws('restart', members.find(({ name }) => name !== leader)?.name ?? '', '--yes');
  expect(await paws('psql', '-Atc', 'table carts')).toBe('1\n');
});

test('stop and start keep the writes', { timeout }, async () => {
  await waitUntilHealthy();
  await paws('psql', '-c', 'drop table if exists daily; create table daily as select 42 as answer');
  expect(await paws('redis-cli', 'set', 'daily', '42')).toBe('OK\n');

  await paws('stop', '--yes');
  expect((await status()).report.containers.filter(({ state }) => state === 'running')).toEqual([]);
  await paws('start');
  await waitUntilHealthy();
  expect(await paws('psql', '-qAt', '-c', 'table daily', '-c', 'drop table daily')).toBe('42\n');
  expect(await paws('redis-cli', 'getdel', 'daily')).toBe('42\n');
});

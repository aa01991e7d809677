import { expect, test } from 'vitest';
import { runCli } from '../../helpers/cli.ts';
import { etcdService, lastingStack, patroniFile } from '../../helpers/foreign-stack.ts';

const project = 'statuswait';
const stack = lastingStack(project, {
  'compose.yaml': `services:${etcdService}
  db:
    image: paws-top/patroni
    command: patroni /etc/patroni.yml
    volumes: ["./patroni.yml:/etc/patroni.yml"]
`,
  'patroni.yml': patroniFile({ restapi: ', listen: "0.0.0.0:8008"' }),
});

const psql = (...statements: readonly string[]) =>
  stack.compose('exec', '-T', 'db', 'psql', '-h', '/tmp', '-At', ...statements.flatMap((one) => ['-c', one]));
const waitForOk = (seconds: number) =>
  runCli(['status', '--wait', '--timeout', String(seconds), '--heartbeat', '--json', '--project', project], {
    timeoutMs: 110_000,
  });

test('status --wait is not ok while writes hang, and becomes ok when they are acknowledged again', async () => {
  expect((await waitForOk(90)).code).toBe(0);
  await psql(
    "alter system set synchronous_commit = 'on'",
    "alter system set synchronous_standby_names = 'absent'",
    'select pg_reload_conf()',
  );
  const waiting = async () => Number(await psql("select count(*) from pg_stat_activity where wait_event = 'SyncRep'"));

  const hung = await waitForOk(7);
  expect(JSON.parse(hung.stdout).patroni.writable).not.toBe(true);
  expect([1, 2]).toContain(hung.code);
  expect(await waiting()).toBe(1);

  await psql("select pg_terminate_backend(pid) from pg_stat_activity where wait_event = 'SyncRep'");
  await expect.poll(waiting, { timeout: 20_000 }).toBe(0);
  const recovering = waitForOk(60);
  await expect.poll(waiting, { timeout: 20_000 }).toBe(1);
  await psql('alter system reset synchronous_standby_names', 'select pg_reload_conf()');
  expect((await recovering).code).toBe(0);
});

test.each([[[]], [['--wait', '--timeout', '1']]])(
  'without an engine, status %j exits with a code that its help lists',
  async (flags) => {
    const { code } = await runCli(['status', ...flags], { env: { DOCKER_HOST: 'unix:///nonexistent/docker.sock' } });
    const { stdout } = await runCli(['help', 'status']);
    expect(code).toBe(3);
    expect(stdout.replaceAll(/\s+/g, ' ')).toMatch(/3 [^\d]*no engine/);
    expect(stdout).not.toContain('69');
  },
);

// @module-tag serial
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { beforeAll, expect, onTestFinished, test } from 'vitest';
import { runCli } from '../helpers/cli.ts';
import { matchingCode } from '../helpers/code-matchers.ts';
import { completeDiagnosis } from '../helpers/diagnosis.ts';
import { execInService, sql } from '../helpers/drill.ts';
import { openTerminal } from '../helpers/pty.ts';
import { containerOf, ensureStack, okReport, projectArgs, status } from '../helpers/stack.ts';
import { runsLongScenarios, selectRows } from '../setup/long-scenarios.ts';
import { editHba, redis as inRedis, redisSetting, rolesOf, runChange, setting } from './changes.ts';

// Every member answers its status queries, yet clients fail or no failover could succeed.

let leader = '';
let replicas: string[] = [];

beforeAll(async () => {
  await ensureStack();
  const { patroni, redis } = await okReport();
  leader = patroni?.leader ?? '';
  replicas = redis?.members.map(({ name }) => name).filter((name) => name !== redis.master) ?? [];
});

const redisCli = (service: string, command: string): Promise<string> =>
  execInService(
    service,
    `REDISCLI_AUTH=$REDIS_PASSWORD redis-cli --raw -p ${service.startsWith('sentinel') ? 26379 : 6379} ${command}`,
  );

/** Makes a change, and undoes it when the test ends. The stack must be healthy again at once. */
async function change(apply: () => Promise<unknown>, undo: () => Promise<unknown>): Promise<void> {
  onTestFinished(async () => {
    await undo();
    expect((await runCli(['status', '--wait', '--timeout', '15', ...projectArgs])).code).toBe(0);
  });
  await apply();
}
const changeOnLeader = (apply: string, undo: string) =>
  change(
    () => sql(leader, apply),
    () => sql(leader, undo),
  );
const changeOnEach = (services: string[], apply: string, undo: string) =>
  change(
    () => Promise.all(services.map((service) => redisCli(service, apply))),
    () => Promise.all(services.map((service) => redisCli(service, undo))),
  );

test("every entry point of a healthy stack is probed, with the application's own login and without leaking it", async () => {
  const { stdout } = await runCli(['status', '--json', '--read-only', ...projectArgs]);
  const { entryPoints, limits, recurringLogLines, unchecked } = JSON.parse(stdout).evidence;
  expect(entryPoints).toMatchObject([
    { system: 'patroni', member: leader, login: 'paws@paws', purpose: 'writes', result: 'ok', detail: null },
    { system: 'redis', purpose: 'writes', result: 'ok' },
    ...Array(3).fill({ system: 'sentinel', purpose: 'discovery', result: 'ok' }),
  ]);
  expect(limits).toEqual(
    expect.arrayContaining([
      expect.objectContaining({ member: leader, name: 'disk space', limit: expect.any(Number) }),
      expect.objectContaining({ member: 'etcd1', name: 'database quota', limit: 256 * 2 ** 20 }),
    ]),
  );
  expect({ recurringLogLines, unchecked }).toEqual({ recurringLogLines: [], unchecked: [] });
  const { Config } = await (await containerOf('backend')).inspect();
  expect(stdout).not.toContain(Config.Env.find((entry) => entry.startsWith('POSTGRES_PASSWORD='))?.split('=')[1]);
});

if (runsLongScenarios()) {
  test('logins from the project file are probed, and one with an unknown address is listed as not checked', async () => {
    await changeOnLeader("create role billing login password 'right'", 'drop role billing');
    const cwd = mkdtempSync(join(tmpdir(), 'paws-top-logins-'));
    onTestFinished(() => rmSync(cwd, { recursive: true }));
    const logins = [
      { address: ['patroni1', 'patroni2'], user: 'billing', password: '$BILLING_PASSWORD', database: 'postgres' },
      { address: 'elsewhere:6432', user: 'reports', database: 'paws' },
    ];
    writeFileSync(join(cwd, '.paws-top.yaml'), JSON.stringify({ logins }));
    const statusWith = async (BILLING_PASSWORD: string) =>
      JSON.parse((await runCli(['status', '--json', ...projectArgs], { cwd, env: { BILLING_PASSWORD } })).stdout);

    const { entryPoints, unchecked } = (await statusWith('right')).evidence;
    expect(entryPoints[0]).toMatchObject({ member: leader, login: 'billing@postgres', result: 'ok', detail: null });
    expect(unchecked).toEqual([expect.stringMatching(/reports@paws.*elsewhere:6432/)]);
    const rejected = [matchingCode('patroni.entry-point-failed', 'billing', 'password authentication failed')];
    expect((await statusWith('wrong')).verdict.reasons).toEqual(rejected);

    // Without this function the catalog query fails, as it does when it times out on a busy server.
    await changeOnLeader(
      'alter function json_to_recordset rename to hidden_function',
      'alter function hidden_function rename to json_to_recordset',
    );
    const { verdict, evidence } = await statusWith('wrong');
    expect(evidence.unchecked).toContainEqual(expect.stringContaining(leader));
    expect(verdict.reasons).toEqual(rejected);
  });
}

test.each(
  selectRows([
    [
      'alter database paws set default_transaction_read_only = on',
      'alter database paws reset default_transaction_read_only',
      'default_transaction_read_only',
    ],
    [
      'alter database paws allow_connections false',
      'alter database paws allow_connections true',
      'not currently accepting',
    ],
    ["alter role paws valid until '2020-01-01'", "alter role paws valid until 'infinity'", 'password has expired'],
    // No table of known errors has this one.
    [
      "alter role paws set session_preload_libraries = 'gone'",
      'alter role paws reset session_preload_libraries',
      'could not access file',
    ],
  ]),
)('the verdict is down after: %s', async (apply, undo, error) => {
  await changeOnLeader(apply, undo);
  const { code, report } = await status();
  expect(report.verdict.reasons).toContainEqual(matchingCode('patroni.entry-point-failed', leader, error));
  expect({ code, ...report.patroni }).toMatchObject({ code: 2, writable: false, canLose: 0 });
});

test('the screen reports a failing entry point, and clears it after the undo', async () => {
  const [apply, undo] = ['alter role paws nologin', 'alter role paws login'];
  await changeOnLeader(apply, undo);
  const terminal = openTerminal({ args: projectArgs, columns: 160, rows: 40 });
  onTestFinished(terminal.quit);
  await terminal.waitFor(/DOWN.*not permitted to log in/s, 30_000);
  await sql(leader, undo);
  await terminal.waitFor(/● OK/, 15_000);
});

test('Redis tolerates no failure while the Sentinels may not promote a replica', async () => {
  await changeOnEach(replicas, 'acl setuser default -slaveof', 'acl setuser default +@all');
  const { verdict, redis } = (await status()).report;
  expect(verdict.reasons).toEqual(replicas.map((name) => matchingCode('redis.failover-obstacle', name, 'SLAVEOF')));
  expect(redis?.canLose).toBe(0);
});

test('Redis tolerates no failure while the Sentinels may not ask for votes, and the doctor has the fix', async () => {
  const sentinels = ['sentinel1', 'sentinel2', 'sentinel3'];
  await changeOnEach(sentinels, "acl setuser default '-sentinel|is-master-down-by-addr'", 'acl setuser default +@all');
  expect((await status()).report).toMatchObject({ redis: { canLose: 0 }, sentinel: { quorum: { healthy: 0 } } });
  const { findings } = await completeDiagnosis(() => runCli(['doctor', '--json', ...projectArgs]));
  expect(findings.filter(({ check }) => check === 'sentinel.inspection')).toMatchObject([
    ...sentinels.map((subject) => ({ subject, mend: expect.stringContaining('ACL SETUSER default'), level: 'bad' })),
    { codes: ['sentinel.no-quorum'], cause: { code: 'sentinel.failover-obstacle' } },
  ]);
});

test.each([
  {
    what: 'pg_hba.conf and maxmemory',
    changes: [
      editHba('syncStandby', 's/^host all all/host all postgres,replicator,rewinder/'),
      redisSetting('oneReplica', 'maxmemory', '512kb', '64mb'),
    ],
    texts: ['user "paws"', 'maxmemory'],
  },
  {
    what: 'a read-only setting and an ACL',
    changes: [
      setting('syncStandby', 'default_transaction_read_only', 'on'),
      inRedis('oneReplica', 'acl setuser default -set', 'acl setuser default +@all'),
    ],
    texts: ['default_transaction_read_only', 'SET'],
  },
])('candidates that would reject the application leave no tolerance: $what', async ({ changes, texts }) => {
  const roles = rolesOf(await okReport());
  const run = (step: 'apply' | 'undo') => () => Promise.all(changes.map((each) => runChange(each, step, roles)));
  await change(run('apply'), run('undo'));
  const { verdict, patroni, redis } = (await status()).report;
  expect(verdict.reasons).toEqual([
    matchingCode('patroni.failover-obstacle', ...roles.syncStandby, texts[0] ?? ''),
    matchingCode('redis.failover-obstacle', ...roles.oneReplica, texts[1] ?? ''),
  ]);
  expect([patroni?.canLose, redis?.canLose]).toEqual([0, 0]);
});

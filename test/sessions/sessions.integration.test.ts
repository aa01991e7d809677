import { expect, onTestFinished, test } from 'vitest';
import { etcdService, foreignStackForFile, patroniFile } from '../helpers/foreign-stack.ts';
import { openTerminal, type PtyTerminal } from '../helpers/pty.ts';

const project = 'queue';
/** Defines a database client that runs in its own container. The clients connect in the order listed below. */
const client = (name: string, sql: string) => `
  ${name}:
    image: paws-top/patroni
    environment: { PGHOST: db, PGUSER: postgres, PGPASSWORD: hidden1, PGAPPNAME: ${name} }
    command: [bash, -c, "${sql}"]`;
const waitsFor = (application: string): string =>
  `until psql -Atc \\"select 1 from pg_stat_activity where application_name = '${application}' and (state = 'idle in transaction' and query like 'select%' or wait_event_type = 'Lock')\\" | grep -q 1; do sleep 0.1; done`;

const stack = foreignStackForFile(project, {
  'compose.yaml': `
services:${etcdService}
  db:
    image: paws-top/patroni
    command: [patroni, /patroni.yml]
    volumes: ["./patroni.yml:/patroni.yml:ro"]${client('forgetful', "until psql -c 'create table if not exists accounts (id int)'; do sleep 0.5; done; (echo 'begin; select * from accounts;'; sleep 900) | psql")}${client('migration', `${waitsFor('forgetful')}; psql -c 'alter table accounts add note text'; sleep 900`)}${client('readers', `${waitsFor('migration')}; for i in 1 2 3 4 5; do psql -c 'select count(*) from accounts' & done; wait; sleep 900`)}
  cache: { image: paws-top/redis, command: redis-server --protected-mode no }
  worker:
    image: paws-top/redis
    command: [sh, -c, "until redis-cli -h cache blpop jobs 0; do sleep 0.2; done; echo ended; sleep 900"]
`,
  'patroni.yml': patroniFile({ restapi: ', listen: "0.0.0.0:8008"' }),
});

const watchSessions = async (): Promise<PtyTerminal> => {
  const terminal = openTerminal({ args: ['--project', project], columns: 120, rows: 40 });
  onTestFinished(() => terminal.close());
  await terminal.waitFor(/● OK|▲ DEGRADED/, 15_000);
  terminal.press('Q');
  return terminal;
};

test('a lock queue shows the right blocker, order and clients, and ending the blocker releases all waiters', async () => {
  await stack.waitForReport(({ patroni }) => patroni?.writable === true, 100_000);
  const terminal = await watchSessions();
  await terminal.waitFor(/6 blocked/, 60_000);
  const rows = terminal
    .screen()
    .split('\n')
    .filter((line) => /accounts/.test(line) && /db /.test(line));
  expect(
    rows.map((line) =>
      line
        .replace(/\d{2,}/g, 'PID')
        .replace(/\s+/g, ' ')
        .slice(0, 60),
    ),
  ).toEqual([
    expect.stringMatching(/^│ PID db ★ forgetful in transaction select \* from accounts/),
    expect.stringMatching(/^│ └ PID db ★ migration Lock relation alter table/),
    ...Array.from({ length: 5 }, () => expect.stringMatching(/^│ └ PID db ★ readers Lock relation select count/)),
  ]);
  await stack.waitForReport(({ verdict }) =>
    verdict.reasons.some(({ code, text }) => code === 'patroni.lock-wait' && /6 sessions .* forgetful /.test(text)),
  );
  terminal.press('x');
  await terminal.waitFor(/› end the session/);
  expect(terminal.screen()).toMatch(/postgres is connected to postgres, as "forgetful"/);
  terminal.press('Enter');
  await terminal.waitFor(/✔ Done after/, 15_000);
  terminal.press('Esc');
  await terminal.waitFor((screen) => /Sessions ── \d/.test(screen) && !/\d blocked/.test(screen));
});

test('a blocked Redis client can be killed, and reconnects with a new id', async () => {
  await stack.waitForReport(({ redis }) => redis?.master != null);
  const terminal = await watchSessions();
  terminal.press('/blpop');
  await terminal.waitFor(/session \d+[\s\S]*client +worker: user default, database db0/);
  const [, before] = /session (\d+)/.exec(terminal.screen()) ?? [];
  terminal.press('Enter');
  terminal.press('x');
  await terminal.waitFor(/CLIENT KILL ID \d+[\s\S]*› end the session/);
  terminal.press('Enter');
  await terminal.waitFor(/✔ Done after/);
  terminal.press('Esc');
  await terminal.waitFor((screen) => /session (\d+)/.exec(screen)?.[1] !== before && /worker/.test(screen));
});

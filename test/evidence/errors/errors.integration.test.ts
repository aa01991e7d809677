import { expect, onTestFinished, test } from 'vitest';
import { problemsOf } from '../../../source/model/finding.ts';
import type { Report } from '../../../source/model/report.ts';
import { foreignStackForFile } from '../../helpers/foreign-stack.ts';
import { openTerminal } from '../../helpers/pty.ts';
import { applicationCases, toService } from '../corpus/applications.ts';
import { applicationService, postgresService, repeatQuery, standbyService } from './application.ts';

const project = 'paws-test-errors';
const services = {
  db: postgresService(),
  standby: standbyService,
  migrate: applicationService("pool.query('create table orders (id int unique)').then(() => pool.end())"),
  web: { ...applicationService(repeatQuery('insert into orders (id) values (1)')), profiles: ['later'] },
  silent: toService(applicationCases['new-required-column']),
  cache: {
    image: 'paws-top/redis',
    command: 'redis-server --port 0 --unixsocket /tmp/redis.sock',
    volumes: ['sockets:/tmp'],
  },
};
const migrate = { service: 'db', run: "psql -h /tmp -d shop -c 'alter table old_orders rename to orders'" };
const stack = foreignStackForFile(project, {
  'compose.yaml': JSON.stringify({ services, volumes: { sockets: {} } }),
  '.paws-top.yaml': JSON.stringify({ commands: { migrate } }),
});

const runSql = (sql: string) => stack.compose('exec', '-T', 'db', 'psql', '-h', '/tmp', '-d', 'shop', '-c', sql);

function findGrant({ verdict }: Report): string {
  // The JSON output calls a fix `mend`.
  const fixes = problemsOf(verdict).map((reason) => ('mend' in reason ? reason.mend : ''));
  return /GRANT [^;]*/.exec(fixes.join('\n'))?.[0] ?? '';
}

test('a fresh standby and a Redis without a port are healthy, and the fix of a failed migration works', async () => {
  const report = await stack.waitForReport(
    (latest) => findGrant(latest) !== '' && latest.postgres?.verdict === 'ok' && latest.redis?.verdict === 'ok',
  );
  expect(problemsOf(report.verdict).filter(({ cause }) => cause === undefined)).toMatchObject([
    { member: 'migrate', evidence: [expect.stringContaining('permission denied for schema public')] },
  ]);

  await runSql(findGrant(report));
  await stack.compose('up', '--detach', 'migrate', 'web');
  const repaired = await stack.waitForReport(({ evidence }) =>
    (evidence?.errors ?? []).some(({ kind, isOngoing }) => kind === 'constraint' && isOngoing),
  );
  expect(problemsOf(repaired.verdict)).toEqual([]);
});

test('an error that keeps recurring degrades the screen and status, until its fix is applied', async () => {
  const terminal = openTerminal({ args: ['--project', project] });
  onTestFinished(terminal.quit);
  await terminal.waitFor(/\bOK\b/, 60_000);

  await runSql('alter table orders owner to postgres');
  await terminal.waitFor(/DEGRADED/, 60_000);
  const report = await stack.waitForReport((latest) => findGrant(latest) !== '');
  expect(problemsOf(report.verdict)).toMatchObject([{ member: 'web' }]);
  expect(report.evidence?.errors?.find(({ kind, client }) => kind === 'privilege' && client === 'web')).toMatchObject({
    member: 'db',
    statement: 'insert into orders (id) values (1)',
    log: { container: `${project}-web-1` },
  });

  await runSql(findGrant(report));
  await terminal.waitFor((screen) => /\bOK\b/.test(screen) && !screen.includes('DEGRADED'), 30_000);
});

test("for a missing table, f offers the team's migration command", async () => {
  const terminal = openTerminal({ args: ['--project', project], cwd: await stack.folder(), columns: 80, rows: 24 });
  onTestFinished(terminal.quit);
  async function press(key: string, expected: RegExp): Promise<void> {
    terminal.press(key);
    await terminal.waitFor(expected, 60_000);
  }
  await terminal.waitFor(/\bOK\b/, 60_000);

  await runSql('alter table orders rename to old_orders');
  await terminal.waitFor(/DEGRADED.*\n.*"orders" does not exist.* fix \(f\)/, 60_000);
  await press('f', /Enter: Run migrate in db/);
  await press('Enter', /› run it/);
  await press('Enter', /ALTER TABLE[\s\S]*Press Enter/);
  await press('Enter', /● OK/);
});

test('an application that logs nothing degrades the verdict while its inserts fail, and the fix works', async () => {
  await stack.compose('kill', 'web');
  await stack.compose('rm', '--force', 'web');
  await runSql(
    'alter table orders add note text, add tenant int not null default 1; alter table orders alter tenant drop default',
  );
  await stack.compose('up', '--detach', 'silent');
  const terminal = openTerminal({ args: ['--project', project] });
  onTestFinished(terminal.quit);
  await terminal.waitFor(/silent: null value in column/, 60_000);

  const findAlter = ({ verdict }: Report): string => /ALTER TABLE [^…]*…/.exec(JSON.stringify(verdict))?.[0] ?? '';
  const report = await stack.waitForReport((latest) => findAlter(latest) !== '');
  expect(problemsOf(report.verdict)).toMatchObject([{ code: 'containers.client-errors', member: 'silent' }]);
  await runSql(findAlter(report).replace('…', '1'));
  await terminal.waitFor((screen) => /\bOK\b/.test(screen) && !screen.includes('DEGRADED'), 30_000);
});

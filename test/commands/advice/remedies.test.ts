import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { addRemediesToReport } from '../../../source/application/remedies.ts';
import { formatChanges } from '../../bench/clients/table.ts';
import { patroniLeaderKill } from '../../helpers/drill-reports.ts';

async function adviceFor(...clients: readonly string[]): Promise<string> {
  const stranded = clients.map((client) => ({ client, system: 'patroni', connections: 1, member: 'a', leader: 'b' }));
  const { cures: remedies = [] } = await addRemediesToReport({ ...patroniLeaderKill, verdict: 'failed', stranded });
  for (const remedy of remedies) expect(Object.keys(remedy)).toEqual(['of', 'text', 'source']);
  return remedies.map(({ text }) => text).join('\n');
}

test.each([
  ['node (pid 812)', /node-postgres.*up proxy/, /target_session_attrs|SQLAlchemy|JDBC/],
  ['python3.11 (pid 812)', /target_session_attrs.*pool_pre_ping/s, /node-postgres|JDBC/],
  ['java (pid 812)', /targetServerType/, /target_session_attrs|node-postgres|SQLAlchemy/],
  ['psql (pid 812)', /target_session_attrs/, /node-postgres|JDBC|SQLAlchemy/],
])('%s gets only the advice that works for it', async (client, wanted, unwanted) => {
  const advice = await adviceFor(client);
  expect(advice).toMatch(wanted);
  expect(advice).not.toMatch(unwanted);
});

test('for an unknown driver, each recommended setting names the drivers that support it', async () => {
  expect(await adviceFor('node')).toMatch(/target_session_attrs.*\(libpq.*targetServerType.*\(JDBC.*node-postgres/);
});

test('different clients each get their advice', async () => {
  expect(await adviceFor('node (pid 1)', 'java (pid 2)')).toMatch(/node-postgres.*targetServerType/s);
});

test("the advice for client libraries is what the manual's table has verified; if not, run npm run bench -- clients", () => {
  const page = readFileSync(new URL('../../../source/manual/drills.md', import.meta.url), 'utf8');
  expect(page).toContain(`${formatChanges()}\n\n<!-- clients:end -->`);
});

test('an application that has exited is told to listen for the errors of its client', async () => {
  const failure = { why: 'ECONNREFUSED', code: 'app.connection-failed' };
  const app = {
    app: 'app',
    requests: 9,
    failed: 5,
    slowestMs: 1,
    outageMs: null,
    backMs: null,
    ownMs: null,
    ...failure,
  };
  const { cures } = await addRemediesToReport({ ...patroniLeaderKill, verdict: 'failed', apps: [app] });
  expect(cures?.[0]?.text).toContain("pool.on('error'");
});

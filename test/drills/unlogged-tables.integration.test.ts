import { execa } from 'execa';
import { expect, test } from 'vitest';
import { runCli } from '../helpers/cli.ts';
import { singlePostgresForFile } from '../helpers/single-postgres.ts';

const project = 'unlogged-tables';
const { container } = singlePostgresForFile(project);
const drill = (...args: readonly string[]) => runCli(['drill', ...args, '--project', project], { timeoutMs: 150_000 });
const sql = async (text: string): Promise<string> =>
  (await execa('docker', ['exec', container.id, 'psql', '-AtU', 'clerk', '-c', text, 'books'])).stdout;

test('a kill that empties unlogged tables needs consent, and names them in its plan and its report', async () => {
  await sql('create unlogged table carts as select 1 as id; create table orders ()');
  const named = expect.stringMatching(/unlogged tables: public\.carts in books\.?$/m);
  const refused = await drill('postgres-primary-kill', '--yes', '--json');
  expect({ ...JSON.parse(refused.stdout), code: refused.code }).toMatchObject({
    code: 2,
    codes: ['precondition.volatile-data'],
  });
  expect(await sql('select count(*) from carts')).toBe('1');
  expect(await drill('postgres-primary-kill', '--dry-run', '--allow-data-loss')).toMatchObject({
    code: 0,
    stdout: named,
  });
  expect(await drill('postgres-primary-stop', '--dry-run')).toMatchObject({
    code: 0,
    stdout: expect.not.stringContaining('carts'),
  });

  const { code, stdout } = await drill('postgres-primary-kill', '--yes', '--allow-data-loss', '--json');
  expect(JSON.parse(stdout)).toMatchObject({ why: named, crashLosses: [named] });
  expect(stdout).not.toContain('no data loss');
  expect(code).toBe(0);
  expect(await sql('select count(*) from carts')).toBe('0');
});

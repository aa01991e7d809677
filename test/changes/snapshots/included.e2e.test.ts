import { expect, onTestFinished, test } from 'vitest';
import { runCli } from '../../helpers/cli.ts';
import { ensureStack, okReport, project, projectArgs } from '../../helpers/stack.ts';
import { removeSnapshots } from '../compose/own-project.ts';

async function paws(line: string, ...more: string[]): Promise<string> {
  const { code, stdout, stderr } = await runCli([...projectArgs, ...line.split(' '), ...more], { timeoutMs: 300_000 });
  expect(code, stderr).toBe(0);
  return stdout.trim();
}

/** Runs a statement and a Redis command on the leaders. */
async function ask(statement: string, command: string): Promise<readonly string[]> {
  await okReport();
  return [await paws('psql -Atqc', statement), await paws(`redis-cli ${command}`)];
}
const write = (value: string) =>
  ask(`drop table if exists saved; create table saved as select '${value}'`, `set saved ${value}`);
const read = () => ask('table saved', 'get saved');

test('the included stack is restored while it runs, and after down --volumes', { timeout: 900_000 }, async () => {
  await ensureStack();
  onTestFinished(() => removeSnapshots(project));
  await write('one');
  const before = await okReport();
  await paws('snapshot save a');
  const after = await okReport();
  expect([after.patroni?.leader, after.redis?.master]).toEqual([before.patroni?.leader, before.redis?.master]);

  await write('two');
  await paws('snapshot restore a --yes');
  expect(await read()).toEqual(['one', 'one']);

  await paws('down --volumes --yes');
  await paws('snapshot restore a --yes');
  await paws('up full --yes');
  expect(await read()).toEqual(['one', 'one']);
  await ask('drop table saved', 'del saved');
});

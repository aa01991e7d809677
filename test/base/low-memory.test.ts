import { expect, test } from 'vitest';
import { runCli } from '../helpers/cli.ts';

const script = `
import { getHeapSpaceStatistics } from 'node:v8';
import * as lowMemory from '${new URL('../../source/base/low-memory.ts', import.meta.url)}';
const youngSize = () => getHeapSpaceStatistics().find(({ space_name }) => space_name === 'new_space').space_size;
let kept;
const work = () => { kept = Array.from({ length: 20_000 }, (_, at) => ({ at })); };
const sizeAfterWork = () => { for (let turn = 0; turn < 100; turn++) work(); return youngSize(); };
if (process.argv[1] === 'small') lowMemory.keepHeapSmall();
const size = sizeAfterWork();
lowMemory.enableOptimizingCompiler();
console.log(size);`;

const run = (mode: string) => runCli(['--input-type=module', '-e', script, mode], { command: process.execPath });

test('V8 accepts the flags, and its young generation then stays small', async () => {
  const [small, normal] = await Promise.all([run('small'), run('normal')]);
  expect(small).toMatchObject({ code: 0, stderr: '' });
  expect(Number(small.stdout)).toBeLessThan(Number(normal.stdout) / 4);
});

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

const budgetScript = `
import * as lowMemory from '${new URL('../../source/base/low-memory.ts', import.meta.url)}';
globalThis.setInterval = (check) => ({ unref: check });
const compiled = {};
function noteCompilation(step) {
  const add = new Function('value', 'return value + ' + JSON.stringify(step));
  for (let turn = 0; turn < 100; turn++) add(turn);
  compiled[step] = %ActiveTierIsSparkplug(add);
}
lowMemory.keepHeapSmall();
lowMemory.enforceHeapBudget(() => false, Infinity);
noteCompilation('withinBudget');
lowMemory.enforceHeapBudget(() => true, 0);
noteCompilation('whileHealthy');
lowMemory.enforceHeapBudget(() => false, 0);
noteCompilation('overBudget');
const endDrill = lowMemory.preferShortPauses();
noteCompilation('duringDrill');
endDrill();
noteCompilation('afterDrill');
lowMemory.enableOptimizingCompiler();
noteCompilation('withLogs');
console.log(JSON.stringify(compiled));`;

test('a heap that a failure takes over its budget gets no more machine code, except for a drill or logs', async () => {
  const flags = ['--allow-natives-syntax', '--no-baseline-batch-compilation', '--input-type=module'];
  const result = await runCli([...flags, '-e', budgetScript], { command: process.execPath });
  expect(result).toMatchObject({ code: 0, stderr: '' });
  expect(JSON.parse(result.stdout)).toEqual({
    withinBudget: true,
    whileHealthy: true,
    overBudget: false,
    duringDrill: true,
    afterDrill: false,
    withLogs: true,
  });
});

const idleCodeScript = `
import { getHeapCodeStatistics } from 'node:v8';
import * as lowMemory from '${new URL('../../source/base/low-memory.ts', import.meta.url)}';
globalThis.setInterval = (check) => ({ unref: check });
lowMemory.keepHeapSmall();
const functions = Array.from({ length: 3_000 }, (_, at) => new Function('return function (value) { return [value * ' + at + ']; }')());
for (let turn = 0; turn < 100; turn++) for (const run of functions) run(turn);
const readSize = () => getHeapCodeStatistics().bytecode_and_metadata_size;
gc();
const before = readSize();
lowMemory.enforceHeapBudget(() => false, Number(process.argv[1]));
lowMemory.preferShortPauses()();
for (let turn = 0; turn < 3; turn++) gc();
console.log(JSON.stringify({ share: readSize() / before, result: functions[2](3) }));`;

test('a heap over its budget loses the code of idle functions, also after a drill', async () => {
  // With this flag, every function counts as idle at once.
  const flags = ['--expose-gc', '--stress-flush-code', '--input-type=module', '-e', idleCodeScript];
  const measure = async (budget: string) => {
    const { stdout } = await runCli([...flags, budget], { command: process.execPath });
    return JSON.parse(stdout);
  };
  const [over, within] = await Promise.all([measure('0'), measure('Infinity')]);
  expect(over.result).toEqual([6]);
  expect(over.share).toBeLessThan(0.5);
  expect(within.share).toBeGreaterThan(0.9);
});

import { expect, test } from 'vitest';
import { runCli } from '../helpers/cli.ts';

const script = `
import { setTimeout as sleep } from 'node:timers/promises';
import { getHeapSpaceStatistics } from 'node:v8';
import { limitYoungGenerationSize } from '${new URL('../../source/base/young-generation.ts', import.meta.url)}';
const size = () => getHeapSpaceStatistics().find(({ space_name }) => space_name === 'new_space').space_size;
let kept;
const work = () => { kept = Array.from({ length: 20_000 }, (_, at) => ({ at })); };
while (size() < 8e6) work();
limitYoungGenerationSize();
const start = size();
for (let turn = 0; turn < 300; turn++) work();
const busy = size();
gc({ type: 'major', execution: 'sync', flavor: 'last-resort' });
const shrunk = size();
for (let turn = 0; turn < 500 && size() < start; turn++) work(await sleep(10));
console.log(JSON.stringify({ start, busy, shrunk, end: size() }));`;

test('the young generation stops growing, but grows back after V8 has shrunk it', async () => {
  const { stdout } = await runCli(['--expose-gc', '--input-type=module', '-e', script], { command: process.execPath });
  const { start, busy, shrunk, end } = JSON.parse(stdout);
  expect(busy).toBe(start);
  expect(shrunk).toBeLessThan(start);
  expect(end).toBeGreaterThanOrEqual(start);
});

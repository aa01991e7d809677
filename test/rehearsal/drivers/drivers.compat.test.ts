/** Whatever the driver, the same transactions have the same cuts and the same verdicts. */
import { spawn } from 'node:child_process';
import { createInterface } from 'node:readline';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { compareRequest } from '../../../source/rehearsal/rows/judge.ts';
import { learnProfile } from '../../../source/rehearsal/rows/profile.ts';
import { stopProcess } from '../../helpers/stop-process.ts';
import { type ShopServers, startShopServers } from '../shops.ts';
import { startTracer, type Tracer } from '../trace/tracer.ts';
import { drivers, schema } from './programs.ts';

let servers: ShopServers;
let tracer: Tracer;
beforeAll(async () => {
  servers = await startShopServers();
  await servers.postgres.query(`set role shop; ${schema}`, 'shop');
  tracer = await startTracer(servers);
});
afterAll(async () => {
  tracer?.close();
  await servers?.stop();
});

const expected = {
  sell: [
    'insert:cut-before all',
    'insert:answer-lost all',
    'update:cut-before all',
    'update:answer-lost all',
    'commit:cut-before sales,wallets all',
    'commit:answer-lost sales,wallets repeated 2 -21',
  ],
  toggle: ['update:cut-before all', 'update:answer-lost repeated 0'],
  star: ['update:cut-before all', 'update:answer-lost all'],
};

test.each(Object.entries(drivers))('%s', { timeout: 600_000 }, async (_, install) => {
  const [command = '', ...args] = await install(servers.postgres.folder);
  const child = spawn(command, args, {
    env: { ...process.env, ...tracer.variables },
    stdio: ['pipe', 'pipe', 'inherit'],
  });
  onTestFinished(() => stopProcess(child));
  const answers = createInterface(child.stdout)[Symbol.asyncIterator]();

  for (const [name, verdicts] of Object.entries(expected)) {
    async function program(): Promise<void> {
      child.stdin.write(`${name}\n`);
      if ((await answers.next()).done) throw new Error('the program has ended');
    }
    const { clean, points } = await tracer.learn(program);
    const results: string[] = [];
    for (const point of points.filter(({ isWrite }) => isWrite)) {
      const cut = await tracer.cut(program, point);
      const { result, differences } = compareRequest(learnProfile(clean), cut, cut.isAcknowledged);
      const { id, statement } = point.subject;
      const amounts = differences.map(({ rows }) => rows?.trial);
      results.push([id.replace(/-\w{4}:/, ':'), statement?.tables, result, ...amounts].filter(Boolean).join(' '));
    }
    expect(results, name).toEqual(verdicts);
  }
});

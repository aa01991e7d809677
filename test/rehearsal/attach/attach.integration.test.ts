import { expect, test } from 'vitest';
import type { DrillReport } from '../../../source/model/drills/report.ts';
import type { LiveStatement, TraceListener } from '../../../source/rehearsal/attach/types.ts';
import { runCli } from '../../helpers/cli.ts';
import { attachInProcess } from './attach-in-process.ts';
import { shopForFile } from './shop-for-file.ts';
import { patience, startTrace } from './start-trace.ts';

const project = 'paws-attach';
const shop = await shopForFile(project);
const { request } = shop;
const insert = 'INSERT INTO orders (id) VALUES (?)';

test('trace spares an open transaction and other clients, and neither SIGSTOP nor SIGKILL stops the client', async () => {
  const bystander = await request('fragile', 'session');
  const [, address] = (await request('web', 'session')).split(' ');
  const cacheSession = await request('web', 'cacheSession');
  await request('web', 'begin');
  const trace = startTrace(['web', '--project', project]);
  await trace.waitForStep('renewing');
  // The idle connection to Redis is renewed at once, and the one in a transaction is not.
  await expect.poll(() => request('web', 'cacheSession'), { ...patience, interval: 500 }).not.toBe(cacheSession);
  await request('web', 'commit');
  await trace.waitForStep();
  expect(await request('web', 'session')).toContain(` ${address}`);

  trace.child.kill('SIGSTOP');
  await request('web', 'order/secret-4711');
  await request('fragile', 'count/0');
  trace.child.kill('SIGCONT');
  await expect
    .poll(() => trace.statements().slice(-2), patience)
    .toMatchObject([
      { member: 'db', user: 'postgres', text: insert, rows: 1, fate: 'committed' },
      { member: 'cache', text: 'SET last' },
    ]);
  expect(trace.output.stdout).not.toMatch(/secret-4711|count/);

  expect(await shop.hasRules('web')).toBe(true);
  trace.child.kill('SIGKILL');
  await expect.poll(() => shop.hasRules('web'), patience).toBe(false);
  await shop.expectToWork('web');
  expect(await request('fragile', 'session')).toBe(bystander);
});

test('a second relay is refused and leaves the first alone, whose rules go when its container is killed', async () => {
  const first = startTrace(['web', '--project', project]);
  await first.waitForStep();
  expect(await startTrace(['web', '--project', project]).readErrorCode()).toBe('precondition.already-attached');
  await request('web', 'order/1');
  await expect.poll(first.statements, patience).toHaveLength(2);

  await shop.docker('kill', await shop.listHelpers());
  expect(await first.readErrorCode()).toBe('closed.relay-ended');
  await shop.expectToWork('web');
  expect(await shop.hasRules('web')).toBe(false);
});

test('a cut strikes once, and a fault holds for this client alone', async () => {
  const statements = new Map<number, LiveStatement>();
  const listener: TraceListener = {
    onStep() {},
    onBatch(batch) {
      for (const statement of batch.statements) statements.set(statement.number, statement);
    },
    onDetached: ({ message }) => expect.unreachable(message),
  };
  const trace = await attachInProcess(project, 'web', listener);

  for (const kind of ['answer-lost', 'cut-before'] as const) {
    await trace.armCut({ kind, system: 'postgres', shape: insert });
    await request('web', `order/${kind}`);
  }
  await trace.setFault('outage');
  await expect(request('web', 'count/0')).rejects.toThrow();
  expect(await request('fragile', 'count/answer-lost')).toBe('2');
  await trace.detach();

  expect(await request('web', 'count/cut-before')).toBe('1');
  expect([...statements.values()].filter(({ text }) => text === insert)).toMatchObject([
    { cut: 'answer-lost', fate: 'committed' },
    { cut: null, fate: 'committed' },
    { cut: 'cut-before', fate: 'rolled-back' },
    { cut: null, fate: 'committed' },
  ]);
});

test('rehearse finds a write that is applied twice, and a service that exits runs afterwards', async () => {
  const services = ['--attach', 'fragile', '--attach', 'web', '--project', project];
  const trials = ['--app-write', shop.urlOf('fragile', 'order/{id}'), '--only', 'answer-lost,postgres:outage'];
  const { stdout, stderr, code } = await runCli(['rehearse', ...services, ...trials, '--yes', '--json'], {
    timeoutMs: 170_000,
  });
  expect(code, stderr + stdout).toBe(1);
  const { rehearsal }: DrillReport = JSON.parse(stdout);
  expect(rehearsal?.trials.filter(({ verdict }) => verdict !== 'passed')).toMatchObject([
    { kind: 'answer-lost', outcome: 'repeated' },
    { kind: 'outage', outcome: 'exited', output: expect.arrayContaining([expect.stringContaining('Error')]) },
  ]);
  await shop.expectToWork('fragile');
  await shop.expectToWork('web');
});

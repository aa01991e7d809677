/**
 * The accuracy and the cost of `paws-top measure`: `npm run bench -- downtime [--minutes 10]`. At 1,000 writes a second, it
 * stalls the endpoint for 50 ms at a time. Then it follows the memory at the default rate.
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { setTimeout as pause } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import type { DrillReport } from '../../source/model/drills/report.ts';
import { type Endpoint, startEndpoint } from '../drills/measure/endpoint.ts';
import { postgresUrl, startRedis, startShopDatabase } from '../drills/measure/servers.ts';
import { cli } from '../helpers/pty.ts';
import { cpuMeter, memory } from './processes.ts';
import { quantile } from './quantile.ts';

const minutes = Number(parseArgs({ options: { minutes: { type: 'string', default: '10' } } }).values.minutes);
const state = mkdtempSync(join(tmpdir(), 'paws-top-bench-'));
const stall = { ms: 50, count: 20, intervalMs: 500 };
const print = (line: string) => process.stdout.write(`${line}\n`);

/** Resolves once the measurement has begun. */
async function startMeasure(...args: readonly string[]) {
  const env = { ...process.env, XDG_STATE_HOME: state };
  const child = spawn(process.execPath, [cli, 'measure', '--json', ...args], { env });
  const output = text(child.stdout);
  await new Promise((resolve, reject) => {
    child.stderr.on('data', (chunk: Buffer) => chunk.includes('breaking:') && resolve(null));
    void output.then((report) => reject(new Error(`the measurement did not begin: ${report}`)));
  });
  return {
    pid: child.pid ?? 0,
    async finish(): Promise<DrillReport> {
      child.stdin.write('\n');
      await once(child, 'exit');
      return JSON.parse(await output);
    },
  };
}

async function measureStalls(name: string, address: string, endpoint: Endpoint): Promise<void> {
  const run = await startMeasure(address, '--rate', '1000');
  const readCpuMs = cpuMeter([run.pid]);
  const begunAt = Date.now();
  const stalls: { at: number; ms: number }[] = [];
  while (stalls.length < stall.count) {
    await pause(stall.intervalMs);
    const release = endpoint.hold();
    const at = Date.now();
    await pause(stall.ms);
    stalls.push({ at, ms: Date.now() - at });
    release();
  }
  await pause(stall.intervalMs);
  const cpuPercent = (100 * readCpuMs()) / (Date.now() - begunAt);

  const { systems, injectedAt, hostLoad } = await run.finish();
  const [result] = systems;
  const errors = stalls.map(({ at, ms }) => {
    const middleMs = at + ms / 2 - Date.parse(injectedAt ?? '');
    const found = result?.client?.outages.find(
      ({ startMs, durationMs }) => startMs < middleMs && middleMs < startMs + durationMs,
    );
    return Math.abs((found?.durationMs ?? 0) - ms);
  });
  const rate = (1000 * (result?.writes.acked ?? 0)) / ((result?.lane.acked.length ?? 0) * (result?.lane.sliceMs ?? 0));
  const accuracy = `median error ${quantile(errors, 0.5)} ms, largest ${Math.max(...errors)} ms`;
  const load = hostLoad?.overloaded ? '; the machine was overloaded' : '';
  print(`${name}: ${accuracy}; ${cpuPercent.toFixed(0)} % of a core at ${rate.toFixed(0)} writes/s${load}`);
}

async function measureMemory(address: string): Promise<void> {
  const run = await startMeasure(address);
  const samples: number[] = [];
  let peakMb = 0;
  const timer = setInterval(() => {
    peakMb = Math.max(peakMb, memory(run.pid).peakBytes / 1e6 || 0);
  }, 50);
  for (let sample = 0; sample < 20; sample += 1) {
    await pause(minutes * 3_000);
    samples.push(memory(run.pid).residentBytes / 1e6);
  }
  await run.finish();
  clearInterval(timer);

  // The first half is the warm-up. The two medians are a quarter of the time apart.
  const earlierMb = quantile(samples.slice(10, 15), 0.5) ?? 0;
  const laterMb = quantile(samples.slice(15), 0.5) ?? 0;
  const hourMb = peakMb + (Math.max(0, laterMb - earlierMb) / (minutes / 4)) * Math.max(0, 60 - minutes);
  print(
    `memory after ${minutes} min: ${laterMb.toFixed(0)} MB, peak ${peakMb.toFixed(0)} MB; extrapolated to an hour: ${hourMb.toFixed(0)} MB`,
  );
}

const [postgres, redis] = await Promise.all([startShopDatabase(), startRedis()]);
const [toPostgres, toRedis] = await Promise.all([startEndpoint(postgres.port), startEndpoint(redis.port)]);
try {
  await measureStalls('Redis', `redis://127.0.0.1:${toRedis.port}`, toRedis);
  await measureStalls('PostgreSQL', postgresUrl(toPostgres.port), toPostgres);
  if (minutes > 0) await measureMemory(postgresUrl(postgres.port));
} finally {
  toPostgres.close();
  toRedis.close();
  await Promise.all([postgres.stop(), redis.kill()]);
  rmSync(state, { recursive: true, force: true });
}

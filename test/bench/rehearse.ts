/** The time of a rehearsal, the relay's throughput and memory, and what a signal leaves: `npm run bench -- rehearse`. */
import { once } from 'node:events';
import { readdirSync, readFileSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { execa } from 'execa';
import { checkApp } from '../../source/application/app.ts';
import { median } from '../../source/base/median.ts';
import { waitUntil } from '../../source/base/wait.ts';
import { postgresBin } from '../helpers/postgres-server.ts';
import { startPgbouncer } from '../helpers/proxy-servers.ts';
import { cli } from '../helpers/pty.ts';
import { prepareShop, rehearseShop, shopPassword, startShopServers } from '../rehearsal/shops.ts';

const shop = { name: 'ten-statements' };
const pgbench = join(postgresBin, 'pgbench');
const servers = await startShopServers();

function report(name: string, figure: string, isMet: boolean): void {
  process.stdout.write(`${isMet ? 'ok    ' : 'MISSED'}  ${name}: ${figure}\n`);
  if (!isMet) process.exitCode = 1;
}

async function withRelay(use: (url: string, pid: number | undefined) => Promise<void>): Promise<void> {
  const relay = execa(process.execPath, [cli, 'relay', servers.urls.postgres]);
  const [line] = await once(relay.stdout, 'data');
  await use(JSON.parse(String(line)).url, relay.pid).finally(() => relay.stdin.end());
  await relay;
}

async function timeRehearsal(): Promise<void> {
  const { code, ms, trials } = await rehearseShop(servers, shop, 'correct');
  const figure = `${(ms / 1_000).toFixed(1)} s, ${trials.length} trials, exit code ${code}`;
  report('ten statements within 30 s', figure, code === 0 && trials.length === 23 && ms <= 30_000);
}

async function measureRate(url: string): Promise<number> {
  const { stdout } = await execa(pgbench, ['-n', '-c4', '-T4', url]);
  return Number(/^tps = ([\d.]+)/m.exec(stdout)?.[1]);
}

async function compareWithPgbouncer(url: string): Promise<void> {
  const ini = `[databases]\nshop = host=127.0.0.1 port=${servers.postgres.port}\n[pgbouncer]`;
  const pooler = await startPgbouncer(ini, { 'userlist.txt': `"shop" "${shopPassword}"\n` });
  const relayed: number[] = [];
  const pooled: number[] = [];
  try {
    await execa(pgbench, ['-i', '-q', '-s4', servers.urls.postgres]);
    for (let round = 0; round < 3; round++) {
      relayed.push(await measureRate(url));
      pooled.push(await measureRate(`postgres://shop:${shopPassword}@127.0.0.1:${pooler.port}/shop`));
    }
  } finally {
    await pooler.stop();
  }
  const ratio = Number(median(relayed)) / Number(median(pooled));
  const figure = `${ratio.toFixed(2)} (${median(relayed)?.toFixed()} and ${median(pooled)?.toFixed()} tps)`;
  report('pgbench at 0.7 times PgBouncer', figure, ratio >= 0.7);
}

/** The rows pass in both directions at once. The reader starts late, so that the relay has to hold the server back. */
async function measureCopy(url: string, pid: number | undefined): Promise<void> {
  const source = "copy (select repeat('x', 999) from generate_series(1, 1000000)) to stdout";
  const sink = 'create temporary table sink (line text); copy sink from stdin where line is null';
  const script = 'set -o pipefail; "$0" -Xc "$2" "$1" | (sleep 2; "$0" -Xc "$3" "$1")';
  await execa('bash', ['-c', script, join(postgresBin, 'psql'), url, source, sink]);
  const megabytes = (Number(/VmHWM:\s*(\d+)/.exec(readFileSync(`/proc/${pid}/status`, 'utf8'))?.[1]) * 1_024) / 1e6;
  report('COPY of 1 GB under 170 MB', `${megabytes.toFixed()} MB`, megabytes < 170);
}

async function countProcesses(command: readonly string[]): Promise<number> {
  const pids = readdirSync('/proc').filter((name) => /^\d+$/.test(name));
  // A process may end meanwhile.
  const lines = await Promise.all(pids.map((pid) => readFile(`/proc/${pid}/cmdline`, 'utf8').catch(() => '')));
  return lines.filter((line) => line.replaceAll('\0', ' ').includes(command.join(' '))).length;
}

async function checkLeftovers(signal: NodeJS.Signals): Promise<void> {
  const { start, checks, command, origin } = await prepareShop(servers, shop, 'correct');
  const args = [cli, ...start, ...checks, '--', 'sh', '-c', '"$@" & wait', 'sh', ...command];
  const child = execa(process.execPath, args, { reject: false });
  const polling = { intervalMs: 100, timeoutMs: 10_000 };
  const wasUp = await waitUntil(async () => (await checkApp({ url: origin }, 1_000)) === null, polling);
  const signalledAt = performance.now();
  child.kill(signal);
  const isGone = await waitUntil(async () => (await countProcesses(command)) === 0, polling);
  report(`no process after ${signal}`, `${(performance.now() - signalledAt).toFixed()} ms`, wasUp && isGone);
}

try {
  await timeRehearsal();
  await withRelay(compareWithPgbouncer);
  await withRelay(measureCopy);
  await checkLeftovers('SIGINT');
  await checkLeftovers('SIGKILL');
} finally {
  await servers.stop();
}

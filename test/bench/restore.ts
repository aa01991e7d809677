/** A restore beside psql and pg_restore, at a tenth of the size and in full: `npm run bench -- restore [--megabytes 300]`. */
import { mkdtempSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { loadavg, tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { execa } from 'execa';
import { defineForeignStack } from '../helpers/foreign-stack.ts';
import { cli } from '../helpers/pty.ts';
import { resolveImage } from '../platform/images/stand-ins.ts';
import { createOrdersSql } from './orders.ts';

const { values } = parseArgs({ options: { megabytes: { type: 'string', default: '300' } } });
const goals = { time: 1.3, memory: 1.1 };
const project = 'bench-restore';
const peers = { plain: 'psql -q -v ON_ERROR_STOP=1 -d shop', custom: 'pg_restore -d shop' };

const folder = mkdtempSync(join(tmpdir(), `${project}-`));
const run = execa({ cwd: folder, env: { XDG_STATE_HOME: folder }, stdin: 'ignore' });
const exec = (command: string) => run('sh', ['-c', `docker exec -i -u postgres ${project}-db-1 ${command}`]);
const paws = (...args: readonly string[]) =>
  run(process.execPath, ['--require', './usage.cjs', cli, ...args, '--project', project]);
const emptyShop = () => exec("psql -c 'drop database if exists shop' -c 'create database shop'");

/** Both begin with an empty database. The peer's time has neither the removal of old data nor ANALYZE. */
async function measureSeconds(restore: () => Promise<unknown>): Promise<number> {
  await emptyShop();
  const startedAt = performance.now();
  await restore();
  return (performance.now() - startedAt) / 1_000;
}

async function measure(megabytes: number) {
  await emptyShop();
  await exec(`psql shop -c "${createOrdersSql(megabytes)}"`);
  await Promise.all(Object.keys(peers).map((format) => exec(`pg_dump --format=${format} shop > ${format}`)));

  const results = [];
  for (const [format, peer] of Object.entries(peers)) {
    const theirs = await measureSeconds(() => exec(`${peer} < ${format}`));
    const ours = await measureSeconds(() => paws('restore', format, '--database', 'shop', '--yes'));
    const usage: NodeJS.ResourceUsage = JSON.parse(readFileSync(join(folder, 'usage.json'), 'utf8'));
    const size = statSync(join(folder, format)).size / 1e6;
    const cpu = (usage.userCPUTime + usage.systemCPUTime) / 1e6;
    process.stdout.write(
      `${format}, ${size.toFixed()} MB: ${ours.toFixed(1)} s, peer ${theirs.toFixed(1)} s; own CPU ${cpu.toFixed(1)} s, RSS ${(usage.maxRSS / 1_024).toFixed()} MB, load ${loadavg()[0]?.toFixed(1)}\n`,
    );
    results.push({ format, ratio: ours / theirs, memory: usage.maxRSS });
  }
  return results;
}

function report(name: string, ratio: number, goal: number): void {
  process.stdout.write(`${ratio <= goal ? 'ok    ' : 'MISSED'}  ${name}: ${ratio.toFixed(2)} (goal ${goal})\n`);
  if (ratio > goal) process.exitCode = 1;
}

const db = {
  image: await resolveImage('postgres:17'),
  environment: { POSTGRES_PASSWORD: 'bench' },
  ports: ['127.0.0.1::5432'],
};
const stack = defineForeignStack(project, { 'compose.yaml': JSON.stringify({ services: { db } }) });
try {
  writeFileSync(
    join(folder, 'usage.cjs'),
    "process.on('exit', () => require('fs').writeFileSync('usage.json', JSON.stringify(process.resourceUsage())));",
  );
  await stack.start();
  await paws('status', '--wait');
  const small = await measure(Number(values.megabytes) / 10);
  const large = await measure(Number(values.megabytes));
  for (const [index, { format, ratio, memory }] of large.entries()) {
    report(`${format}, time against the peer`, ratio, goals.time);
    report(`${format}, memory against a tenth of the size`, memory / (small[index]?.memory ?? 0), goals.memory);
  }
} finally {
  await stack.end();
  rmSync(folder, { recursive: true });
}

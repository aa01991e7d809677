/**
 * Compares `status` and the idle screen with another build's, on healthy projects whose applications all publish a port.
 * `npm run bench -- services --against OTHER/dist/cli.js`
 */
import { setTimeout as pause } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { execa } from 'execa';
import { defineForeignStack, waitForHealthyReport } from '../helpers/foreign-stack.ts';
import { cli } from '../helpers/pty.ts';
import { resolveImage } from '../platform/images/stand-ins.ts';
import { listen, node, published } from '../stack/services/project.ts';
import { measure } from './measure.ts';
import { createOwnCache } from './own-cache.ts';
import { quantile } from './quantile.ts';
import { printRequestCounts } from './requests.ts';

const { values } = parseArgs({ options: { against: { type: 'string' }, sizes: { type: 'string', default: '5,60' } } });
if (values.against === undefined) {
  process.stderr.write('bench: --against must name another cli.js\n');
  process.exit(64);
}

const project = 'services-bench';
const builds = [values.against, cli];
const rounds = 15;
const goal = 1.05;

function printRow(name: string, [before = 0, after = 0]: readonly number[]): void {
  process.stdout.write(`| ${name} | ${before.toFixed(2)} | ${after.toFixed(2)} | ${(after / before).toFixed(2)} |\n`);
  if (after / before > goal) process.exitCode = 1;
}

/** The first round fills the caches. The order alternates, so that a drift in the machine's speed cancels out. */
async function timeStatus(): Promise<readonly number[]> {
  const subjects = builds.map((path) => ({ path, env: createOwnCache(), times: [] as number[] }));
  for (let round = 0; round <= rounds; round++) {
    for (const { path, env, times } of round % 2 === 0 ? subjects : subjects.toReversed()) {
      const { durationMs } = await execa(process.execPath, [path, 'status', '--project', project], { env });
      if (round > 0) times.push(durationMs);
    }
  }
  return subjects.map(({ times }) => quantile(times, 0.5) ?? 0);
}

async function measureScreen(path: string): Promise<number> {
  const args = [path, '--project', project];
  const live = (screen: string): boolean => /\bOK\b/.test(screen);
  const subject = { name: path, command: process.execPath, args, live, keys: null, quit: 'q', repeatedInput: '1' };
  return (await measure(subject, 60)).ownCpu;
}

process.stdout.write('| | the other build | this build | ratio |\n| --- | --- | --- | --- |\n');
for (const size of values.sizes.split(',').map(Number)) {
  const environment = { DATABASE_URL: 'postgres://postgres:example@db/postgres' };
  const services: Record<string, object> = {
    db: { image: await resolveImage('postgres:17'), environment: { POSTGRES_PASSWORD: 'example' } },
    cache: { image: await resolveImage('redis:7.4'), command: '--protected-mode no' },
  };
  const connect = "require('net').connect(6379, 'cache');";
  for (let index = 0; index < size - 2; index++) {
    const code = index % 2 === 0 ? listen('::') + connect : listen('0.0.0.0');
    services[`web${index}`] = node(code, { ...published, environment, depends_on: ['cache'], restart: 'on-failure' });
  }

  const stack = defineForeignStack(project, { 'compose.yaml': JSON.stringify({ services }) });
  try {
    await stack.start();
    await waitForHealthyReport(project);
    // Discovery is repeated while the containers are new.
    await pause(55_000);
    printRow(`status, ${size} services, ms`, await timeStatus());
    // Running at the same time, both builds meet the same load on the machine.
    printRow(`screen, ${size} services, % CPU`, await Promise.all(builds.map(measureScreen)));
    await printRequestCounts(values.against, cli, ['status', '--project', project]);
  } finally {
    await stack.end();
  }
}

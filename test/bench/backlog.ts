import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import Docker from 'dockerode';
import { execa } from 'execa';
import { waitUntil } from '../../source/base/wait.ts';
import { startGenerator } from '../helpers/log-generator.ts';
import { cli, plainEnvironment } from '../helpers/pty.ts';
import { createOwnCache } from './own-cache.ts';
import { quantile } from './quantile.ts';

/**
 * Compares what `paws-top logs --no-follow` costs in two builds, which take turns, on several kinds of log. It needs no
 * stack. `npm run bench -- backlog --against OTHER/dist/cli.js`; `--only secrets` runs one kind, and `--with=--json`
 * adds a flag.
 */
const { values } = parseArgs({
  options: {
    against: { type: 'string', default: cli },
    rounds: { type: 'string', default: '3' },
    lines: { type: 'string', default: '200000' },
    only: { type: 'string', multiple: true },
    with: { type: 'string', multiple: true, default: [] },
  },
});
const project = 'backlog-bench';
const variables = [
  'POSTGRES_PASSWORD=Vq7mZr2xLp9wTn4k',
  'REDIS_URL=redis://:3f9c1b7e5a2d8046@cache:6379',
  'JWT_SECRET=b41d6e0c97a3f2581c7e',
  'SMTP_PASSWORD=correct-horse-battery',
];
const postgres = '2026-11-23 21:10:57.123 UTC [42] shop@orders app=api';
const mixed = [
  '10.0.0.7 - - [23/Nov/2026:21:10:57 +0000] "GET /orders/{n}?page=2 HTTP/1.1" 200 512 "https://shop.example/cart" "Mozilla/5.0"',
  '{"level":"info","ts":"2026-11-23T21:10:57.123Z","caller":"mvcc/index.go:214","msg":"compact tree index","revision":"{n}"}',
  `${postgres} LOG:  duration: 1.204 ms  statement: SELECT total FROM orders WHERE status = 'paid' AND id = {n}`,
  '\x1b[2m21:10:57\x1b[0m \x1b[32mINF\x1b[0m request done \x1b[36mid=\x1b[0m{n} \x1b[36mstatus=\x1b[0m200',
  '2026-11-23 21:10:57,123 INFO: no action. I am (patroni1), the leader with the lock {n}',
  '    at OrderService.create (/app/node_modules/@shop/orders/dist/service.js:{n}:17)',
  '1:M 23 Nov 2026 21:10:57.123 * {n} changes in 60 seconds. Saving...',
];
const words = [
  `${postgres} FATAL:  password authentication failed for user "u{n}"`,
  'GET https://auth.shop.example:8443/password/reset?user={n} redirects to https://shop.example/login',
  '{"level":"warn","msg":"the token has expired, so ask for the password","url":"https://shop.example/session/{n}"}',
];
const secrets = [
  'cannot connect to postgres://shop:Vq7mZr2xLp9wTn4k@db:5432/shop, attempt {n}',
  '{"level":"debug","msg":"login {n}","user":"ann","password":"hunter-{n}","url":"https://shop.example/login"}',
  'POST /hooks/{n}?token=a81f{n} 200 in 12 ms',
];
/** `share` scales the number of lines. A kind without templates has the lines of the other log benchmarks. */
const kinds = [
  { service: 'flood', templates: [], share: 1 },
  { service: 'mixed', templates: mixed, share: 1 },
  { service: 'words', templates: words, share: 1 },
  { service: 'secrets', templates: secrets, share: 1 },
  { service: 'long', templates: [`${mixed[0]} ${words.join(' ')} `.repeat(120)], share: 1 / 200 },
].filter(({ service }) => values.only?.includes(service) ?? true);

const builds = [values.against, cli].map((path) => ({ path, env: plainEnvironment(createOwnCache()) }));
const folder = mkdtempSync(join(tmpdir(), 'paws-bench-backlog-'));
process.once('exit', () => rmSync(folder, { recursive: true, force: true }));

type Run = { readonly cpuMs: number; readonly elapsedMs: number };

/** The last line of the shell's `times` has the user and system time of its children, such as `0m1.250s 0m0.310s`. */
async function measure({ path, env }: (typeof builds)[number], service: string): Promise<Run> {
  const command = [process.execPath, path, 'logs', service, '--no-follow', '--project', project, ...values.with];
  const { stdout, durationMs } = await execa('bash', ['-ec', '"$@" > output; times', 'bash', ...command], {
    cwd: folder,
    env,
    extendEnv: false,
  });
  const times = [...(stdout.split('\n').at(-1) ?? '').matchAll(/(\d+)m([\d.]+)s/g)];
  const seconds = times.reduce((sum, [, minutes, rest]) => sum + Number(minutes) * 60 + Number(rest), 0);
  return { cpuMs: seconds * 1_000, elapsedMs: durationMs };
}

async function waitForLastLine(container: string, lines: number): Promise<void> {
  const log = new Docker().getContainer(container);
  const last = String(lines - 1).padStart(10, '0');
  const isWritten = async () => (await log.logs({ stdout: true, tail: 1, follow: false })).includes(last);
  if (!(await waitUntil(isWritten, { intervalMs: 300, timeoutMs: 120_000 })))
    throw new Error('the lines were not written within 120 s');
}

function formatMedians(runs: readonly (readonly Run[])[], figure: keyof Run): string {
  const [theirs = 0, ours = 0] = runs.map((ofBuild) => {
    const figures = ofBuild.map((run) => run[figure]);
    return quantile(figures, 0.5) ?? 0;
  });
  return `${theirs.toFixed(0)} | ${ours.toFixed(0)} | ${(ours / theirs).toFixed(2)}`;
}

process.stdout.write('| log | lines | other CPU, ms | own CPU, ms | ratio | other time, ms | own time, ms | ratio |\n');
process.stdout.write(`|${' --- |'.repeat(8)}\n`);
for (const { service, templates, share } of kinds) {
  const history = Math.ceil(Number(values.lines) * share);
  const generator = await startGenerator({ project, service, history, templates, variables });
  try {
    await waitForLastLine(generator.container, history);
    const runs = builds.map((): Run[] => []);
    for (let round = 0; round < Number(values.rounds); round++)
      for (const [index, build] of builds.entries()) runs[index]?.push(await measure(build, service));
    const cells = [service, history, formatMedians(runs, 'cpuMs'), formatMedians(runs, 'elapsedMs')];
    process.stdout.write(`| ${cells.join(' | ')} |\n`);
  } finally {
    await generator.remove();
  }
}

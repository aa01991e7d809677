/**
 * Records cases for the corpus, with the verdict of another build as their baseline:
 *
 *   node test/evidence/corpus/record.ts --against OTHER/dist/cli.js applications [NAME…]
 *   node test/evidence/corpus/record.ts --against OTHER/dist/cli.js clusters [NAME…]
 *   node test/evidence/corpus/record.ts --against OTHER/dist/cli.js links
 *   node test/evidence/corpus/record.ts --against OTHER/dist/cli.js faults        on a running stack with the profile proxy
 *   node test/evidence/corpus/record.ts --against OTHER/dist/cli.js project PROJECT NAME
 *
 * Without names, it records the cases that have no recording yet.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import type { Report } from '../../../source/model/report.ts';
import { defineForeignStack } from '../../helpers/foreign-stack.ts';
import { project as includedProject } from '../../helpers/stack.ts';
import { rolesOf, runChange } from '../changes.ts';
import { postgresService, standbyService } from '../errors/application.ts';
import { broken, healthy } from '../links/services.ts';
import { toComposeFile } from '../links/stack.ts';
import { reportedFaults } from '../reported-faults.ts';
import { type ApplicationCase, applicationCases, toService } from './applications.ts';
import { clusterCases } from './clusters.ts';
import { inspectProject, recordProject } from './observe.ts';
import { listRecordings, toRecordingName } from './recording.ts';

const { values, positionals } = parseArgs({ options: { against: { type: 'string' } }, allowPositionals: true });
const [mode, ...names] = positionals;
/** Long enough for an error or a wait to count as recurring. */
const warmUpMs = 14_000;

const isWanted = (name: string): boolean =>
  names.length > 0 ? names.includes(name) : !listRecordings().includes(name);

async function record(name: string, project: string): Promise<Report> {
  if (values.against === undefined) throw new Error('--against is missing');
  const report = await recordProject(name, project, values.against);
  const lines = report.verdict.reasons.flatMap(({ code, text, evidence = [], fix = [] }) => [
    `${code}: ${text}`,
    evidence,
    fix,
  ]);
  process.stdout.write(
    `${[`${name}: ${report.verdict.level}`, ...lines.flat(), ...(report.evidence?.unchecked ?? [])].join('\n  ')}\n`,
  );
  return report;
}

async function waitForOk(project: string): Promise<Report> {
  for (const deadline = Date.now() + 90_000; ; await sleep(3_000)) {
    const { report } = await inspectProject(project);
    if (report.verdict.level === 'ok') return report;
    if (Date.now() > deadline) throw new Error(`${project} has not recovered: ${JSON.stringify(report.verdict)}`);
  }
}

/** Also follows the fix, if that is a statement, and waits until it has worked. */
async function recordApplication(name: string, application: ApplicationCase): Promise<void> {
  const project = `corpus-${name}`;
  const cache = { image: 'paws-top/redis', command: 'redis-server --protected-mode no' };
  const db = { ...postgresService(), healthcheck: { disable: true } };
  const services = {
    db,
    standby: { ...standbyService, depends_on: [], profiles: ['standby'] },
    web: { ...toService(application), depends_on: [] },
    ...(application.work?.includes('redis.') && { cache }),
  };
  const stack = defineForeignStack(project, { 'compose.yaml': JSON.stringify({ services }) });
  const psql = 'until pg_isready -qh /tmp; do sleep 2; done; psql -h /tmp -d shop -c "$0"';
  const runSql = (sql: string) => stack.compose('exec', '-T', 'db', 'sh', '-c', psql, sql);
  try {
    await stack.start();
    await runSql(`alter database shop owner to shop; set role shop; ${application.sql ?? ''}`);
    if (application.host) await stack.compose('up', '--wait', application.host);
    await stack.compose('up', '--detach', 'web');
    await sleep(warmUpMs);
    const { verdict } = await record(name, project);
    const statement = /run: (.*);/.exec(verdict.reasons.map(({ fix }) => fix).join('\n'))?.[1];
    if (statement === undefined) return;

    await runSql(statement);
    await waitForOk(project);
    process.stdout.write('  the fix has worked\n');
  } finally {
    await stack.end();
  }
}

async function recordFaults(): Promise<void> {
  for (const { title, gap, breaks, changes } of reportedFaults) {
    const name = toRecordingName(title);
    // A fault that only the next failover brings out leaves the verdict OK.
    if (gap !== undefined || breaks === 'redundancy after a failover' || !isWanted(name)) continue;

    const roles = rolesOf(await waitForOk(includedProject));
    try {
      for (const change of changes) await runChange(change, 'apply', roles);
      await sleep(warmUpMs);
      await record(name, includedProject);
    } finally {
      for (const change of changes.toReversed()) await runChange(change, 'undo', roles);
    }
  }
}

async function recordLinks(): Promise<void> {
  const setUps = { 'healthy-links': healthy, 'broken-links': { ...healthy, ...broken } };
  for (const [name, services] of Object.entries(setUps)) {
    if (!isWanted(name)) continue;

    const project = `corpus-${name}`;
    const stack = defineForeignStack(project, { 'compose.yaml': toComposeFile(services) });
    try {
      await stack.start();
      await sleep(2 * warmUpMs);
      await record(name, project);
    } finally {
      await stack.end();
    }
  }
}

async function recordClusters(): Promise<void> {
  for (const [name, { services, steps = [] }] of Object.entries(clusterCases)) {
    if (!isWanted(name)) continue;

    const project = `corpus-${name}`;
    const stack = defineForeignStack(project, { 'compose.yaml': JSON.stringify({ services }) });
    try {
      await stack.start();
      if (steps.length > 0) {
        await sleep(warmUpMs);
        await waitForOk(project);
      }
      for (const step of steps) await stack.compose(...step);
      await sleep(1.5 * warmUpMs);
      await record(name, project);
    } finally {
      await stack.end();
    }
  }
}

if (mode === 'faults') await recordFaults();
else if (mode === 'clusters') await recordClusters();
else if (mode === 'links') await recordLinks();
else if (mode === 'project') await record(names[1] ?? '', names[0] ?? '');
else
  for (const [name, application] of Object.entries(applicationCases))
    if (isWanted(name)) await recordApplication(name, application);

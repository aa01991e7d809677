/** Records the observations of a running stack. */
import { setTimeout as sleep } from 'node:timers/promises';
import { execa } from 'execa';
import { openMonitor } from '../../../source/commands/open-monitor.ts';
import { sampleReport } from '../../../source/evidence/sample-report.ts';
import { problemsOf } from '../../../source/model/finding.ts';
import type { Report } from '../../../source/model/report.ts';
import { connectPlatform } from '../../../source/platform/connect.ts';
import type { ContainerDetails } from '../../../source/platform/container.ts';
import { readLogLines } from '../../../source/platform/log-lines.ts';
import { statementWork } from '../../../source/systems/postgres/work/work.ts';
import { countRedisCommands } from '../../../source/systems/redis/inspection/command-counts.ts';
import { redisInspection } from '../../../source/systems/redis/inspection/inspection.ts';
import { type Recording, saveRecording } from './recording.ts';

/** The findings that a replay makes anew. */
const replayedCode = /\.(?:client-errors|outcome-unknown|requests-failing|client-waiting|recurring-error)$/;

/** What the last inspection asked the servers about failing work. */
const requests = new Map<string, () => Promise<unknown>>();
const { read } = statementWork;
statementWork.read = (access, target, pid) => {
  requests.set(`${access.member.name} ${target.table}`, () => read(access, target, pid));
  return read(access, target, pid);
};
redisInspection.countCommands = (access) => {
  requests.set(access.member.name, () => countRedisCommands(access));
  return countRedisCommands(access);
};

/** Does what `status` does, in this process. */
export async function inspectProject(project: string) {
  requests.clear();
  const flags = { project, host: undefined, cluster: undefined, interval: 1_000, readOnly: false, heartbeat: false };
  const monitor = openMonitor({ flags, env: process.env, timeoutMs: 3_000 });
  const report = await sampleReport(monitor);
  const view = monitor.store.get();
  await monitor.stop();
  if (view?.snapshot.evidence === undefined)
    throw new Error(`${project} could not be inspected: ${JSON.stringify(report.verdict)}`);

  const { evidence, ...snapshot } = view.snapshot;
  return { report, evidence, snapshot };
}

/** Goes on for as long as a single inspection may wait. */
async function repeatRequests(): Promise<Recording['readings']> {
  const readings: Record<string, Recording['readings'][string]> = {};
  const end = Date.now() + (requests.size > 0 ? 14_000 : 4_000);
  while (Date.now() < end) {
    for (const [key, request] of requests)
      readings[key] = [...(readings[key] ?? []), { at: Date.now(), value: await request() }];
    await sleep(1_000);
  }
  return readings;
}

async function readBaseline(project: string, cli: string): Promise<Recording['baseline']> {
  const { stdout } = await execa(process.execPath, [cli, 'status', '--json', '--project', project], { reject: false });
  const { verdict }: Report = JSON.parse(stdout);
  return { level: verdict.level, codes: [...new Set(problemsOf(verdict).map(({ code }) => code))] };
}

/** Leaves out what describes the recording machine. */
function trimDetails(details: ContainerDetails): ContainerDetails {
  const env = Object.entries(details.env).filter(([name]) => /PASS|^(?:DATABASE|REDIS|POSTGRES|PG)/.test(name));
  return { ...details, env: Object.fromEntries(env), argv: [], labels: {}, origin: {}, mounts: [] };
}

/** Saves a recording, and returns the report of the live stack. */
export async function recordProject(name: string, project: string, baselineCli: string): Promise<Report> {
  const { report, evidence, snapshot } = await inspectProject(project);
  const [readings, baseline] = await Promise.all([repeatRequests(), readBaseline(project, baselineCli)]);

  const platform = await connectPlatform({ host: null, env: process.env });
  const containers = (await platform.list()).filter(({ container }) => container.project === project).map(trimDetails);
  const logs: Record<string, readonly string[]> = {};
  const listeners: Record<string, readonly number[]> = {};
  const since = `${Math.floor(snapshot.at / 1_000) - 60}.0`;
  for (const {
    container: { id },
    pid,
  } of containers) {
    // A flooded log must still reach back to the start of the recording.
    const lines = await readLogLines({ platform, id }, { since, tail: 4_000 });
    logs[id] = lines.map(({ at, text }) => `${new Date(at).toISOString()} ${text}`);
    listeners[id] = (await platform.listeningPorts?.({ id, pid })) ?? [];
  }

  const { errors: _errors, explanations: _explanations, contexts: _contexts, ...kept } = evidence;
  const probed = {
    ...kept,
    recurringLogLines: [],
    reasons: evidence.reasons.filter(({ code }) => !replayedCode.test(code)),
  };
  let json = JSON.stringify({ baseline, snapshot, containers, logs, listeners, readings, probed } satisfies Recording);
  for (const [variable, value] of containers.flatMap(({ env }) => Object.entries(env)))
    if (variable.includes('PASSWORD') && value.length >= 12) json = json.replaceAll(value, 'recorded-secret');
  saveRecording(name, json);
  return report;
}

import { setTimeout as pause } from 'node:timers/promises';
import { beforeAll, expect, test } from 'vitest';
import { formatJsonReport } from '../../source/commands/status/status.ts';
import type { Report } from '../../source/model/report.ts';
import { runCli } from '../helpers/cli.ts';
import { startDrill } from '../helpers/drill.ts';
import {
  openVerifiedRecording,
  type PublishedView,
  type RecordingProcess,
  readRecordingSoFar,
  startRecording,
} from '../helpers/recorded.ts';
import { ensureStack, eventually, status } from '../helpers/stack.ts';

/** The drill to run during the recording. For a longer one, set `RECORDED_DRILL="random --seed 7 --steps 20"`. */
const [id = '', ...more] = (process.env.RECORDED_DRILL ?? 'redis-master-kill').split(' ');
const drillTimeoutMs = 170_000 * Number(/--steps (\d+)/.exec(more.join(' '))?.[1] ?? 1);

beforeAll(ensureStack);

type StatusSample = { readonly begun: number; readonly ended: number; readonly report: Report };

/** Records the drill with a process that is then killed with SIGKILL, and collects `status` samples meanwhile. */
async function recordedDrill(): Promise<{
  readonly recorder: RecordingProcess;
  readonly samples: readonly StatusSample[];
  readonly reports: readonly unknown[];
}> {
  const recorder = await startRecording();
  const samples: StatusSample[] = [await takeStableSample(recorder.publishedViews)];
  const drill = startDrill([id, ...more, '--yes', '--json'], drillTimeoutMs);
  let over = false;
  void drill.finished.finally(() => {
    over = true;
  });
  while (!over) {
    samples.push(await takeSample());
    await pause(3_000);
  }
  const reports = reportsOf((await drill.finished).stdout);
  samples.push(await takeStableSample(recorder.publishedViews));
  await eventually(() => readRecordingSoFar(recorder.file).drills.length >= reports.length || null, 10_000);
  await recorder.kill();
  return { recorder, samples, reports };
}

function reportsOf(stdout: string): readonly unknown[] {
  const output = JSON.parse(stdout) as { readonly runs?: readonly unknown[] };
  return output.runs ?? [output];
}

async function takeSample(): Promise<StatusSample> {
  const begun = Date.now();
  const { report } = await status();
  return { begun, ended: Date.now(), report };
}

/** Whether every running member responded. On a busy machine a probe may time out, which varies between samples. */
function allAnswered({ containers, etcd, patroni, redis, sentinel }: Report): boolean {
  const runs = new Set(containers.filter(({ state }) => state === 'running').map(({ name }) => name));
  const databases = patroni?.members.map(({ container, postgres }) => ({ container, reading: postgres.reading }));
  return [etcd, patroni, redis, sentinel, { members: databases }]
    .flatMap((system): readonly { container: string; reading: string }[] => system?.members ?? [])
    .every(({ container, reading }) => reading === 'ok' || !runs.has(container));
}

/** A sample is only compared if nothing changed for this long before and after it, in ms. */
const aroundMs = 1_500;

/** Returns the distinct reports that the monitor served around a sample, without their metrics. */
const servedAround = ({ begun, ended }: StatusSample, served: readonly PublishedView[]): ReadonlySet<string> =>
  new Set(
    served
      .filter(({ at }) => at > begun - aroundMs && at < ended + aroundMs)
      .map(({ report }) => comparableText(report)),
  );

/** Waits for a sample in which the stack is healthy, all members respond and nothing changes. */
const takeStableSample = (served: () => readonly PublishedView[]): Promise<StatusSample> =>
  eventually(async () => {
    const sample = await takeSample();
    if (sample.report.verdict.level !== 'ok' || !allAnswered(sample.report)) return null;
    await eventually(() => (served().at(-1)?.at ?? 0) >= sample.ended + aroundMs || null, 10_000);
    return servedAround(sample, served()).size === 1 ? sample : null;
  }, 40_000);

const metricFields = new Set(
  `at ageMs cpuPercent memoryBytes receivedBytesPerSecond sentBytesPerSecond uptimeMs latencyMs raftIndex appliedIndex lag
  lagBytes dbBytes tps connections sizeBytes offset opsPerSecond clients tookMs`.split(/\s+/),
);

/** Serialises a report without its metrics, which differ between samples. */
function comparableText(whole: Report): string {
  // Each process inspects at its own times. What an inspection finds wrong is compared through the verdict.
  const { evidence: _, ...report }: Report = JSON.parse(formatJsonReport(whole));
  const sample = report.containers.every(({ state }) => state === 'running') ? report : essentials(report);
  return JSON.stringify(sample, (key, value: unknown) => {
    if (metricFields.has(key)) return undefined;
    return typeof value === 'string' ? value.replace(/\d+(\.\d+)? ?(ms|s|B|k|M)\b/g, '…') : value;
  });
}

/** Keeps only the key fields. A running monitor remembers a stopped member's last data, which a new process lacks. */
function essentials({ stack, verdict, containers, etcd, patroni, redis, sentinel }: Report) {
  return {
    ...{ stack, level: verdict.level, levels: [etcd, patroni, redis, sentinel].map((system) => system?.verdict) },
    containers: containers.map(({ name, state, exitCode }) => ({ name, state, exitCode })),
    etcd: [etcd?.leader, etcd?.quorum],
    patroni: [patroni?.leader, patroni?.writable, patroni?.canLose],
    redis: [redis?.master, redis?.canLose],
    sentinel: sentinel?.quorum,
  };
}

test('each second of a killed recording matches what the monitor served and what status reported', {
  timeout: drillTimeoutMs + 60_000,
}, async () => {
  const { recorder, samples, reports } = await recordedDrill();
  const { recording, reportAt } = openVerifiedRecording(recorder);
  const { from, to } = recording.past.range ?? { from: 0, to: 0 };
  expect(recording.drills).toEqual(reports);

  // A sample can only be compared if nothing changed around it.
  const served = recorder.publishedViews();
  let compared = 0;
  for (const sample of samples) {
    const around = servedAround(sample, served);
    if (around.size !== 1 || !allAnswered(sample.report)) continue;
    expect([...around]).toEqual([comparableText(sample.report)]);
    compared += 1;
  }
  expect(compared).toBeGreaterThanOrEqual(2);

  for (const share of [0.1, 0.5, 1]) {
    const at = Math.floor(from + share * (to - from));
    const args = ['--at', new Date(at).toISOString(), '--json'];
    const whole = `${formatJsonReport(reportAt(at))}\n`;
    expect((await runCli(['status', '--from', recorder.file, ...args])).stdout).toBe(whole);
  }
  const output = await runCli(['drill', '--history', '--from', recorder.file]);
  expect([output.code, output.stderr]).toEqual([0, '']);
  process.stdout.write(
    `  ${Math.round((to - from) / 1_000)} s recorded, ${served.length} views, ${recording.events.length} events, ${samples.length} status samples, ${compared} compared\n`,
  );
});

import { setTimeout as pause } from 'node:timers/promises';
import { beforeAll, expect, test } from 'vitest';
import type { Report } from '../../source/stack/report.ts';
import { runCli } from '../helpers/cli.ts';
import { startDrill } from '../helpers/drill.ts';
import { openServed, type RecordingProcess, type Served, soFar, startRecording } from '../helpers/recorded.ts';
import { ensureStack, eventually, status } from '../helpers/stack.ts';

/** The drill to run during the recording. For a longer one, set `RECORDED_DRILL="random --seed 7 --steps 20"`. */
const [id = '', ...more] = (process.env.RECORDED_DRILL ?? 'redis-master-kill').split(' ');
const patienceMs = 170_000 * Number(/--steps (\d+)/.exec(more.join(' '))?.[1] ?? 1);

beforeAll(ensureStack);

type Look = { readonly begun: number; readonly ended: number; readonly report: Report };

/** Records the drill with a process that is then killed with SIGKILL, and collects `status` samples meanwhile. */
async function recordedDrill(): Promise<{
  readonly recorder: RecordingProcess;
  readonly looks: readonly Look[];
  readonly reports: readonly unknown[];
}> {
  const recorder = await startRecording();
  const looks: Look[] = [await quietLook(recorder.served)];
  const drill = startDrill([id, ...more, '--yes', '--json'], patienceMs);
  let over = false;
  void drill.finished.finally(() => {
    over = true;
  });
  while (!over) {
    looks.push(await look());
    await pause(3_000);
  }
  const reports = reportsOf((await drill.finished).stdout);
  looks.push(await quietLook(recorder.served));
  await eventually(() => soFar(recorder.file).drills.length >= reports.length || null, 10_000);
  await recorder.kill();
  return { recorder, looks, reports };
}

function reportsOf(stdout: string): readonly unknown[] {
  const told = JSON.parse(stdout) as { readonly runs?: readonly unknown[] };
  return told.runs ?? [told];
}

async function look(): Promise<Look> {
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
const servedAround = ({ begun, ended }: Look, served: readonly Served[]): ReadonlySet<string> =>
  new Set(
    served.filter(({ at }) => at > begun - aroundMs && at < ended + aroundMs).map(({ report }) => agreed(report)),
  );

/** Waits for a sample in which the stack is healthy, all members respond and nothing changes. */
const quietLook = (served: () => readonly Served[]): Promise<Look> =>
  eventually(async () => {
    const seen = await look();
    if (seen.report.verdict.level !== 'ok' || !allAnswered(seen.report)) return null;
    await eventually(() => (served().at(-1)?.at ?? 0) >= seen.ended + aroundMs || null, 10_000);
    return servedAround(seen, served()).size === 1 ? seen : null;
  }, 40_000);

const measured = new Set(
  `at ageMs cpuPercent memoryBytes receivedBytesPerSecond sentBytesPerSecond uptimeMs latencyMs raftIndex appliedIndex lag
  lagBytes dbBytes tps connections sizeBytes offset opsPerSecond clients tookMs`.split(/\s+/),
);

/** Serialises a report without its metrics, which differ between samples. */
function agreed(report: Report): string {
  const seen = report.containers.every(({ state }) => state === 'running') ? report : essentials(report);
  return JSON.stringify(seen, (key, value: unknown) => {
    if (measured.has(key)) return undefined;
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
  timeout: patienceMs + 60_000,
}, async () => {
  const { recorder, looks, reports } = await recordedDrill();
  const { recording, reportAt } = openServed(recorder);
  const { from, to } = recording.past.range ?? { from: 0, to: 0 };
  expect(recording.drills).toEqual(reports);

  // A sample can only be compared if nothing changed around it.
  const served = recorder.served();
  let compared = 0;
  for (const seen of looks) {
    const around = servedAround(seen, served);
    if (around.size !== 1 || !allAnswered(seen.report)) continue;
    expect([...around]).toEqual([agreed(seen.report)]);
    compared += 1;
  }
  expect(compared).toBeGreaterThanOrEqual(2);

  for (const share of [0.1, 0.5, 1]) {
    const at = Math.floor(from + share * (to - from));
    const words = ['--at', new Date(at).toISOString(), '--json'];
    const whole = `${JSON.stringify(reportAt(at), null, 2)}\n`;
    expect((await runCli(['status', '--from', recorder.file, ...words])).stdout).toBe(whole);
  }
  const told = await runCli(['drill', '--history', '--from', recorder.file]);
  expect([told.code, told.stderr]).toEqual([0, '']);
  process.stdout.write(
    `  ${Math.round((to - from) / 1_000)} s recorded, ${served.length} views, ${recording.events.length} events, ${looks.length} looks of others, ${compared} in quiet\n`,
  );
});

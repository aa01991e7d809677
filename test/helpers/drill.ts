import { execFileSync, spawn } from 'node:child_process';
import { mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { onTestFinished, vi } from 'vitest';
import { isProcessRunning } from '../../source/base/process/is-running.ts';
import type { MeasuredSystem } from '../../source/model/drills/ledger.ts';
import type { DrillReport, SystemDrillResult } from '../../source/model/drills/report.ts';
import { projectStateDir, stackStateDir } from '../../source/platform/state-dir.ts';
import { markersSql } from './markers.ts';
import { cli, plainEnvironment } from './pty.ts';
import { containerOf, docker, eventually, project, projectArgs } from './stack.ts';

export type DrillProcessResult = {
  /** The exit code, or 128 + n if an uncaught signal ended the process, as in a shell. */
  readonly code: number;
  /** null if the process printed no report. */
  readonly report: DrillReport | null;
  readonly stdout: string;
  readonly stderr: string;
  readonly ms: number;
};

export type RunningDrill = {
  readonly pid: number;
  signal(name: NodeJS.Signals): void;
  /** Returns the progress output (stderr) so far. */
  stderrSoFar(): string;
  /** Sends SIGINT, like Ctrl+C, unless the process has exited. Resolves when it has exited. */
  end(): Promise<void>;
  /** Resolves once the progress output matches. Rejects if the process exits first, or after `withinMs`. */
  waitForOutput(condition: RegExp, withinMs?: number): Promise<void>;
  readonly finished: Promise<DrillProcessResult>;
};

/** Longer than any drill takes. After this the drill is interrupted with SIGINT, so that it heals its faults. */
const defaultTimeoutMs = 200_000;

/** Starts `paws-top drill` on the test stack without a terminal, as in CI. */
export function startDrill(args: readonly string[], timeoutMs = defaultTimeoutMs): RunningDrill {
  const begun = performance.now();
  const child = spawn(process.execPath, [cli, 'drill', ...args, ...projectArgs], {
    env: plainEnvironment(testProcessMarker),
    stdio: ['ignore', 'pipe', 'pipe'],
  });
  const timer = setTimeout(() => child.kill('SIGINT'), timeoutMs);
  let stdout = '';
  let stderr = '';
  let ended = false;
  const listeners = new Set<() => void>();
  const notifyListeners = () => {
    for (const listener of listeners) listener();
  };
  // A chunk may end in the middle of a character.
  child.stdout.setEncoding('utf8').on('data', (chunk: string) => {
    stdout += chunk;
  });
  child.stderr.setEncoding('utf8').on('data', (chunk: string) => {
    stderr += chunk;
    notifyListeners();
  });
  const finished = new Promise<DrillProcessResult>((resolve, reject) => {
    child.once('error', reject);
    child.once('close', (code, signal) => {
      clearTimeout(timer);
      ended = true;
      notifyListeners();
      const number = signal === null ? 0 : 128 + ({ SIGKILL: 9, SIGINT: 2, SIGTERM: 15 }[signal as string] ?? 0);
      const [report, ms] = [parseReport(stdout), performance.now() - begun];
      if (report !== null) process.stdout.write(`${formatSummary(report)} ${Math.round(ms / 1000)} s in total\n`);
      resolve({ code: code ?? number, report, stdout, stderr, ms });
    });
  });
  return {
    pid: child.pid ?? 0,
    signal: (name) => void child.kill(name),
    stderrSoFar: () => stderr,
    async end() {
      if (!ended) child.kill('SIGINT');
      // `stopProcess` would also kill the watchdog, which heals what the drill leaves.
      const killTimer = setTimeout(() => child.kill('SIGKILL'), 50_000);
      await finished.finally(() => clearTimeout(killTimer));
    },
    waitForOutput: (condition, withinMs = 60_000) =>
      new Promise((resolve, reject) => {
        const settle = (finish: () => void) => {
          clearTimeout(timeoutTimer);
          listeners.delete(checkOutput);
          finish();
        };
        const checkOutput = () => {
          if (condition.test(stderr)) settle(resolve);
          else if (ended) settle(() => reject(new Error(`the drill exited without printing ${condition}:\n${stderr}`)));
        };
        const timeoutTimer = setTimeout(
          () =>
            settle(() => reject(new Error(`timed out after ${withinMs} ms waiting for ${condition} in\n${stderr}`))),
          withinMs,
        );
        listeners.add(checkOutput);
        checkOutput();
      }),
    finished,
  };
}

/** Runs one drill non-interactively to completion. */
export const drill = (id: string, ...flags: readonly string[]): Promise<DrillProcessResult> =>
  startDrill([id, '--yes', '--json', ...flags]).finished;

/** Runs one drill and requires a report. Throws with the program's output if there is none. */
export async function runDrillWithReport(
  id: string,
  ...flags: readonly string[]
): Promise<DrillProcessResult & { report: DrillReport }> {
  const run = await drill(id, ...flags);
  if (run.report === null) throw new Error(`no report, exit ${run.code}:\n${run.stdout}${run.stderr}`);
  return { ...run, report: run.report };
}

/** Parses the first drill report from JSON output. Returns null if the output is not JSON. */
function parseReport(text: string): DrillReport | null {
  try {
    const value = JSON.parse(text) as DrillReport | { readonly runs: readonly DrillReport[] };
    return 'runs' in value ? (value.runs[0] ?? null) : value;
  } catch {
    return null;
  }
}

export function resultOf(report: DrillReport, system: MeasuredSystem): SystemDrillResult {
  const result = report.systems.find((candidate) => candidate.system === system);
  if (result === undefined) throw new Error(`${report.drill} has no result for ${system}: ${report.why}`);
  return result;
}

/** Formats a summary of a drill run for the test log. */
function formatSummary({ drill: id, verdict, why, systems }: DrillReport): string {
  const lines = systems.map(({ system, phases, outageMs, writes, predicted, twoPrimariesMs }) =>
    [
      `  ${system}: writable ${phases.writableMs} ms (predicted ${predicted.minMs}–${predicted.maxMs})`,
      `redundant ${phases.redundantMs}, outage ${outageMs}, lost ${writes.lost} of ${writes.acked}`,
      `via old ${JSON.stringify(writes.viaOldPrimary)}, split brain ${twoPrimariesMs}`,
    ].join(', '),
  );
  return [`${id}: ${verdict}. ${why}`, ...lines].join('\n');
}

/** Runs a shell command in a member's container, whose environment has the passwords, and returns its output. */
export async function execInService(service: string, script: string): Promise<string> {
  const container = await containerOf(service);
  const exec = await container.exec({
    Cmd: ['timeout', '10', 'sh', '-c', script],
    AttachStdout: true,
    AttachStderr: true,
    Tty: true,
  });
  // The engine does not always report the end of a command whose container dies with it.
  const stream = await exec.start({ Tty: true, abortSignal: AbortSignal.timeout(12_000) });
  let output = '';
  for await (const chunk of stream) output += String(chunk);
  const { ExitCode } = await exec.inspect();
  if (ExitCode !== 0) throw new Error(`${service}: exit ${ExitCode}: ${output}`);
  return output.replaceAll('\r\n', '\n').trim();
}

/** Runs SQL on a member's PostgreSQL over TCP, like an ordinary client. */
export const sql = (service: string, statement: string): Promise<string> =>
  execInService(
    service,
    `PGCONNECT_TIMEOUT=2 PGPASSWORD=$PATRONI_SUPERUSER_PASSWORD psql -XAtq -P pager=off -h 127.0.0.1 -U "$PATRONI_SUPERUSER_USERNAME" -d postgres -c "${statement}"`,
  );

/**
 * Gives the current test a state directory of its own, and returns it. A test that abandons a fault needs one, because
 * every paws-top heals the abandoned faults of all projects in its state directory when it starts.
 */
export function usePrivateStateDir(): string {
  const folder = mkdtempSync(join(tmpdir(), 'paws-top-state-'));
  const previous = process.env.XDG_STATE_HOME;
  vi.stubEnv('XDG_STATE_HOME', folder);
  onTestFinished(() => {
    vi.stubEnv('XDG_STATE_HOME', previous);
    rmSync(folder, { recursive: true, force: true });
  });
  return folder;
}

/** Lists the files of the fault journal. */
export function journalFiles(): readonly string[] {
  const folder = join(projectStateDir(process.env, project), 'faults');
  try {
    return readdirSync(folder)
      .filter((name) => name.endsWith('.json'))
      .map((name) => join(folder, name));
  } catch {
    return []; // no fault was ever injected
  }
}

/** Describes everything that a drill failed to clean up on the test stack. Gives the watchdog time to exit. */
export async function findDrillLeftovers(): Promise<readonly string[]> {
  const patroni = ['patroni1', 'patroni2', 'patroni3'];
  const redis = ['redis1', 'redis2', 'redis3'];
  // Check only ledger keys: a running monitor may write heartbeat keys, which have their own test.
  const keys = `REDISCLI_AUTH=$REDIS_PASSWORD redis-cli --scan --pattern 'paws-top:ledger:*'`;
  const filters = { label: [`paws-top.helper=${project}`] };
  const found = await Promise.all([
    ...patroni.map(async (name) => ((await sql(name, markersSql('ledger'))) === '' ? [] : [`test writes on ${name}`])),
    ...redis.map(async (name) => lines(await execInService(name, keys)).map((key) => `key ${key} on ${name}`)),
    execInService('etcd1', 'etcdctl get --prefix paws-top/ --keys-only').then(lines),
    docker.listContainers({ all: true, filters }).then((all) => all.map(({ Names }) => `container ${Names.join()}`)),
    ...patroni.map(async (name) => {
      const { NetworkSettings } = await (await containerOf(name)).inspect();
      const networks = Object.keys(NetworkSettings.Networks);
      return networks.length === 1 ? [] : [`${name} is on ${networks.join(', ')}`];
    }),
    ...['drilling', 'healing'].map(async (lock) => liveLockHolders(lock).map((name) => `lock ${lock}/${name}`)),
    Promise.resolve(journalFiles()),
    eventually(() => (markedProcesses().length === 0 ? [] : null), 15_000).catch(() =>
      markedProcesses().map((pid) => `process ${pid}`),
    ),
  ]);
  return found.flat();
}

const lines = (text: string): readonly string[] => text.split('\n').filter(Boolean);

/** Lists a lock's live holders. Entries of dead processes block nothing, and the next process removes them. */
function liveLockHolders(lock: string): readonly string[] {
  try {
    return readdirSync(join(stackStateDir(process.env, project), lock)).filter((name) =>
      isProcessRunning(Number.parseInt(name, 10)),
    );
  } catch {
    return []; // the lock was never taken
  }
}

/** An environment marker for processes that a test starts. Their children, including the watchdog, inherit it. */
export const testProcessMarker = { PAWS_TOP_TESTED_BY: String(process.pid) };

/** Lists the running processes that have the marker. Their arguments cannot be used: a process title overwrites them. */
export function markedProcesses(): readonly number[] {
  // macOS has no /proc. Its ps prints the environment with -E, and that of Linux with e (ps(1)).
  const selection = process.platform === 'darwin' ? '-axwwE' : 'axwwe';
  const options = { encoding: 'utf8', env: { PATH: process.env.PATH }, maxBuffer: 2 ** 26 } as const;
  const processes = lines(execFileSync('ps', [selection, '-o', 'pid=,command='], options));
  const marker = `PAWS_TOP_TESTED_BY=${testProcessMarker.PAWS_TOP_TESTED_BY}`;
  return processes.filter((line) => line.split(' ').includes(marker)).map((line) => Number.parseInt(line, 10));
}

import { Worker } from 'node:worker_threads';
import {
  type RegexSpec,
  type SearchControlArray,
  type SearchFailure,
  type SearchJobInput,
  type SearchJobResult,
  searchControlIndex,
} from './finder-jobs.ts';

/** How much CPU time matching one line may take. The limit is lower once a newer search has superseded the job. */
const lineTimeoutMs = { wanted: 1000, superseded: 250 };
/** A worker that does not start a job within this much CPU time is considered hung. */
const startTimeoutMs = 10_000;
const pollIntervalMs = 50;

/** The search worker. It is started by the first job and replaced if it hangs. */
export type SearchThread = {
  /** Runs one job at a time and never rejects. `isNewWorker` is true if the worker is new and has no state from earlier jobs. */
  run(expression: RegexSpec, makeWork: (isNewWorker: boolean) => SearchJobInput): Promise<SearchJobResult>;
  /** Cancels the current job. The worker returns its partial results before it tests the next line. */
  supersede(): void;
  close(): void;
};

export type SearchThreadOptions = {
  /** Whether a pending job keeps the process from exiting. */
  readonly keepsAlive: boolean;
  /** The clock for the time limits. */
  readonly readCpuMs?: (() => number) | undefined;
};

/** Returns the CPU time of the whole process, because `worker.cpuUsage` does not answer while native code runs. */
function readProcessCpuMs(): number {
  const { user, system } = process.cpuUsage();
  return (user + system) / 1000;
}

export function createSearchThread({ keepsAlive, readCpuMs = readProcessCpuMs }: SearchThreadOptions): SearchThread {
  // Two integers are shared with the worker. It writes the number of the line that it tests to `line` (0 until it
  // starts), and gives up its job when `generation` changes.
  const control: SearchControlArray = new Int32Array(new SharedArrayBuffer(searchControlIndex.length * 4));
  let worker: Worker | null = null;
  let isClosed = false;
  let pendingJob: { readonly resolve: (result: SearchJobResult) => void; readonly watchdog: NodeJS.Timeout } | null =
    null;
  let isSuperseded = false;

  function settleJob(result: SearchJobResult): void {
    if (pendingJob === null) return;
    const { resolve, watchdog } = pendingJob;
    pendingJob = null;
    clearInterval(watchdog);
    worker?.unref();
    resolve(result);
  }

  function abandon(failure: SearchFailure): void {
    const abandoned = worker;
    worker = null;
    void abandoned?.terminate();
    settleJob({ kind: 'failed', failure });
  }

  /** Watchdog for the worker. Only CPU time without progress counts, so waiting for a busy machine is no hang. */
  function startWatchdog(): NodeJS.Timeout {
    let lastLine = 0;
    let since = readCpuMs();

    const checkProgress = () => {
      const line = Atomics.load(control, searchControlIndex.line);
      const now = readCpuMs();
      if (line !== lastLine) {
        lastLine = line;
        since = now;
      }

      const lineLimit = isSuperseded ? lineTimeoutMs.superseded : lineTimeoutMs.wanted;
      const limit = line === 0 ? startTimeoutMs : lineLimit;
      if (now - since >= limit) abandon(isSuperseded ? 'superseded' : 'slow');
    };

    return setInterval(checkProgress, pollIntervalMs).unref();
  }

  function start(): Worker {
    const started = startWorker(control);
    // A worker that ends by itself is assumed to have hit its memory limit. Late events from an abandoned worker are
    // ignored, because they must not affect its replacement.
    const onEnd = (): void => {
      if (worker === started) abandon('too-complex');
    };
    started.on('message', (result: SearchJobResult) => {
      if (worker === started) settleJob(result);
    });
    started.on('error', onEnd);
    started.on('exit', onEnd);
    return started;
  }

  return {
    run(expression, makeWork) {
      if (isClosed) return Promise.resolve({ kind: 'failed', failure: 'closed' });

      const isNewWorker = worker === null;
      const activeWorker = worker ?? start();
      worker = activeWorker;
      isSuperseded = false;
      Atomics.store(control, searchControlIndex.line, 0);

      const generation = Atomics.load(control, searchControlIndex.generation);
      activeWorker.postMessage({ generation, expression, work: makeWork(isNewWorker) });
      if (keepsAlive) activeWorker.ref();
      return new Promise((resolve) => {
        pendingJob = { resolve, watchdog: startWatchdog() };
      });
    },
    supersede() {
      isSuperseded = true;
      Atomics.add(control, searchControlIndex.generation, 1);
    },
    close() {
      isClosed = true;
      abandon('closed');
    },
  };
}

function startWorker(control: SearchControlArray): Worker {
  // The worker file is next to this module, both in the bundle and in the source tree.
  const name = import.meta.url.endsWith('.ts') ? './finder-worker.ts' : './finder-worker.js';
  const worker = new Worker(new URL(name, import.meta.url), {
    name: 'finder',
    workerData: control,
    resourceLimits: { maxOldGenerationSizeMb: 32, maxYoungGenerationSizeMb: 4 },
    // The worker must not write to the terminal, and needs none of the process's flags or secrets.
    stdout: true,
    stderr: true,
    execArgv: [],
    env: {},
  });
  worker.unref();
  return worker;
}

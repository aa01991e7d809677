import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { parseEnv } from 'node:util';
import { expect, onTestFinished } from 'vitest';
import type { Report } from '../../source/model/report.ts';
import { type OpenedRecording, openRecording } from '../../source/monitor/recording/recording.ts';
import { createFrameDecompressor, decompressJson } from '../../source/monitor/recording/recording-compression.ts';
import { openRecordingFile, recordKinds } from '../../source/monitor/recording/recording-file.ts';
import { secretsFilePath } from '../../source/platform/compose/secrets.ts';
import { assessSnapshot as assess } from '../../source/stack/assess.ts';
import { plainEnvironment } from './pty.ts';
import { eventually, project } from './stack.ts';
import { createTestFolder } from './temporary-folder.ts';

/** One view published by the monitor of a recording process. */
export type PublishedView = { readonly at: number; readonly report: Report; readonly events: number };

export type RecordingProcess = {
  readonly file: string;
  publishedViews(): readonly PublishedView[];
  /** Kills the process with SIGKILL to simulate a power failure. Resolves when it has exited. */
  kill(): Promise<void>;
};

/** Starts a process that records the test stack and also logs each view it publishes. Resolves once the stack is healthy. */
export async function startRecording(): Promise<RecordingProcess> {
  const folder = createTestFolder();
  const [file, kept] = [join(folder, 'recording'), join(folder, 'served')];
  const child = spawn(process.execPath, [join(import.meta.dirname, 'serving-recorder.ts'), file, kept, project], {
    env: plainEnvironment(),
    stdio: ['ignore', 'ignore', 'inherit'],
  });
  const ended = once(child, 'exit');
  onTestFinished(() => void child.kill('SIGKILL'));
  const publishedViews = (): readonly PublishedView[] =>
    readFileSync(kept, 'utf8')
      .split('\n')
      .slice(0, -1)
      .map((line) => JSON.parse(line) as PublishedView);
  await eventually(() => publishedViews().at(-1)?.report.verdict.level === 'ok' || null, 20_000);
  return {
    file,
    publishedViews,
    async kill() {
      child.kill('SIGKILL');
      await ended;
    },
  };
}

/** Opens the recording of a killed process, and asserts that every second matches what the process published. */
export function openVerifiedRecording({ file, publishedViews: all }: RecordingProcess): {
  readonly recording: OpenedRecording;
  reportAt(at: number): Report;
} {
  const recording = openRecording(file);
  onTestFinished(() => recording.close());
  const served = all();
  const { past, events } = recording;
  const { from, to } = past.range ?? { from: 0, to: 0 };
  expect(from).toBe(served[0]?.at);
  expect((served.at(-1)?.at ?? 0) - to).toBeLessThanOrEqual(1_000);
  expect(to - from).toBeGreaterThan(5_000);
  const reportAt = (at: number): Report => {
    const snapshot = past.snapshotAt(at);
    if (snapshot === null) throw new Error(`no snapshot at ${at}`);
    return assess(snapshot);
  };
  const different: number[] = [];
  let nth = 0;
  for (let second = Math.ceil(from / 1_000) * 1_000; second <= to; second += 1_000) {
    while ((served[nth + 1]?.at ?? Number.POSITIVE_INFINITY) <= second) nth += 1;
    if (JSON.stringify(reportAt(second)) !== JSON.stringify(served[nth]?.report)) different.push(second);
  }
  expect(different).toEqual([]);
  expect(events.length).toBeGreaterThanOrEqual(served.findLast(({ at }) => at <= to)?.events ?? 1);
  expect(new Set(events.map((event) => event.id)).size).toBe(events.length);
  expectNoSecrets(file);
  return { recording, reportAt };
}

/** Reads the drills and events recorded so far, even while the file is being written. */
export function readRecordingSoFar(file: string): Pick<OpenedRecording, 'drills' | 'events'> {
  const recording = openRecording(file);
  recording.close();
  return recording;
}

/** Returns the whole content of a recording, decompressed. */
function textOf(path: string): string {
  const file = openRecordingFile(path);
  const texts: string[] = [];
  let unpack = createFrameDecompressor();
  file.scan(
    ({ kind }, payload) => {
      const key = kind === recordKinds.key;
      if (key) unpack = createFrameDecompressor();
      if (key || kind === recordKinds.delta) texts.push(Buffer.from(unpack(key, payload).bytes).toString('latin1'));
      else texts.push(kind === recordKinds.meta ? payload.toString() : JSON.stringify(decompressJson(payload)));
    },
    () => {},
  );
  file.close();
  return texts.join('\n');
}

function expectNoSecrets(path: string): void {
  const secrets = Object.values(parseEnv(readFileSync(secretsFilePath(process.env, project), 'utf8'))).filter(
    (secret) => secret !== undefined,
  );
  expect(secrets.length).toBeGreaterThan(3);
  const text = textOf(path);
  expect(text).toContain(`"stack":"${project}"`);
  const forms = secrets.flatMap((secret) => [
    secret,
    encodeURIComponent(secret),
    Buffer.from(secret).toString('base64').slice(0, -3),
  ]);
  expect(forms.filter((form) => text.includes(form))).toEqual([]);
}

/** `doctor --bundle FILE`: packs what a bug report needs into one archive. */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { gzipSync } from 'node:zlib';
import { checkOutputPath } from '../../base/atomic-file.ts';
import { debug } from '../../base/debug.ts';
import { errorCodeOf, StackError, toProblem } from '../../base/errors.ts';
import { recordOrEmpty } from '../../base/fields.ts';
import { formatBytes, sanitizeLine } from '../../base/format.ts';
import { pause, whenAborted } from '../../base/wait.ts';
import { sampleReport } from '../../evidence/sample-report.ts';
import type { Snapshot } from '../../model/snapshot.ts';
import { startRecorder } from '../../monitor/recording/recorder.ts';
import { describeFileError } from '../../monitor/recording/recorder-file.ts';
import { createTarArchive } from '../../platform/tar.ts';
import { systemNames } from '../../systems/by-system.ts';
import type { Diagnosis } from '../../systems/contract/diagnosis/check.ts';
import type { CommandDependencies } from '../command-dependencies.ts';
import { describeSystem, readDebugLog } from '../debug/start.ts';

type BundleFile = { readonly name: string; readonly description: string; readonly content: Buffer };
type Recording = { readonly content: Buffer; readonly snapshot: Snapshot | undefined };

/** How the doctor ended. A bundle is most useful if it failed. */
export type DoctorOutcome = { readonly diagnosis: Diagnosis } | { readonly error: unknown };

const recordingMs = 3_000;

const fileExistsError = (path: string): StackError =>
  new StackError('usage.file-exists', `${path} already exists; remove it or choose another file name`);

/** Fails before the checks run, if the bundle could not be written after them. @throws StackError `usage` */
export async function checkBundlePath(path: string): Promise<void> {
  const { exists, obstacle } = await checkOutputPath(path);
  if (obstacle !== null) throw new StackError('usage.file-not-writable', `cannot write the bundle: ${obstacle}`);
  if (exists) throw fileExistsError(path);
}

/** Writes the bundle and lists its files on stderr. Returns false if the user interrupted it. @throws StackError */
export async function writeBundle(
  path: string,
  outcome: DoctorOutcome,
  dependencies: CommandDependencies,
): Promise<boolean> {
  const { stderr, version } = dependencies;
  if ('error' in outcome) debug?.writeError('run', 'the doctor failed', outcome.error);

  stderr.write(`recording the stack for ${recordingMs / 1_000} s\n`);
  const recording = await recordStack(dependencies);
  if (recording === null) return false;

  const files: readonly BundleFile[] = [
    {
      name: 'versions.json',
      description: 'the versions of paws-top, Node.js, the system, the platform and the members',
      content: toJson(listVersions(version(), recording.snapshot)),
    },
    { name: 'doctor.json', description: "the doctor's findings", content: toJson(describeOutcome(outcome)) },
    { name: 'recording.paws', description: 'the state of the stack, for paws-top replay', content: recording.content },
    { name: 'debug.log', description: 'the decisions and requests of this run', content: readDebugLog() },
  ];
  await writeArchive(path, files);
  stderr.write(formatContents(path, files));
  return true;
}

/** Returns null if the user interrupted it. */
async function recordStack(dependencies: CommandDependencies): Promise<Recording | null> {
  const { openMonitor, createInterruptSignal, version } = dependencies;
  const interrupted = createInterruptSignal();
  const monitor = await openMonitor(false);
  const folder = mkdtempSync(join(tmpdir(), 'paws-top-bundle-'));
  process.once('exit', () => rmSync(folder, { recursive: true, force: true }));

  const path = join(folder, 'recording.paws');
  const failures: StackError[] = [];
  const onEnd = (error: StackError): void => void failures.push(error);
  const recorder = startRecorder({ path, store: monitor.store, now: Date.now, version: version(), onEnd });
  await Promise.race([sampleReport(monitor), whenAborted(interrupted)]);
  monitor.start();
  await pause(recordingMs, interrupted);

  const snapshot = monitor.store.get()?.snapshot;
  await Promise.all([recorder.stop(), monitor.stop()]);
  if (failures[0] !== undefined) throw failures[0];
  return interrupted.aborted ? null : { content: readFileSync(path), snapshot };
}

function listVersions(pawsTop: string, snapshot: Snapshot | undefined): object {
  const members: object[] = [];
  for (const system of systemNames) {
    for (const { name, container, reading } of snapshot?.[system] ?? []) {
      const image = snapshot?.containers.find((candidate) => candidate.name === container)?.image ?? null;
      members.push({ system, name, version: recordOrEmpty(reading.value).version ?? null, image });
    }
  }

  const platform = snapshot?.engine.version ?? null;
  return { schema: 1, pawsTop, node: process.version, system: describeSystem(), platform, members };
}

/** An error has the form in which `--json` prints it. */
function describeOutcome(outcome: DoctorOutcome): object {
  if ('diagnosis' in outcome) return outcome.diagnosis;
  const problem = toProblem(outcome.error);
  return { schema: 1, error: { code: errorCodeOf(problem), message: problem.message } };
}

const toJson = (value: object): Buffer => Buffer.from(`${JSON.stringify(value, null, 2)}\n`);

async function writeArchive(path: string, files: readonly BundleFile[]): Promise<void> {
  const owner = { kind: 'file', mode: 0o600, uid: 0, gid: 0 } as const;
  const entries = files.map(({ name, content }) => ({ ...owner, name: `paws-top-bundle/${name}`, content }));
  const archive = await createTarArchive(entries);
  try {
    writeFileSync(path, gzipSync(archive), { flag: 'wx', mode: 0o600 });
  } catch (error) {
    const { code, syscall } = error as NodeJS.ErrnoException;
    if (code === 'EEXIST') throw fileExistsError(path);
    // Remove a partly written archive, which would block the next attempt.
    if (syscall === 'write') rmSync(path, { force: true });
    throw new StackError('precondition.cannot-write-file', `cannot write ${path}: ${describeFileError(error)}`);
  }
}

function formatContents(path: string, files: readonly BundleFile[]): string {
  const rows = files.map(
    ({ name, description, content }) =>
      `  ${name.padEnd(14)} ${formatBytes(content.length).padStart(5)}  ${description}`,
  );
  const advice = 'It has no passwords, but it names hosts, users, databases and paths. Read it before you share it.';
  return [`wrote ${sanitizeLine(path)}, a tar.gz archive with:`, ...rows, advice, ''].join('\n');
}

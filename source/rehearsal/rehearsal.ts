/** Starts the application behind its relays, learns its write, runs the trials, and collects the evidence. */
import type { AppRequest, WritingApp } from '../base/app.ts';
import { StackError } from '../base/errors.ts';
import { plural } from '../base/format.ts';
import { whenAborted } from '../base/wait.ts';
import type { RehearsedFault } from '../drills/judge/rehearsal.ts';
import { AppClient } from './app-client.ts';
import { Application } from './application.ts';
import { collectEvidence } from './evidence.ts';
import { learnWritePath } from './learn.ts';
import { findOccupiedOrigin } from './other-instance.ts';
import { planTrials } from './plan.ts';
import type { Rehearsal, RehearsalOptions } from './state.ts';
import { recordStatements } from './trace/record.ts';
import { findServerError, recordLateExit, runRaces, runTrials } from './trials.ts';
import { createVerifier } from './verifier.ts';
import { TestWrites } from './writes.ts';

type OnProgress = (evidence: RehearsedFault, plannedCount: number) => void;

/** Without a `launcher`, the write's command connects to the database itself, so it gets the application's `env`. */
function findWritingApp({ apps, launcher, env }: RehearsalOptions): WritingApp | undefined {
  const app = apps.find((candidate) => 'write' in candidate);
  if (app === undefined || launcher !== null || !('command' in app.write)) return app;
  return { ...app, write: { ...app.write, env } };
}

function createRehearsal(options: RehearsalOptions, onProgress?: OnProgress): Rehearsal {
  const { apps, env, limitMs, signal } = options;
  const writingApp = findWritingApp(options);
  const checks = apps.filter((app): app is AppRequest => !('write' in app));
  const client = new AppClient(env, limitMs);
  const writes =
    writingApp === undefined ? null : new TestWrites(writingApp, client, limitMs, signal, options.rowSources);
  const rehearsal: Rehearsal = {
    ...options,
    application: new Application({ ...options, client, checks, writes }),
    client,
    writes,
    runs: [],
    replacedRuns: [],
    runsSinceStart: [],
    isolated: new Set(),
    endedWrites: [],
    onTrialEnded: () => onProgress?.(collectEvidence(rehearsal, true), rehearsal.plannedCount),
    heldFault: null,
    path: null,
    verifyData: null,
    plannedCount: 0,
    isBypassed: false,
    unused: [],
    unmatched: [],
  };
  return rehearsal;
}

export async function runRehearsal(options: RehearsalOptions, onProgress?: OnProgress) {
  const { relays, launcher, signal, print } = options;
  const rehearsal = createRehearsal(options, onProgress);
  const { writes } = rehearsal;
  const stopRecording = writes === null ? null : recordStatements(relays, writes.log);

  let error: StackError | null = null;
  try {
    // An interrupt does not wait for a request that hangs.
    await Promise.race([rehearse(rehearsal), whenAborted(signal)]);
  } catch (thrown) {
    if (!signal.aborted && !(thrown instanceof StackError)) throw thrown;
    if (!signal.aborted && thrown instanceof StackError) error = findServerError(rehearsal) ?? thrown;
  } finally {
    stopRecording?.();
    writes?.log.rows.close();
    await launcher?.stop();
  }
  if (error !== null) for (const line of launcher?.readOutput() ?? []) print(`  | ${line}`);

  // Without the final read, a missing write may only be late, and a stored one may yet be repeated.
  if (error !== null || signal.aborted) writes?.forgetReadings();
  return { fault: collectEvidence(rehearsal, false), error };
}

async function rehearse(rehearsal: Rehearsal): Promise<void> {
  const { application, relays, writes, print } = rehearsal;
  // Whatever answers at the write's address before our process starts is another instance of the application.
  const occupiedOrigin = rehearsal.startsProcess && writes !== null ? await findOccupiedOrigin(writes.app.write) : null;
  print('starting the application');
  await application.start(occupiedOrigin);
  if (writes !== null) {
    print('learning the statements of one write');
    await writes.proveRead();
    rehearsal.path = await learnWritePath({ ...rehearsal, writes });
    application.expectation = rehearsal.path.expectation;
    await application.learnHealthChecks();
  }

  rehearsal.unused = relays.filter(({ counts }) => counts.accepted === 0);
  rehearsal.isBypassed = rehearsal.unused.length === relays.length || rehearsal.path?.isBypassed === true;
  if (rehearsal.isBypassed) return;
  rehearsal.verifyData = await createVerifier(rehearsal, application.expectation);

  const { cuts, faults, races, all, unmatched } = planTrials(rehearsal);
  rehearsal.unmatched = unmatched;
  rehearsal.plannedCount = all.length;
  print(`running ${plural(all.length, 'trial')}`);
  await runTrials(rehearsal, cuts);
  await runTrials(rehearsal, faults);

  if (writes?.hasRead) {
    print('reading all writes back');
    await writes.readAllBack();
    // If the application has exited since the last trial, this restarts it, and the writes are read again.
    if (await recordLateExit(rehearsal)) await writes.readAllBack();
  }
  // A request that is sent twice may rightly be stored twice, so the user's read and checks must be over.
  await runRaces(rehearsal, races);
  await writes?.log.rows.readPending();
  writes?.log.requireWithinLimits();
}

/** Starts the application behind its relays, learns its write, runs the trials, and collects the evidence. */
import type { AppRequest, WritingApp } from '../../base/app.ts';
import { StackError } from '../../base/errors.ts';
import { plural } from '../../base/format.ts';
import { whenAborted } from '../../base/wait.ts';
import { relayFaults } from '../../systems/kit/drills/rehearsal-types.ts';
import type { RehearsedFault } from '../judge/rehearsal.ts';
import { recordStatements } from '../trace/record.ts';
import { AppClient } from './app-client.ts';
import { Application } from './application.ts';
import { runCutTrial } from './cut-trial.ts';
import { collectEvidence } from './evidence.ts';
import { runFaultTrial } from './fault-trial.ts';
import { learnWritePath } from './learn.ts';
import { findOccupiedOrigin } from './other-instance.ts';
import { isPointNamed, selectPoints } from './points.ts';
import type { PlannedTrial, Rehearsal, RehearsalOptions } from './state.ts';
import { findServerError, recordLateExit, runTrials } from './trials.ts';
import { createVerifier } from './verifier.ts';
import { TestWrites } from './writes.ts';

type OnProgress = (evidence: RehearsedFault, plannedCount: number) => void;

/** Without a server, the write's command is the application, and gets its variables. */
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
  const writes = writingApp === undefined ? null : new TestWrites(writingApp, client, limitMs, signal);
  const rehearsal: Rehearsal = {
    ...options,
    application: new Application({ ...options, client, checks, writes }),
    client,
    writes,
    runs: [],
    fruitlessWaits: new Set(),
    onTrialEnded: () => onProgress?.(collectEvidence(rehearsal, true), rehearsal.plannedCount),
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
    await launcher?.stop();
  }
  if (error !== null) for (const line of launcher?.readOutput() ?? []) print(`  | ${line}`);

  // Without the final read, a missing write may only be late, and a stored one may yet be repeated.
  if (error !== null || signal.aborted) writes?.forgetReadings();
  return { fault: collectEvidence(rehearsal, false), error };
}

async function rehearse(rehearsal: Rehearsal): Promise<void> {
  const { application, relays, writes, only, print } = rehearsal;
  const occupiedOrigin = rehearsal.startsProcess && writes !== null ? await findOccupiedOrigin(writes.app.write) : null;
  print('starting the application');
  await application.start(occupiedOrigin);
  if (writes !== null) {
    print('learning the statements of one write');
    await writes.proveRead();
    rehearsal.path = await learnWritePath({ ...rehearsal, writes });
    application.expectation = rehearsal.path.expectation;
  }

  rehearsal.unused = relays.filter(({ counts }) => counts.accepted === 0);
  rehearsal.isBypassed = rehearsal.unused.length === relays.length || rehearsal.path?.isBypassed === true;
  if (rehearsal.isBypassed) return;
  rehearsal.verifyData = await createVerifier(rehearsal, application.expectation);

  const cuts = planCuts(rehearsal);
  const faults = planFaults(rehearsal).filter(
    (trial) => only.length === 0 || only.some((name) => isNamed(trial, name)),
  );
  rehearsal.unmatched = only.filter((name) => ![...cuts, ...faults].some((trial) => isNamed(trial, name)));
  rehearsal.plannedCount = cuts.length + faults.length;
  print(`running ${plural(rehearsal.plannedCount, 'trial')}`);
  await runTrials(rehearsal, cuts);
  await runTrials(rehearsal, faults);

  writes?.log.requireWithinLimits();
  if (!writes?.hasRead) return;

  print('reading all writes back');
  await writes.readAllBack();
  if (await recordLateExit(rehearsal)) await writes.readAllBack();
}

const isNamed = ({ subject, point }: PlannedTrial, name: string): boolean =>
  point === undefined ? name === subject.id || name === subject.kind : isPointNamed(point, name);

function planCuts(rehearsal: Rehearsal): PlannedTrial[] {
  const { path, writes, only } = rehearsal;
  if (path === null || writes === null) return [];
  const context = { ...rehearsal, writes, expectation: path.expectation };
  return selectPoints(path.points, only).map((point) => ({
    subject: point.subject,
    point,
    run: () => runCutTrial(context, point.trigger),
  }));
}

/** Each server has its own failovers, so each relay gets each fault alone. A command keeps no connection to affect. */
function planFaults(rehearsal: Rehearsal): PlannedTrial[] {
  const { relays, unused, launcher } = rehearsal;
  const planned: PlannedTrial[] = [];
  if (launcher === null) return planned;
  for (const relay of relays.filter((candidate) => !unused.includes(candidate))) {
    const { system } = relay;
    const position = relays.filter((other) => other.system === system).indexOf(relay) + 1;
    const name = position === 1 ? system : `${system}-${position}`;
    for (const kind of relayFaults)
      planned.push({
        subject: { id: `${name}:${kind}`, system, kind },
        run: () => runFaultTrial(rehearsal, relay, kind),
      });
  }
  return planned;
}

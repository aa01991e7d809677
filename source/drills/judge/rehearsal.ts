/**
 * Judges a rehearsal, which runs an application through a relay (a TCP proxy) and injects one fault in each trial. A
 * "cut" closes the connection at one statement. A "clean" request is one without a fault.
 */
import { clip, formatList, formatSeconds, plural } from '../../base/format.ts';
import type { Trial, TrialOutcome } from '../../model/drills/rehearsal.ts';
import type { DrillReason } from '../../model/drills/report.ts';
import { reasonIf, reasonTexts } from './reasons.ts';
import { type ClassifiedTrial, judgeTrial } from './trial.ts';

/** What a rehearsal observed: its trials, and whatever kept it from testing the application's writes. */
export type RehearsedFault = {
  readonly kind: 'rehearsed';
  readonly trials: readonly Trial[];
  /** What the ids of the test writes begin with; null if none was written. */
  readonly idPrefix: string | null;
  /** The number of test writes that may have left data. */
  readonly requests: number;
  /** Whether a write request was configured (`--app-write`). If not, only health checks were sent. */
  readonly hasWrite: boolean;
  /** Whether the application keeps running. If not, it is a command that is run once for each write. */
  readonly hasServer: boolean;
  /** How a write is answered without a fault, such as `HTTP 201`. */
  readonly cleanAnswer: string | null;
  /** The application did its work without any relay. */
  readonly isBypassed: boolean;
  /** A clean request commits no data through the relay, and no read or check verifies the data. */
  readonly hasUnseenWrite: boolean;
  /** No statement that passed the relay carries the request's `{id}`. */
  readonly hasUnseenId: boolean;
  /** Writes become readable only some time after the response, but no worker uses the relay. */
  readonly hasUnseenWorker: boolean;
  readonly hasTwoPhaseCommit: boolean;
  /** The statements that were not cut because they differ between requests. */
  readonly uncutWrites: readonly string[];
  /** The statements that were not cut because they come long after the response. */
  readonly lateWrites: readonly string[];
  /** Statements that no request has sent since some trial, although the database shows no cause. */
  readonly endedWrites: readonly string[];
  /** The tables or keys that the application writes to while it is idle. */
  readonly backgroundTargets: readonly string[];
  /** The tables whose rows could not be read in some trial, each with the reason. */
  readonly unreadTables: readonly string[];
  /** The queues whose producer does not use the relay. */
  readonly unfedQueues: readonly string[];
  /** The tables or keys that a health check writes, and that a request writes without its id. */
  readonly sharedTargets: readonly string[];
  /** The tables in which two equal requests in sequence both store their id. */
  readonly doubledTables: readonly string[];
  readonly hasRaces: boolean;
  /** The number of cuts that were not reached, and would have touched no data. */
  readonly negligibleTrials: number;
  /** The servers whose relay the application never connected to. */
  readonly unusedServers: readonly string[];
  /** The user named each server, so an unused one is a doubt, and not only a note. */
  readonly expectsAllServers: boolean;
  /** The values of `--only` that name no trial. */
  readonly unmatched: readonly string[];
  readonly limitMs: number;
  /** How long a queue had to deliver a job again; null without a worker. */
  readonly settleMs: number | null;
};

const bypassHint =
  'export the variables that hold its address or use --vars-file, and stop any other instance of it. If the address is in a file, use --listen PORT, and put that port there. php artisan serve passes variables on only with --no-reload';
const unseenWorkerText =
  'Writes become readable late, but no worker uses the relay; start it in the same command, or add its --attach';
const unseenIdText =
  'No statement carries the id, so the write may bypass the relay; if the application does not store the id unchanged, omit {id}';
const twoPhaseText =
  'Nothing was cut between PREPARE TRANSACTION and its commit, which would leave locks behind; test that with paws-top relay on a server of your own';

/** Returns the doubts, which are reasons for an inconclusive verdict, that concern no single trial. */
function findGeneralDoubts(fault: RehearsedFault): readonly DrillReason[] {
  const { isBypassed, unusedServers, expectsAllServers, unmatched, uncutWrites, lateWrites, cleanAnswer } = fault;
  const noWriteText = `The write is answered with ${cleanAnswer}, but commits no data through the relay. Check its login and its body`;
  if (isBypassed) {
    // An application can answer without connecting to the database, as with a redirect to its login page.
    const problem =
      cleanAnswer === null ? 'The application bypasses the relay;' : `${noWriteText}. If it bypasses the relay,`;
    return [{ code: 'drill.relay-bypassed', text: `${problem} ${bypassHint}` }];
  }

  const unusedText = `The application does not use the relay to ${formatList(unusedServers)}; omit that address, or ${bypassHint}`;
  const unmatchedText = `No trial is named ${formatList(unmatched)}; its statement may have changed, so omit --only`;
  const uncutText = `Not cut, because it differs from one request to the next: ${uncutWrites.join('; ')}. Give it a constant text, or accept its table`;
  const lateText = `Not cut, because it comes long after the response: ${lateWrites.join('; ')}. Give the delay with --worker-delay`;
  const endedText = `A write ended at a trial, and a restart did not bring it back: ${fault.endedWrites.join('; ')}. Either the trial left damage outside the database, such as a lock file, or only the first requests make this write. Look for such damage; if there is none, accept the write's table`;
  return [
    ...reasonIf(expectsAllServers && unusedServers.length > 0, 'drill.relay-bypassed', unusedText),
    ...reasonIf(fault.hasUnseenId, 'drill.relay-bypassed', unseenIdText),
    ...reasonIf(fault.hasUnseenWorker, 'drill.relay-bypassed', unseenWorkerText),
    ...reasonIf(fault.hasUnseenWrite, 'drill.app-loss-unknown', noWriteText),
    ...reasonIf(fault.endedWrites.length > 0, 'drill.app-loss-unknown', endedText),
    ...reasonIf(uncutWrites.length > 0, 'drill.write-not-cut', uncutText),
    ...reasonIf(lateWrites.length > 0, 'drill.write-not-cut', lateText),
    ...reasonIf(fault.hasTwoPhaseCommit, 'drill.write-not-cut', twoPhaseText),
    ...reasonIf(unmatched.length > 0, 'drill.not-reached', unmatchedText),
  ];
}

const sharedExitText = 'The application exited after several trials, but after none of them alone';
const sharedCheckText = 'The check of the data failed after the late writes of several trials; run each of them alone';

/** Reports the failures that certainly happened, but cannot be attributed to a single trial. */
function findSharedFailures({ trials }: RehearsedFault): readonly DrillReason[] {
  const hasSharedExit = trials.some(({ isSuspected }) => isSuspected);
  const hasSharedCheck = trials.some(({ check }) => check?.result === 'shared');
  return [
    ...reasonIf(hasSharedExit, 'drill.app-exited', sharedExitText),
    ...reasonIf(hasSharedCheck, 'drill.app-check-failed', sharedCheckText),
  ];
}

function listCoverageNotes(fault: RehearsedFault, trials: readonly ClassifiedTrial[]): string[] {
  const { unreadTables, unfedQueues, sharedTargets, doubledTables, hasWrite, hasRaces } = fault;
  const notes: string[] = [];
  if (unreadTables.length > 0)
    notes.push(`Only statements were judged where the rows could not be read: ${clip(unreadTables.join(', '), 400)}`);
  if (unfedQueues.length > 0)
    notes.push(
      `The command that adds the job to ${formatList(unfedQueues)} does not use the relay, so it was never cut`,
    );
  if (sharedTargets.length > 0)
    notes.push(
      `It is unknown whether a fault repeats a write to ${clip(formatList(sharedTargets), 200)}, because a health check writes there too; rehearse without that check, or store {id} in the same transaction`,
    );
  if (trials.some(({ outcome, why }) => outcome === 'refused' && /^HTTP 5/.test(why ?? '')))
    notes.push(
      'In a race, one request gets a server error, although the data is correct; a conflict such as 409 would say more',
    );
  if (doubledTables.length > 0)
    notes.push(
      `The request is unsafe to repeat: even without a race, the same {id} is stored twice in ${formatList(doubledTables)}`,
    );
  const restarted = trials.filter(({ isRestarted }) => isRestarted).map(({ id }) => id);
  if (restarted.length > 0)
    notes.push(
      `The application was restarted after ${clip(formatList(restarted), 200)}, because the next request made other writes than usual`,
    );
  if (hasWrite && !hasRaces) notes.push('Add --race to test a retry that arrives while the first request still runs');
  return notes;
}

function listNotes(fault: RehearsedFault, trials: readonly ClassifiedTrial[]): string[] {
  if (trials.length === 0) return [];
  const { hasWrite, backgroundTargets, negligibleTrials, unusedServers, expectsAllServers, limitMs, settleMs } = fault;
  const has = (...outcomes: TrialOutcome[]): boolean => trials.some(({ outcome }) => outcomes.includes(outcome));
  const notes: string[] = [];
  if (has('hanging', 'failing', 'stalled'))
    notes.push(`The application had ${formatSeconds(limitMs)} to answer and to recover; --timeout changes that`);
  if (has('lost', 'dropped') && settleMs !== null)
    notes.push(`The queue had ${formatSeconds(settleMs)} to deliver a job again; --settle changes that`);
  if (trials.some(({ check }) => check?.result === 'skipped'))
    notes.push('After its first failure, --app-verify could not judge the later trials');
  if (!hasWrite && has('not-reached')) notes.push('The check must write to the database, and fail without it');
  if (!hasWrite) notes.push('No statement was cut; that needs --app-write');
  if (!fault.hasServer) notes.push('The command keeps no connection between its runs, so only the cuts apply');
  if (backgroundTargets.length > 0)
    notes.push(`What the idle application writes to ${formatList(backgroundTargets)} was not judged`);
  if (negligibleTrials > 0)
    notes.push(`Left out: ${plural(negligibleTrials, 'cut')} at statements that store no data, and did not recur`);
  if (!expectsAllServers && unusedServers.length > 0)
    notes.push(`The application did not connect to the relay for ${formatList(unusedServers)}, so that was not tested`);
  return [
    ...notes,
    ...listCoverageNotes(fault, trials),
    'This is an imitation through a relay, and verifies no real failover',
  ];
}

export function judgeRehearsal(fault: RehearsedFault) {
  const trials = fault.trials.map(judgeTrial);
  const general = findGeneralDoubts(fault);
  const shared = findSharedFailures(fault);
  const notes = listNotes(
    fault,
    trials.map(({ trial }) => trial),
  );
  return {
    trials,
    failures: [...trials.flatMap(({ failures }) => failures), ...shared],
    doubts: [...general, ...trials.flatMap(({ doubts }) => doubts)],
    notes,
    remarks: [...reasonTexts([...shared, ...general]), ...notes],
    isComplete: general.length === 0,
  };
}

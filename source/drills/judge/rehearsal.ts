/**
 * Judges a rehearsal, which runs an application through a relay (a TCP proxy) and injects one fault in each trial. A
 * "cut" closes the connection at one statement. A "clean" request is one without a fault.
 */
import { clip, formatList, formatSeconds, plural } from '../../base/format.ts';
import { formatAcceptLine } from '../../model/drills/format.ts';
import type { Trial, TrialOutcome } from '../../model/drills/rehearsal.ts';
import type { DrillReason } from '../../model/drills/report.ts';
import { combineJudgements, type Doubt, doubtIf, type Judgement } from './judgement.ts';
import { reasonIf } from './reasons.ts';
import { judgeTrial } from './trial.ts';

/** What a rehearsal observed: its trials, and whatever kept it from testing the application's writes. */
export type RehearsedFault = {
  readonly kind: 'rehearsed';
  readonly trials: readonly Trial[];
  /** The number of trials that were to be run, including the negligible ones. */
  readonly plannedTrials: number;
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
  /** The tables or keys that the application writes to while it is idle, and that the user has not accepted. */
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
  /** The servers whose relay the application never connected to, although it may have reached them another way. */
  readonly unusedServers: readonly string[];
  /** The values of `--only` that name no trial. */
  readonly unmatched: readonly string[];
  readonly limitMs: number;
  /** How long a queue had to deliver a job again; null without a worker. */
  readonly settleMs: number | null;
};

const bypassHint =
  'export the variables that hold its address or use --vars-file, and stop any other instance of it. If the address is in a file, use --listen PORT, and put that port there. php artisan serve passes variables on only with --no-reload';

/** Returns the doubts about writes that may not pass through a relay. */
function findBypassDoubts(fault: RehearsedFault): readonly Doubt[] {
  const { unusedServers, unfedQueues } = fault;
  return [
    ...doubtIf(
      unusedServers.length > 0,
      'drill.relay-bypassed',
      `The application does not use the relay to ${formatList(unusedServers)}`,
      `give the addresses of only the servers that it uses, or ${bypassHint}`,
    ),
    ...doubtIf(
      fault.hasUnseenId,
      'drill.relay-bypassed',
      'No statement carries the id, so the write may bypass the relay',
      'if the application does not store the id unchanged, omit {id}',
    ),
    ...doubtIf(
      fault.hasUnseenWorker,
      'drill.relay-bypassed',
      'Writes become readable late, but no worker uses the relay',
      'start it in the same command, or add its --attach',
    ),
    ...doubtIf(
      unfedQueues.length > 0,
      'drill.write-not-cut',
      `The command that adds the job to ${formatList(unfedQueues)} does not use the relay, so it was never cut`,
      `let the application add the job, or ${describeAccepting(unfedQueues)}`,
    ),
  ];
}

const describeAccepting = (targets: readonly string[]): string =>
  `add this line to .paws-top.yaml: ${formatAcceptLine(targets)}`;

const describeUnseenWrite = ({ cleanAnswer }: RehearsedFault): string =>
  `The write is answered with ${cleanAnswer}, but commits no data through the relay`;

/** Returns the doubts about writes that pass through a relay, but whose effect the trials cannot show. */
function findUnjudgedDoubts(fault: RehearsedFault): readonly Doubt[] {
  const { endedWrites, sharedTargets, backgroundTargets } = fault;
  const code = 'drill.app-loss-unknown';
  return [
    ...doubtIf(fault.hasUnseenWrite, code, describeUnseenWrite(fault), 'check its login and its body'),
    ...doubtIf(
      endedWrites.length > 0,
      code,
      `A write ended at a trial, and a restart did not bring it back: ${endedWrites.join('; ')}. Either the trial left damage outside the database, such as a lock file, or only the first requests make this write`,
      "look for such damage, and if there is none, accept the write's table",
    ),
    ...doubtIf(
      sharedTargets.length > 0,
      code,
      `It is unknown whether a fault repeats a write to ${clip(formatList(sharedTargets), 200)}, because a health check writes there too`,
      'rehearse without that check, or store {id} in the same transaction',
    ),
    ...doubtIf(
      backgroundTargets.length > 0,
      code,
      "The idle application writes too, and a request's work among those writes cannot be judged",
      `if there is none, ${describeAccepting(backgroundTargets)}`,
    ),
  ];
}

function findUncutDoubts(fault: RehearsedFault): readonly Doubt[] {
  const { uncutWrites, lateWrites, unmatched } = fault;
  const code = 'drill.write-not-cut';
  return [
    ...doubtIf(
      uncutWrites.length > 0,
      code,
      `Not cut, because it differs from one request to the next: ${uncutWrites.join('; ')}`,
      'give it a constant text, or accept its table',
    ),
    ...doubtIf(
      lateWrites.length > 0,
      code,
      `Not cut, because it comes long after the response: ${lateWrites.join('; ')}`,
      'give the delay with --worker-delay',
    ),
    ...doubtIf(
      fault.hasTwoPhaseCommit,
      code,
      'Nothing was cut between PREPARE TRANSACTION and its commit, which would leave locks behind',
      'test that with paws-top relay on a server of your own',
    ),
    ...doubtIf(
      unmatched.length > 0,
      'drill.not-reached',
      `No trial is named ${formatList(unmatched)}`,
      'its statement may have changed, so omit --only',
    ),
  ];
}

/** Returns the doubts that concern no single trial. */
function findGeneralDoubts(fault: RehearsedFault): readonly Doubt[] {
  if (!fault.isBypassed) return [...findBypassDoubts(fault), ...findUnjudgedDoubts(fault), ...findUncutDoubts(fault)];

  const code = 'drill.relay-bypassed';
  if (fault.cleanAnswer === null) return [{ code, problem: 'The application bypasses the relay', remedy: bypassHint }];
  // An application can answer without connecting to the database, as with a redirect to its login page.
  const remedy = `check its login and its body. If it bypasses the relay, ${bypassHint}`;
  return [{ code, problem: describeUnseenWrite(fault), remedy }];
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

function listTrialNotes({ trials, limitMs, settleMs }: RehearsedFault): string[] {
  const classified = trials.map((trial) => judgeTrial(trial).trial);
  const has = (...outcomes: TrialOutcome[]): boolean => classified.some(({ outcome }) => outcomes.includes(outcome));
  const notes: string[] = [];
  if (has('hanging', 'failing', 'stalled'))
    notes.push(`The application had ${formatSeconds(limitMs)} to answer and to recover; --timeout changes that`);
  if (has('lost', 'dropped') && settleMs !== null)
    notes.push(`The queue had ${formatSeconds(settleMs)} to deliver a job again; --settle changes that`);
  if (classified.some(({ outcome, why }) => outcome === 'refused' && /^HTTP 5/.test(why ?? '')))
    notes.push(
      'In a race, one request gets a server error, although the data is correct; a conflict such as 409 would say more',
    );
  const restarted = trials.filter(({ isRestarted }) => isRestarted).map(({ id }) => id);
  if (restarted.length > 0)
    notes.push(
      `The application was restarted after ${clip(formatList(restarted), 200)}, because the next request made other writes than usual`,
    );
  return notes;
}

export function listRehearsalNotes(fault: RehearsedFault): string[] {
  const { trials, hasWrite, hasRaces, negligibleTrials, unreadTables, doubledTables } = fault;
  if (trials.length === 0) return [];
  const notes = listTrialNotes(fault);
  if (!fault.hasServer) notes.push('The command keeps no connection between its runs, so only the cuts apply');
  if (negligibleTrials > 0)
    notes.push(`Left out: ${plural(negligibleTrials, 'cut')} at statements that store no data, and did not recur`);
  // Where the statements leave a difference open, its trial is inconclusive.
  if (unreadTables.length > 0)
    notes.push(`The committed statements were judged in place of the rows of ${clip(unreadTables.join(', '), 400)}`);
  if (doubledTables.length > 0)
    notes.push(
      `The request is unsafe to repeat: even without a race, the same {id} is stored twice in ${formatList(doubledTables)}`,
    );
  if (!hasWrite) notes.push('Add --app-write to cut each statement of a request, and to compare its data');
  if (hasWrite && !hasRaces) notes.push('Add --race to test a retry that arrives while the first request still runs');
  return [...notes, 'This is an imitation through a relay, and no server failed over'];
}

/** `general` has the findings that belong to no single trial. */
export function judgeRehearsal(fault: RehearsedFault, { hasEndedEarly }: { readonly hasEndedEarly: boolean }) {
  const trials = fault.trials.map(judgeTrial);
  const ofTrials = combineJudgements(trials);
  const failures = findSharedFailures(fault);
  const doubts = findGeneralDoubts(fault);

  // A failure, a stop or an error ends a rehearsal early, and is the better explanation for the trials that it omits.
  const isExplained = hasEndedEarly || ofTrials.failures.length + failures.length + doubts.length > 0;
  const missingTrials = fault.plannedTrials - fault.negligibleTrials - trials.length;
  const unfinished = doubtIf(
    !isExplained && (missingTrials > 0 || trials.length === 0),
    'drill.not-reached',
    trials.length === 0 ? 'No trial was run' : `${plural(missingTrials, 'trial')} did not run`,
    'check --only, and rehearse again',
  );
  const general: Judgement = { proved: [], failures, doubts: [...doubts, ...unfinished] };
  const proved = ofTrials.proved.length === 0 ? [] : [`${plural(ofTrials.proved.length, 'trial')} passed`];
  return {
    ...combineJudgements([general, ofTrials]),
    proved,
    failures: [...ofTrials.failures, ...failures],
    trials,
    general,
  };
}

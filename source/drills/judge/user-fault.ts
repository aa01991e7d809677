/** The rules for `paws-top measure`, where the user causes the fault. First, the user's command must succeed. */
import { shellExitCodes } from '../../base/errors.ts';
import type { DrillReason } from '../../model/drills/report.ts';
import type { DrillEvidence, UserFault } from './evidence.ts';
import { type Doubt, doubtIf, type Judgement } from './judgement.ts';

export const judgeUserFault = (fault: UserFault, evidence: DrillEvidence): Judgement => ({
  proved: [],
  failures: findCommandFailures(fault, evidence),
  doubts: findUserFaultDoubts(fault, evidence),
});

function findCommandFailures({ command }: UserFault, { stopped }: DrillEvidence): readonly DrillReason[] {
  if (command === null || command.exitCode === 0) return [];

  // An interrupt ends the command too, and makes the measurement inconclusive anyway.
  const wasInterrupted = stopped && (command.exitCode === null || command.exitCode === shellExitCodes.interrupted);
  if (wasInterrupted) return [];

  const how = command.signal === null ? `exited with ${command.exitCode}` : `was ended by ${command.signal}`;
  return [{ code: 'drill.command-failed', text: `The command ${command.program} ${how}` }];
}

const notSettledText = 'Writes were not healthy for --settle when --timeout passed, so an outage may have been missed';

/** Lists why the result is in doubt: the writes never settled, or an expected failover was not seen. */
function findUserFaultDoubts(userFault: UserFault, { stopped, measurements }: DrillEvidence): readonly Doubt[] {
  if (stopped) return [];

  // For each measured endpoint, whether it leads to another server afterwards.
  const changes = measurements
    .filter((measurement) => measurement.kind === 'client')
    .map(({ client }) => client.server);
  const finding = changes.includes('unknown')
    ? 'no server was seen that is certainly another one'
    : 'the server did not change';
  const isUnchanged = userFault.expectsFailover && !changes.includes('changed');
  return [
    ...doubtIf(!userFault.hasSettled, 'drill.not-settled', notSettledText, 'use a longer --timeout'),
    ...doubtIf(isUnchanged, 'drill.no-failover', `A failover was expected, but ${finding}`, 'try a longer --settle'),
  ];
}

/** The rules for a failover that was only imitated on a single server. */

import { isAppFailing } from '../../application/app-result.ts';
import { formatDrillDuration } from '../../model/drills/format.ts';
import type { DrillEvidence, ImitatedFault } from './evidence.ts';
import { doubtIf, emptyJudgement, type Judgement } from './judgement.ts';

/** The drill is inconclusive unless an application was seen to fail or to replace its connections. */
export function judgeImitation(imitation: ImitatedFault, { apps, stopped }: DrillEvidence): Judgement {
  if (stopped || apps.some(isAppFailing)) return emptyJudgement;
  // An application that connects for each request has no open connection for the fault to reach.
  if (apps.length > 0 && apps.every(({ connectsPerRequest }) => connectsPerRequest)) return emptyJudgement;
  const doubts = doubtIf(
    !imitation.hasReconnected || apps.length === 0,
    'drill.app-unaffected',
    'No check failed and no connection was replaced, so the fault was not seen to reach the application',
    'check a URL that writes through its pool, and close any other clients',
  );
  return { ...emptyJudgement, doubts };
}

export const describeImitation = (imitation: ImitatedFault): string =>
  `This was an imitation, held for ${formatDrillDuration(imitation.heldMs)}: no server failed over`;

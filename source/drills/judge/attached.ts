/**
 * The rules for a drill beside an attached relay. The relay completes a client's handshakes and answers its keepalives
 * while the server is silent. So an application without a connect timeout may recover, and a correct one may hang.
 */

import { isAppAtFault } from '../../application/app-result.ts';
import type { AppDrillResult } from '../../model/drills/report.ts';
import { causesPeerTimeouts } from '../../systems/contract/drills/fault-kinds.ts';
import type { Fault } from '../../systems/contract/drills/types.ts';

export const attachedText =
  'is not judged, because an attached relay changes how a client meets this fault; end the trace, and run the drill again';

/** What a user's command does is unknown. */
export const isChangedByRelay = (fault: Fault): boolean =>
  causesPeerTimeouts(fault) || fault.kind === 'blackhole' || fault.kind === 'command';

/** It applies to every application, because any of them may pass its work to the attached client. */
export function discountAppResult(app: AppDrillResult): AppDrillResult {
  const unproven: AppDrillResult = { ...app, unproven: 'attached' };
  return isAppAtFault(app) ? { ...unproven, excused: 'attached' } : unproven;
}

/**
 * The rules for a drill that runs while a client is attached: connected through paws-top's relay (a TCP proxy), as
 * during `paws-top trace`. The relay answers the client's handshakes and keepalives even if the server is silent. A
 * faulty application may then recover, and a correct one may hang, so applications are not judged.
 */

import { isAppAtFault } from '../../application/app-result.ts';
import type { AppDrillResult } from '../../model/drills/report.ts';
import { causesPeerTimeouts } from '../../systems/contract/drills/fault-kinds.ts';
import type { Fault } from '../../systems/contract/drills/types.ts';

export const attachedTexts = {
  problem: 'is not judged, because an attached relay changes how a client meets this fault',
  remedy: 'end the trace, and run the drill again',
} as const;

/** Whether a relay changes how a client sees the fault. A user's command is included, as its effect is unknown. */
export const isChangedByRelay = (fault: Fault): boolean =>
  causesPeerTimeouts(fault) || fault.kind === 'blackhole' || fault.kind === 'command';

/** Marks a result as unproven. Use it for every application, since any may depend on the client behind the relay. */
export function discountAppResult(app: AppDrillResult): AppDrillResult {
  const unproven: AppDrillResult = { ...app, unproven: 'attached' };
  return isAppAtFault(app) ? { ...unproven, excused: 'attached' } : unproven;
}

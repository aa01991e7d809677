import { sanitizeLine } from '../base/format.ts';
import type { SystemName } from '../base/topology.ts';
import { createReason } from '../model/member-reasons.ts';
import type { Reason } from '../model/report.ts';
import type { FailoverObstacle } from '../systems/kit/inspection.ts';

export function obstacleReason(system: SystemName, { member, text, fix }: FailoverObstacle): Reason {
  const level = fix === null ? 'ok' : 'degraded';
  const reason = createReason(`${system}.failover-obstacle`, level, member, sanitizeLine(`${member} ${text}`));
  return fix === null ? reason : { ...reason, mend: sanitizeLine(fix) };
}

import type { ChangeEvent, Fact } from '../../../base/events.ts';
import { createChangeEvent, pairRowsByName } from '../../contract/changes.ts';
import type { FactInterpretation } from '../../system.ts';
import {
  describeSentinelDisagreement,
  masterAgreementEvent,
  masterDownFlagEvent,
  sentinelTiltEvent,
} from './event-builders.ts';
import type { SentinelReport } from './types.ts';

/** Returns the master that each responding Sentinel reports. */
function listMasterViews({ members }: SentinelReport): readonly (readonly [sentinel: string, master: string])[] {
  const views: [string, string][] = [];
  for (const { name, reading, masterSeen } of members) {
    if (reading === 'ok' && masterSeen !== null) views.push([name, masterSeen]);
  }
  return views;
}

/** Lists changes in the Sentinels' view of the master (identity, s_down, o_down) and in their ability to fail over. */
export function diffSentinelReports(old: SentinelReport, now: SentinelReport): ChangeEvent[] {
  const responding = pairRowsByName(old.members, now.members).filter(({ current }) => current.reading === 'ok');
  const sameMaster = responding.filter(({ previous, current }) => previous.masterSeen === current.masterSeen);

  const events: ChangeEvent[] = [];
  // `sdown` means that one Sentinel considers the master down, and `odown` that a quorum agrees. All Sentinels that set
  // or cleared the same flag share one event.
  for (const flag of ['sdown', 'odown'] as const) {
    for (const isSet of [true, false]) {
      const rows = sameMaster.filter(({ previous, current }) => current[flag] === isSet && previous[flag] === !isSet);
      const master = rows[0]?.current.masterSeen;
      const names = rows.map(({ current }) => current.name);
      if (master != null) events.push(masterDownFlagEvent(flag, isSet, master, names));
    }
  }

  const views = listMasterViews(now);
  const [, firstMaster] = views[0] ?? [];
  // This is null if all agree, so the event also reports the end of a disagreement.
  const disagreement = describeSentinelDisagreement(views);
  if (firstMaster !== undefined && disagreement !== describeSentinelDisagreement(listMasterViews(old)))
    events.push(masterAgreementEvent(disagreement, firstMaster));

  for (const { previous, current } of responding) {
    const hasTiltChanged = previous.tilt !== current.tilt && previous.tilt !== null;
    if (hasTiltChanged) events.push(sentinelTiltEvent(current.name, current.tilt === true));
  }

  const lostText = `too few Sentinels to fail over · ${now.quorum.healthy}/${now.quorum.size}`;
  if (old.verdict !== 'down' && now.verdict === 'down')
    events.push(createChangeEvent('sentinel.quorum-lost', 'bad', lostText));
  if (old.verdict === 'down' && now.verdict !== 'down')
    events.push(createChangeEvent('sentinel.quorum-restored', 'good', 'Sentinels can fail over again'));
  return events;
}

/** Interprets a Sentinel fact for incident tracking. The s_down and o_down facts apply to Redis, not to Sentinel. */
export function interpretSentinelFact({ topic, value }: Fact): FactInterpretation {
  if (topic === 'sentinel.master') return { elected: value !== null };
  if (!/^sentinel\.[so]down\./.test(topic)) return {};
  // A master in o_down counts as not accepting writes, even if it still reports the master role.
  const isMasterDown = topic.startsWith('sentinel.odown.') && value === 'yes';
  return { system: 'redis', detected: value === 'yes', ...(isMasterDown ? { acceptsWrites: false } : {}) };
}

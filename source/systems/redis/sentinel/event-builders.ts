import type { ChangeEvent } from '../../../base/events.ts';
import { formatList } from '../../../base/format.ts';
import { mostFrequent } from '../../../base/members.ts';
import { createChangeEvent, eventFactFields } from '../../contract/changes.ts';

/** `sdown`: one Sentinel considers the master down. `odown`: a quorum of Sentinels agrees on that. */
export type SentinelDownFlag = 'sdown' | 'odown';

export const sentinelTiltMessage =
  'a Sentinel is in TILT mode and cannot fail over: wait 30 s after its clock has stabilized';

/** Describes which Sentinels name a different master than the rest. Returns null if they agree or there are no views. */
export function describeSentinelDisagreement(
  views: readonly (readonly [sentinel: string, master: string])[],
): string | null {
  const masters = new Set(views.map(([, master]) => master));
  if (masters.size < 2) return null;

  const listReporters = (master: string | undefined): readonly string[] =>
    views.filter(([, reported]) => reported === master).map(([sentinel]) => sentinel);

  const majorityMaster = mostFrequent(views.map(([, master]) => master))?.value;
  const otherMasters = [...masters].filter((master) => master !== majorityMaster);
  const dissents = otherMasters.map((master) => {
    const names = listReporters(master);
    return `${formatList(names)} ${names.length > 1 ? 'say' : 'says'} ${master}`;
  });

  const majority = listReporters(majorityMaster);
  const rest = majority.length > 1 ? 'the others' : majority[0];
  return `${dissents.join(', ')}, ${rest} ${majorityMaster}`;
}

/**
 * Builds the event for a new master. The timeline drops an event whose `fact` it already knows from another source.
 * `implies` also records that the node's s_down and o_down flags are cleared, so that this makes no separate event.
 */
export const masterChangedEvent = (master: string, previous: string | null): ChangeEvent => ({
  source: 'redis',
  code: 'redis.leader-changed',
  level: 'info',
  subject: master,
  text: `${master} is now master${previous === null ? '' : ` (was ${previous})`}`,
  fact: { topic: 'redis.master', value: master },
  implies: ['sdown', 'odown'].map((flag) => ({ topic: `sentinel.${flag}.${master}`, value: 'no' })),
});

export function masterDownFlagEvent(flag: SentinelDownFlag, isSet: boolean, master: string, by: readonly string[]) {
  const flagName = flag === 'sdown' ? 's_down' : 'o_down';
  const markedDown = `marked down (${flagName}) by ${formatList(by)}`;
  const event = isSet
    ? createChangeEvent(`sentinel.${flag}`, 'bad', `${master} ${markedDown}`, master)
    : createChangeEvent(`sentinel.${flag}-cleared`, 'good', `${master} no longer ${markedDown}`, master);
  return { ...event, by: by[0] ?? null, ...eventFactFields(`sentinel.${flag}.${master}`, isSet ? 'yes' : 'no') };
}

export function sentinelTiltEvent(name: string, isTilted: boolean): ChangeEvent {
  const event = isTilted
    ? createChangeEvent('sentinel.tilt-entered', 'bad', `${name} entered TILT mode`, name)
    : createChangeEvent('sentinel.tilt-exited', 'good', `${name} left TILT mode`, name);
  return { ...event, ...eventFactFields(`sentinel.tilt.${name}`, isTilted ? 'yes' : 'no') };
}

export function masterAgreementEvent(disagreement: string | null, master: string | null): ChangeEvent {
  const factFields = eventFactFields('sentinel.agreement', disagreement);
  if (disagreement === null) {
    const text = `Sentinels agree that ${master} is master`;
    return { ...createChangeEvent('sentinel.leader-agreed', 'good', text), ...factFields };
  }

  const text = `Sentinels disagree on the master: ${disagreement}`;
  return { ...createChangeEvent('sentinel.leader-disagreement', 'warning', text), ...factFields };
}

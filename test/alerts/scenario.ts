import { type Alert, adjustAlertForMonitoringGap, updateAlerts } from '../../source/alerts/alert.ts';
import { type AlertMessage, toAlertMessage } from '../../source/alerts/message.ts';
import { createEventLog } from '../../source/monitor/event-log.ts';
import { assessSnapshot as assess } from '../../source/stack/assess.ts';
import { type DiffBaseline, eventsBetween } from '../../source/stack/differences.ts';
import { healthySnapshot, type Modifier, now, withChanges } from '../helpers/snapshots.ts';

/** A stack state that lasts `seconds`; or `away`, a monitoring gap in seconds, after which a new process monitors. */
export type AlertScenarioStep = readonly [seconds: number, ...Modifier[]] | { readonly away: number };

/** Yields the monitor's views for the scenes, one per second, starting with a healthy view. */
export function* simulateMonitorViews(...scenes: readonly AlertScenarioStep[]) {
  let log = createEventLog();
  let known: DiffBaseline | null = null;
  let at = now;
  for (const scene of [[1] as AlertScenarioStep, ...scenes]) {
    if ('away' in scene) {
      [log, known, at] = [createEventLog(), null, at + 1_000 * scene.away];
      continue;
    }
    const [seconds, ...modifiers] = scene;
    const snapshot = withChanges(healthySnapshot(), ...modifiers);
    const report = assess(snapshot);
    for (const end = at + 1_000 * seconds; at < end; at += 1_000) {
      const between = eventsBetween(known, report, at);
      log.add(between.events, at);
      yield { snapshot, report, incidents: log.incidents, at, isFirst: known === null };
      known = between.known;
    }
  }
}

export function simulateAlertMessages(...scenes: readonly AlertScenarioStep[]): readonly AlertMessage[] {
  let alerts: readonly Alert[] = [];
  return [...simulateMonitorViews(...scenes)].flatMap((view) => {
    const kept: readonly Alert[] = JSON.parse(JSON.stringify(alerts));
    const next = updateAlerts(
      view.isFirst ? kept.map((alert) => adjustAlertForMonitoringGap(alert, view.at)) : kept,
      view,
      view.at,
    );
    alerts = next.alerts;
    return next.notifications.map((news) => toAlertMessage(news, view.report.stack));
  });
}

export const hostileName = '"a\\b" <!channel> <b>&amp; *[x](y)* $(exit 1)\x1b[31m\x00\u202e\nz';
export const sanitizedHostileName = '"a\\b" <!channel> <b>&amp; *[x](y)* $(exit 1) z';

/** Renames the stack and the given member to `hostileName`, a name full of markup and control characters. */
export const withHostileName =
  (member: string): Modifier =>
  (snapshot) => ({
    ...JSON.parse(JSON.stringify(snapshot).replaceAll(`"${member}"`, JSON.stringify(hostileName))),
    stack: hostileName,
  });

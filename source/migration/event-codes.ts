import type { EventCode, StackEvent } from '../base/events.ts';
import { isActionAnnouncement } from '../stack/incident-signals.ts';

/**
 * Adds two fields that early 0.1.0 builds did not record: `code`, and `ends`, the announcement of the action that an
 * event completes. In those builds, an action's last event begins with the text of its announcement.
 */
export function addEventCodes(stored: unknown): readonly StackEvent[] {
  const announcements: string[] = [];
  return (stored as readonly StackEvent[]).map((event) => {
    if (event.code !== undefined) return event;
    if (isActionAnnouncement(event)) announcements.push(event.text);
    const mayEndAction = event.source === 'paws-top' && event.mark !== 'cause';
    const ends = mayEndAction ? announcements.findLast((text) => event.text.startsWith(text)) : undefined;
    return { ...event, code: inferCode(event), ...(ends === undefined ? {} : { ends }) };
  });
}

function inferCode({ source, fact, text }: StackEvent): EventCode {
  const { topic = '', value = null } = fact ?? {};
  if (topic === 'verdict') return 'verdict.stack-changed';
  if (source === 'docker') return inferDockerCode(text, value);
  if (topic.startsWith('verdict.')) return value === null ? 'verdict.component-removed' : 'verdict.changed';
  if (source === 'paws-top') return text.startsWith('watching ') ? 'monitor.started' : 'monitor.recorded';

  // For example `patroni.leader` or `redis.master@NAME`.
  const isLeaderTopic = /^\w+\.(leader|master)(@|$)/.test(topic);
  if (isLeaderTopic) return value === null ? `${source}.leader-lost` : `${source}.leader-changed`;
  if (/^\S+ does not answer/.test(text)) return `${source}.member-unresponsive`;
  return /^\S+ answers( again)?$/.test(text) ? `${source}.member-responsive` : `${source}.recorded`;
}

function inferDockerCode(text: string, value: string | null): EventCode {
  // For example "engine lost" or "host db1 answers again".
  const [, kind, state] = /^(engine|host) (?:\S+ )?(lost|answers again)/.exec(text) ?? [];
  if (kind !== undefined) return `${kind}.${state === 'lost' ? 'disconnected' : 'reconnected'}`;
  if (text.endsWith(' taken off its network')) return 'container.network-disconnected';
  if (text.endsWith(' ran out of memory')) return 'container.out-of-memory';
  if (value === 'missing') return 'container.missing';

  // The word after the container's name, as in "redis1 restarted" or "redis1 failed (exit 1)".
  const change = /^\S+ (appeared|healthy|unhealthy|killed|failed|paused|started|stopped|re[a-z]+(ed|ing))( \(|$)/;
  return `container.${change.exec(text)?.[1] ?? 'recorded'}`;
}

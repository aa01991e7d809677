import type { StackEvent } from './events.ts';

/**
 * Returns an event's initiator (` · drill patroni-leader-kill`) or reporter (` · via etcd2`) as a suffix for its text.
 * Empty if that is unknown or already in the text. The result is not sanitised.
 */
export function eventAttribution({ by, text, subject }: Pick<StackEvent, 'by' | 'text' | 'subject'>): string {
  if (by === null || by === subject || text.includes(by)) return '';
  return ` · ${by.includes(' ') ? by : `via ${by}`}`;
}

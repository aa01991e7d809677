import type { StackEvent } from './events.ts';

/**
 * Returns the attribution suffix of an event: its initiator (` · drill patroni-leader-kill`) or reporter (` · via
 * etcd2`). Empty if that is unknown or already in the text. The result is not sanitised and may contain untrusted
 * names.
 */
export function eventAttribution({ by, text, subject }: Pick<StackEvent, 'by' | 'text' | 'subject'>): string {
  if (by === null || by === subject || text.includes(by)) return '';
  return ` · ${by.includes(' ') ? by : `via ${by}`}`;
}

import type { StackEvent } from '../../source/base/events.ts';

/** Builds an event, with defaults for all required fields. */
export const eventOf = (overrides: Partial<StackEvent>): StackEvent => ({
  id: 1,
  at: 0,
  seenAt: overrides.at ?? 0,
  source: 'docker',
  by: null,
  subject: null,
  level: 'info',
  code: 'monitor.test',
  text: '',
  fact: null,
  ...overrides,
});

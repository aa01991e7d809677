import { expect, test } from 'vitest';
import type { StackEvent } from '../../../source/base/events.ts';
import type { ErrorRow } from '../../../source/model/errors.ts';
import type { StackView } from '../../../source/model/view.ts';
import { listErrors } from '../../../source/ui/activity/error-list.ts';
import { initialUiState } from '../../../source/ui/layers.ts';
import { eventOf } from '../../helpers/events.ts';
import { healthySnapshot, now } from '../../helpers/snapshots.ts';
import { viewOf } from '../screens/screen.ts';

const at = (seconds: number): number => now - 100_000 + seconds * 1_000;

function restore(from: number, to: number, by = 'action restore database db'): readonly StackEvent[] {
  const text = 'restore database db';
  return [
    eventOf({ id: from, at: at(from), source: 'paws-top', mark: 'cause', by, text }),
    eventOf({ id: to, at: at(to), source: 'paws-top', ends: text }),
  ];
}

const disconnection: ErrorRow = {
  kind: 'disconnected',
  protocol: 'postgres',
  member: 'db',
  client: 'web',
  address: null,
  text: 'terminating connection due to administrator command',
  statement: null,
  count: 2,
  perSecond: 0,
  firstAt: at(11),
  lastAt: at(12),
  isOngoing: false,
  log: null,
};

function listKinds(error: ErrorRow, events: readonly StackEvent[]): readonly string[] {
  const plain = viewOf(healthySnapshot(), events);
  const view = { ...plain, report: { ...plain.report, evidence: { errors: [error] } } } as unknown as StackView;
  // The application has logged the same error.
  const logged = {
    ...error,
    service: 'web',
    log: { container: 'web', at: 0 },
    listStack: () => [],
    isFromDatabase: true,
  };
  const logFeed = { listErrors: () => [logged] } as never;
  return listErrors({ view, state: initialUiState, logFeed }).map(({ kind }) => kind);
}

test.each<[string, Partial<ErrorRow>, readonly StackEvent[]]>([
  ['a restore', {}, restore(10, 20)],
  ['a restore that still runs', {}, restore(10, 20).slice(0, 1)],
  ['two restores', { lastAt: at(41) }, [...restore(10, 20), ...restore(40, 50)]],
])('the disconnections during %s are not listed', (_, change, events) => {
  expect(listKinds({ ...disconnection, ...change }, events)).toEqual([]);
});

test.each<[string, Partial<ErrorRow>, readonly StackEvent[]]>([
  ['began before the action', { firstAt: at(5) }, restore(10, 20)],
  ['recurred after the action', { lastAt: at(25) }, restore(10, 20)],
  ['is still going on', { isOngoing: true }, restore(10, 20)],
  ['is no interruption', { kind: 'missing-object' }, restore(10, 20)],
  ['a drill has caused', {}, restore(10, 20, 'drill postgres-kill')],
])('an error that %s is listed', (_, change, events) => {
  const error = { ...disconnection, ...change };
  expect(listKinds(error, events)).toEqual([error.kind]);
});

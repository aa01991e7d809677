import { expect, test } from 'vitest';
import { createEventLog } from '../../source/monitor/event-log.ts';
import { assessSnapshot } from '../../source/stack/assess.ts';
import { type DiffBaseline, eventsBetween } from '../../source/stack/differences.ts';
import { healthySnapshot, type Modifier, missing, now, stopped, withChanges } from '../helpers/snapshots.ts';

const assess = (changes: readonly Modifier[]) => assessSnapshot(withChanges(healthySnapshot(), ...changes));

function watch(...steps: readonly (readonly Modifier[])[]) {
  const log = createEventLog();
  let baseline: DiffBaseline | null = null;
  for (const [index, changes] of steps.entries()) {
    const at = now + 1_000 * index;
    const { events, known } = eventsBetween(baseline, assess(changes), at);
    log.add(events, at);
    baseline = known;
  }
  return log;
}

const [first = '', second = ''] =
  assess([])
    .redis?.members.filter(({ role }) => role === 'slave')
    .map(({ name }) => name) ?? [];
const one = [stopped(first)];
const both = [...one, stopped(second)];

test('a loss in a system that was degraded from the start is an incident', () => {
  expect(watch(one, both, []).incidents).toMatchObject([{ system: 'redis', affected: [second], to: now + 2_000 }]);
});

test('a second loss within an incident does not repeat the verdict', () => {
  expect(watch([], one, both).events.filter(({ code }) => code === 'verdict.changed')).toHaveLength(1);
});

test('the fix for a missing container creates it', () => {
  const project = { profiles: [], inactiveServices: [], upCommand: 'paws-top up --project shop' };
  const { verdict } = assessSnapshot(withChanges(healthySnapshot({ project }), missing(first)));
  expect(verdict.reasons[0]?.fix).toContain(`paws-top up --project shop --service ${first}`);
});

import { expect, test } from 'vitest';
import type { ProfilePlan } from '../../../source/commands/stack/profile-text.ts';
import { formatProfilePlan } from '../../../source/commands/stack/profile-text.ts';

const plain = { color: false, ascii: false, width: 60 };
const plan: ProfilePlan = {
  from: 'full',
  to: 'minimal',
  profiles: { before: ['full'], after: ['minimal'], configuredButOff: [] },
  services: [],
  starts: [],
  changesMembers: true,
  steps: [
    {
      kind: 'patroni-switchover',
      names: ['patroni1', 'patroni3'],
      text: 'patroni1 takes over from patroni3',
      literal: 'POST /switchover {"leader":"patroni3","candidate":"patroni1"}',
    },
    { kind: 'await', names: [], text: 'wait until all services are healthy', literal: '' },
  ],
  memory: { needsBytes: 0, freesBytes: 2 ** 27, measured: true, availableBytes: 2 ** 32 },
  moves: [{ system: 'patroni', from: 'patroni3', to: 'patroni1' }],
  effects: ['writes to Postgres fail for about 2 s, which is as long as a switchover takes'],
  unknown: [],
  missing: [],
  missingCodes: [],
};

test('a plan lists its effects and its steps, and does not wrap the requests', () => {
  expect(formatProfilePlan(plan, plain)).toMatchSnapshot();
});

test('unmet preconditions are listed last', () => {
  const text = formatProfilePlan({ ...plan, missing: ['redis2 is paused: resume it first'] }, plain);
  expect(text.trimEnd().split('\n').slice(-2)).toMatchSnapshot();
});

test('an empty plan prints that there is nothing to do', () => {
  const text = formatProfilePlan(
    { ...plan, profiles: { ...plan.profiles, before: ['minimal'] }, steps: [], effects: [] },
    plain,
  );
  expect(text.split('\n')[0]).toMatchSnapshot();
});

test('memory needs that were not measured are shown as an upper limit', () => {
  const memory = { needsBytes: 2 ** 30, freesBytes: 0, measured: false, availableBytes: null };
  expect(formatProfilePlan({ ...plan, memory }, plain)).toContain('memory: needs 1.0G at most\n');
});

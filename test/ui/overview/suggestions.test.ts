import { expect, test } from 'vitest';
import { assessSnapshot } from '../../../source/stack/assess.ts';
import { suggestActions } from '../../../source/ui/overview/suggestions.ts';
import { healthySnapshot } from '../../helpers/snapshots.ts';

test.each([
  [{ hasBuild: true }, ['container.restart', 'container.rebuild']],
  [{ differsFromFile: true }, ['stack.apply', 'container.restart']],
  [{ differsFromFile: true, isOrphan: true }, ['container.restart']],
  [{}, ['container.restart']],
] as const)('a running application with %o gets the suggestions %o', (facts, expected) => {
  const snapshot = healthySnapshot({ project: { profiles: [], inactiveServices: [] } });
  const containers = snapshot.containers.map((container) => ({ ...container, ...facts }));
  const application = containers.find(({ role }) => role === 'backend');
  const suggestions = suggestActions(assessSnapshot({ ...snapshot, containers }), application?.name ?? null);
  expect(suggestions.map(({ action }) => action)).toEqual(expected);
});

import { formatList } from '../../base/format.ts';
import type { SystemOperations } from '../kit/actions/operations.ts';
import { haproxyActions } from './actions.ts';

export const haproxyOperations: SystemOperations = {
  actions: { below: haproxyActions },
  describeImpact: (names) =>
    `${formatList(names)}: open sessions are closed, and the remaining HAProxy instances accept new ones.`,
  describeOutage: (left) => (left > 0 ? null : 'No HAProxy would be left, so its clients could not reach any database'),
};

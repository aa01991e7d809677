import { formatList } from '../../base/format.ts';
import type { SystemOperations } from '../kit/actions/operations.ts';
import { pgbouncerActions } from './actions.ts';

export const pgbouncerOperations: SystemOperations = {
  actions: { below: pgbouncerActions },
  describeImpact: (names) =>
    `${formatList(names)}: clients are disconnected, and the remaining PgBouncer instances accept new connections.`,
  describeOutage: (remaining) =>
    remaining > 0 ? null : 'No PgBouncer would be left, so its clients could not reach any database',
};

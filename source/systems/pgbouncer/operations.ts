import { list } from '../../base/format.ts';
import type { Operations } from '../kit/actions/operations.ts';
import { pgbouncerActions } from './actions.ts';

export const operations: Operations = {
  actions: { below: pgbouncerActions },
  spares: (names) =>
    `${list(names)}: clients are disconnected, and the remaining PgBouncer instances accept new connections.`,
  breaks: (remaining) =>
    remaining > 0 ? null : 'No PgBouncer would be left, so its clients could not reach any database',
};

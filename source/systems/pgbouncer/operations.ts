import { list } from '../../base/format.ts';
import type { Operations } from '../kit/actions/operations.ts';
import { pgbouncerActions } from './actions.ts';

export const operations: Operations = {
  actions: { below: pgbouncerActions },
  spares: (names) => `${list(names)}: its clients lose their connections, and the other takes new ones.`,
  breaks: (remaining) => (remaining > 0 ? null : 'No PgBouncer would be left, and clients behind it reach no database'),
};

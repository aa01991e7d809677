import { list } from '../../base/format.ts';
import type { Operations } from '../kit/actions/operations.ts';
import { haproxyActions } from './actions.ts';

export const operations: Operations = {
  actions: { below: haproxyActions },
  spares: (names) => `${list(names)}: open sessions are closed, and the remaining HAProxy instances accept new ones.`,
  breaks: (left) => (left > 0 ? null : 'No HAProxy would be left, so its clients could not reach any database'),
};

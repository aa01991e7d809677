import type { Difference } from '../../stack/differences.ts';
import { createDifference, pairRowsByName } from '../kit/changes.ts';
import type { PgbouncerReport } from './rules.ts';

/** Reports the members that were paused or resumed between two reports. */
export const pgbouncerChanges = (old: PgbouncerReport, now: PgbouncerReport): readonly Difference[] =>
  pairRowsByName(old.members, now.members).flatMap(({ was, is }) => {
    if (was.paused === null || is.paused === null || was.paused === is.paused) return [];
    return [
      createDifference(
        'pgbouncer',
        is.paused ? 'bad' : 'good',
        `${is.name} ${is.paused ? 'paused' : 'resumed'}`,
        is.name,
      ),
    ];
  });

import type { ChangeEvent } from '../../stack/differences.ts';
import { createDifference, pairRowsByName } from '../kit/changes.ts';
import type { PgbouncerReport } from './rules.ts';

/** Reports the members that were paused or resumed between two reports. */
export const pgbouncerChanges = (old: PgbouncerReport, now: PgbouncerReport): readonly ChangeEvent[] =>
  pairRowsByName(old.members, now.members).flatMap(({ was, is }) => {
    if (was.paused === null || is.paused === null || was.paused === is.paused) return [];
    return is.paused
      ? [createDifference('pgbouncer.paused', 'bad', `${is.name} paused`, is.name)]
      : [createDifference('pgbouncer.resumed', 'good', `${is.name} resumed`, is.name)];
  });

/** Validates the project file's `accept` key, which lists the findings and checks that count only as notes. */
import { listCheckIds, readCodeTable } from '../base/code-table.ts';
import { closestMatch } from '../base/nearest.ts';
import { systemSchemas } from './files/project-schema.ts';

/**
 * The standing risks that a user may decide to live with. Every other finding shows an outage, or that a member has not
 * recovered, which drills and `status --wait` rely on. A new code is therefore not acceptable until it is listed here.
 */
const acceptableCondition =
  /\.(failover-obstacle|limit-near|recurring-error|program-missing|clock-skew|backlog-\w+|slot-\w+|archive-failing|old-transaction|connections-high|maintenance|replay-paused|server-drained|server-in-maintenance|database-disabled|same-node|same-zone|drain-blocked|not-running|client-errors|client-waiting|requests-failing|requests-waiting|outcome-unknown|link-idle-timeout|primary-copy|unhealthy)$|^containers\.not-serving$/;

/** The checks that say that the doctor could not look or that a fault remains, and those that only list the verdict. */
const unacceptableCheck = /^machine\.(engine|listed-member|unhealed)$|\.(status|inspection|writes|kubernetes)$/;

/** Says why the project file cannot accept a code or a check's id; null if it can. */
export function findAcceptProblem(code: string): string | null {
  const checkIds = listCheckIds();
  const codes = [...readCodeTable().keys()].flatMap((pattern) =>
    Object.keys(systemSchemas).map((system) => pattern.replace('SYSTEM', system)),
  );
  if (checkIds.includes(code) && !unacceptableCheck.test(code)) return null;
  if (codes.includes(code) && acceptableCondition.test(code)) return null;

  const validNames = [...codes, ...checkIds];
  if (validNames.includes(code))
    return `${code} cannot be accepted, because that could hide an outage or a failed recovery; remove it, and see paws-top help codes`;

  const suggestion = closestMatch(code, validNames);
  const hint = suggestion === null ? 'see paws-top help codes' : `did you mean "${suggestion}"?`;
  return `${JSON.stringify(code)} is not the code of a finding or the id of a check; ${hint}`;
}

/** Validates the project file's `accept` key, which lists the findings and checks that count only as notes. */
import { acceptableCheckIds, unacceptableCheckIds } from '../base/codes/check-ids.ts';
import { rowsByCode } from '../base/codes/codes.ts';
import { closestMatch } from '../base/nearest.ts';
import { systemSchemas } from './files/project-schema.ts';

/** Says why the project file cannot accept a code or a check's id; null if it can. */
export function findAcceptProblem(code: string): string | null {
  const rows = new Map(
    [...rowsByCode].flatMap(([key, row]) =>
      Object.keys(systemSchemas).map((system) => [key.replace('SYSTEM', system), row]),
    ),
  );
  if (acceptableCheckIds.includes(code) || rows.get(code)?.traits?.includes('acceptable')) return null;

  const validNames = [...rows.keys(), ...acceptableCheckIds, ...unacceptableCheckIds];
  if (validNames.includes(code))
    return `${code} cannot be accepted, because that could hide an outage or a failed recovery; remove it, and see paws-top help codes`;

  const suggestion = closestMatch(code, validNames);
  const hint = suggestion === null ? 'see paws-top help codes' : `did you mean "${suggestion}"?`;
  return `${JSON.stringify(code)} is not the code of a finding or the id of a check; ${hint}`;
}

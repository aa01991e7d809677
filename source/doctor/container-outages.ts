/** Sorts the verdict's findings about containers under the doctor's checks. */

import type { Container } from '../base/topology.ts';
import { type Finding, kindOf, subjectsOf } from '../model/finding.ts';
import type { Snapshot } from '../model/snapshot.ts';
import { findContainer } from '../stack/causes/place.ts';
import type { Lists } from '../systems/contract/diagnosis/check.ts';
import type { DoctorFacts } from '../systems/contract/diagnosis/doctor-facts.ts';

const containersOf = (finding: Finding, snapshot: Snapshot): readonly Container[] =>
  subjectsOf(finding).flatMap((member) => findContainer({ ...finding, member }, snapshot) ?? []);

/** Whether a finding says that a member or a service is stopped, or runs without serving. */
export const isOutage = (finding: Finding): boolean =>
  ['stopped', 'silent', 'absent', 'closed'].includes(kindOf(finding) ?? '');

/** Selects the outages of the containers that meet a condition. */
export const listsOutages =
  (isWanted: (container: Container, facts: DoctorFacts) => boolean): Lists =>
  (finding, { snapshot }, facts) =>
    isOutage(finding) && containersOf(finding, snapshot).some((container) => isWanted(container, facts));

/** Whether `lists` selects a finding about this container. A check adds its own only for what the verdict lacks. */
export function isListed({ name }: Pick<Container, 'name'>, lists: Lists, facts: DoctorFacts): boolean {
  if (facts.stackState === null) return false;
  const { stackState } = facts;
  return stackState.report.verdict.reasons
    .filter((finding) => lists(finding, stackState, facts))
    .some((finding) => containersOf(finding, stackState.snapshot).some((container) => container.name === name));
}

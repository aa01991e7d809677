import type { Drill } from '../../systems/contract/drills/types.ts';
import type { DrillSequenceStep } from '../file/drill-file.ts';
import { findRequestFault } from '../inject/request-faults.ts';
import { drillCatalogue } from './catalogue.ts';
import { findRoleDefinition } from './targets.ts';

/** The members and systems that a run's steps mention. If all lists are empty, the run concerns the whole stack. */
export type Subjects = {
  /** The targets that are not roles, as the user wrote them. */
  readonly references: readonly string[];
  /** The systems that are targeted by role, or that are asked to cause the fault. */
  readonly targeted: readonly string[];
  /** The systems that are measured or waited for. */
  readonly observed: readonly string[];
};

export function listSubjects(steps: readonly DrillSequenceStep[]): Subjects {
  const references: string[] = [];
  const targeted: string[] = [];
  const observed: string[] = [];
  for (const step of steps) {
    if (step.kind === 'until' && step.condition !== 'ok') observed.push(step.condition.replace(/\.writable$/, ''));
    if (step.kind !== 'drill') continue;

    // A string names a built-in drill, as `ID` or `ID:MEMBER`. Anything else is a drill that the file defines.
    const [id, member] = typeof step.drill === 'string' ? step.drill.split(':') : [];
    const drill = typeof step.drill === 'string' ? drillCatalogue.find((known) => known.id === id) : step.drill;
    if (drill === undefined) continue;
    observed.push(...Object.keys(step.limits));
    if (member !== undefined) {
      references.push(member);
      continue;
    }

    observed.push(...Object.keys(drill.expects));
    references.push(...listNamedTargets(drill));
    targeted.push(...listTargetedSystems(drill));
  }
  return { references, targeted, observed };
}

const listNamedTargets = ({ breaks }: Drill): readonly string[] =>
  breaks
    .map(({ target }) => target)
    .filter((target) => typeof target !== 'string')
    .map(({ member }) => member);

function listTargetedSystems({ breaks }: Drill): readonly string[] {
  const systems: string[] = [];
  for (const { fault, target } of breaks) {
    if (typeof target === 'string') systems.push(findRoleDefinition(target).system);
    const request = findRequestFault(fault.kind);
    if (request !== null) systems.push(request.system);
  }
  return systems;
}

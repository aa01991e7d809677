/** With `--allow-data-loss`, a change goes on around a container that cannot be inspected, but never changes it. Pure. */
import { createDetailsNeededError, listOmitted } from '../../platform/listing.ts';
import { describeFailedInspection, type Platform } from '../../platform/platform.ts';
import type { Blocker } from '../blockers.ts';
import type { ProjectPlan } from './types.ts';

export const listChangedServices = ({ changes, possibleChanges }: ProjectPlan): readonly string[] =>
  [...changes, ...possibleChanges].map(({ service }) => service);

/** Only its details could show which values a container must keep, and whether the change has worked. */
export function findUninspectedBlockers(platform: Platform, services: readonly string[]): readonly Blocker[] {
  const needed = [...new Set(services)].flatMap((service) => listOmitted(platform, service));
  if (needed.length === 0) return [];
  const { code, message } = createDetailsNeededError(needed);
  return [{ code, message }];
}

export const describeOmitted = ({ omitted = [] }: Platform): readonly string[] =>
  omitted.map(
    ({ container, failure }) => `Left as it is, and not checked: ${describeFailedInspection(container.name, failure)}.`,
  );

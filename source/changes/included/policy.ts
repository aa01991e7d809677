/** The one place in `changes/` that knows the included stack. Observers pass its policy on, and no step or runner reads it. */
import type { ComposeProject } from '../../platform/compose/compose.ts';
import { traitsOf } from '../../platform/compose/project/traits.ts';
import type { ContainerDetails } from '../../platform/container.ts';

export type Policy = ReturnType<typeof traitsOf> & {
  /** paws-top stores its passwords, chooses its addresses and builds its images, and owns all that has its label. */
  readonly isManaged: boolean;
};

export const defaultIncludedProfile = 'full';

export const policyOf = (project: Pick<ComposeProject, 'isShipped'>): Policy => ({
  ...traitsOf(project),
  isManaged: project.isShipped,
});

/** For a container whose files may be unknown. */
export const policyOfContainer = ({ origin }: Pick<ContainerDetails, 'origin'>): Policy =>
  policyOf({ isShipped: origin.isShipped === true });

/** Marks the predicted start of a container as its project's, because the systems know the included start scripts. */
export const withOrigin = <Startup extends Pick<ContainerDetails, 'origin'>>(
  startup: Startup,
  { isShipped }: Pick<ComposeProject, 'isShipped'>,
): Startup => ({ ...startup, origin: { ...startup.origin, isShipped } });

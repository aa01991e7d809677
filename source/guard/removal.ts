import type { StackChange } from '../model/guard.ts';
import type { ContainerDetails } from '../platform/container.ts';

/** Describes the removal of containers to the guard. Leadership first moves to a member that stays, if there is one. */
export const describeRemoval = (containers: readonly ContainerDetails[]): StackChange => ({
  containers: containers.map(({ container }) => ({ container: container.name, disruption: 'remove' })),
  switchesOverFirst: true,
});

export const describeTakeDown = (containers: readonly ContainerDetails[]): StackChange => ({
  ...describeRemoval(containers),
  isTakeDown: true,
});

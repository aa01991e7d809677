/** Adds to the containers what the user has said about them: that one is a job, is meant to be stopped, or is in use. */
import { displayName } from '../../base/replicas.ts';
import type { Container } from '../../base/topology.ts';
import type { ProjectFile } from '../../config/project-file.ts';
import type { ContainerDetails } from '../../platform/container.ts';
import { findStopOrigin } from '../../platform/stops.ts';

export function withIntentions(
  containers: readonly Container[],
  all: readonly ContainerDetails[],
  projectFile: ProjectFile | null,
): readonly Container[] {
  return containers.map((container) => {
    const name = container.service ?? container.name;
    const details = container.state === 'exited' ? all.find((other) => other.container.id === container.id) : undefined;
    const isStoppedByUser = details !== undefined && findStopOrigin(details) === 'user';
    const users = all.filter(
      (other) => details !== undefined && other.container.project === container.project && usesHost(other, name),
    );
    return {
      ...container,
      ...(Object.hasOwn(projectFile?.jobs ?? {}, name) && { isJob: true }),
      ...(isStoppedByUser && { isStoppedByUser }),
      ...(users.length > 0 && { usedBy: users.map((user) => displayName(user.container)) }),
    };
  });
}

/** Whether a running container has this host in a variable. It then needs that service, even without `depends_on`. */
function usesHost({ container, env }: ContainerDetails, host: string): boolean {
  const name = RegExp.escape(host);
  // In `postgres://app:secret@db`, `app` is a user.
  const address = new RegExp(`(?://|@)${name}(?::\\d+)?(?:[/?,; ]|$)|(?:^|[ ,=])${name}:\\d`);
  return (
    container.state === 'running' &&
    Object.entries(env).some(([key, value]) => address.test(value) || (value === host && /HOST(?:NAME)?$/i.test(key)))
  );
}

import { displayName } from '../../base/replicas.ts';
import type { Container } from '../../base/topology.ts';
import type { ServiceObservation } from '../../model/service.ts';
import type { Snapshot } from '../../model/snapshot.ts';
import { systemNames } from '../../systems/by-system.ts';
import { describeProject, upCommandOf } from '../project-rules.ts';
import { acceptFindings } from '../verdict.ts';
import type { ServiceInput } from './types.ts';

type PolledService = ServiceInput & { readonly container: Snapshot['containers'][number]; readonly isMember: boolean };

/** Whether an observation is still valid: the container has neither changed its state nor started again since. */
export const isObservationOf = (observed: ServiceObservation | undefined, container: Container): boolean =>
  observed?.state === container.state && observed.startedAt === container.startedAt;

/** Collects what `judgeService` needs for each container of a snapshot, in their order. */
export function listServiceInputs(snapshot: Snapshot): readonly PolledService[] {
  const { containers, evidence } = snapshot;
  const observations = new Map(evidence?.services?.map((observed) => [observed.id, observed]));
  const isProjectStopped = describeProject(snapshot)?.state === 'stopped';
  const isStackIdle = containers.every(({ state }) => state !== 'running');
  const upCommand = upCommandOf(snapshot);
  const problems = acceptFindings(evidence?.reasons ?? [], snapshot).filter(
    ({ system, level }) => system === 'containers' && level !== 'ok' && level !== 'unknown',
  );

  const answers = new Map<string, boolean>();
  for (const system of systemNames)
    for (const { container, reading } of snapshot[system] ?? []) answers.set(container, reading.status === 'ok');

  const dependentsByService = new Map<string | null, string[]>();
  for (const container of containers) {
    if (container.state !== 'running' && container.state !== 'restarting') continue;
    for (const service of container.dependencies ?? []) {
      const dependents = dependentsByService.get(service) ?? [];
      dependents.push(displayName(container));
      dependentsByService.set(service, dependents);
    }
  }

  return containers.map((container) => {
    const observed = observations.get(container.id);
    const declared = dependentsByService.get(container.service);
    const dependents = container.usedBy ? [...new Set([...(declared ?? []), ...container.usedBy])] : declared;
    const isMember = answers.has(container.name);
    return {
      container,
      observed: isObservationOf(observed, container) ? observed : undefined,
      cpuPercent: container.usage.status === 'ok' ? container.usage.value?.cpuPercent : null,
      dependents,
      hasFailingDependent: problems.some(
        ({ code, member = '' }) => code === 'containers.requests-failing' && dependents?.includes(member),
      ),
      hasFailingWork: !isMember && problems.some(({ member }) => member === displayName(container)),
      isAnswering: answers.get(container.name) === true,
      isProjectStopped,
      isStackIdle,
      upCommand,
      watch: snapshot.watch?.services.find(({ service }) => service === container.service),
      at: snapshot.at,
      isMember,
    };
  });
}

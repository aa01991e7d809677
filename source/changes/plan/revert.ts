import { servicesInAnyProfile } from '../../platform/compose/compose-file.ts';
import { listDepartures } from '../compose/departures.ts';
import { isAlive } from '../compose/select.ts';
import type { Departure } from '../compose/types.ts';
import type { RevertObservation } from '../observe/profile.ts';
import type { ServicesRequest } from '../request.ts';
import { createPlan, type Plan } from './plan.ts';

/** Removes what a failed start has added, and starts what had to make way for it. */
export function planRevert({ request: { failed, early }, containers }: RevertObservation): Plan {
  const { launch, plan, policy, request } = failed;
  const { project, profiles } = launch;
  const enabled = servicesInAnyProfile(project.file, profiles).map(({ name }) => name);
  const added = launch.services
    .filter((service) => service.containers.length === 0)
    .map(({ declared }) => declared.name)
    .filter((name) => !enabled.includes(name) && plan.changes.some(({ service }) => service === name));
  const staying = project.file.services.map(({ name }) => name).filter((name) => !added.includes(name));
  const departures = listDepartures(project, staying, containers);

  const services = [...new Set(early.filter(isAlive).map(({ service }: Departure) => service))];
  const values = launch.services
    .filter(({ declared }) => services.includes(declared.name))
    .map(({ shellValues }) => shellValues);
  const restore: ServicesRequest = {
    kind: 'services',
    services,
    options: { profiles, files: request.files ?? 'labels', starts: 'all', replaces: 'none' },
    awaits: 'started',
    shellValues: Object.assign({}, ...values),
  };
  const removal = { kind: 'remove', project, departures, usesCompose: policy.hasUserFiles, temporary: added } as const;
  return createPlan({
    title: 'return to the previous profiles',
    steps: [
      { kind: 'remember', project, profiles },
      ...(departures.length > 0 ? [removal] : []),
      { kind: 'remember', project, profiles, undone: launch.services },
      ...(services.length > 0 ? [{ kind: 'replan', request: restore, expected: [], isOpen: true } as const] : []),
    ],
  });
}

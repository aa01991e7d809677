/** Finds the project's own services that have a port or a container name which a starting service needs. Pure. */
import { sanitizeLine } from '../../../base/format.ts';
import type { ContainerDetails } from '../../../platform/container.ts';
import type { PreparedChange } from '../prepare.ts';
import { isAlive } from '../select.ts';
import { type Binding, listNeededBindings } from '../taken-ports.ts';
import type { Blocker } from '../types.ts';

export type Holder = {
  readonly service: string;
  readonly code: 'precondition.port-in-use' | 'precondition.name-in-use';
  /** A clause such as "two needs port 80, which one has". */
  readonly clash: string;
};

const isAnyAddress = (ip: string | null): boolean => ['', '0.0.0.0', '::'].includes(ip ?? '');

function isPublishing({ container, ports }: ContainerDetails, needed: Binding): boolean {
  const overlaps = (ip: string | null): boolean => ip === needed.hostIp || [ip, needed.hostIp].some(isAnyAddress);
  return isAlive(container) && ports.some(({ hostIp, hostPort }) => hostPort === needed.hostPort && overlaps(hostIp));
}

export function findHolders({ plan, services, launch }: PreparedChange): readonly Holder[] {
  const changed = plan.changes.map(({ service }) => service);
  const starting = services.filter(({ declared }) => changed.includes(declared.name));
  const others = launch.services.filter(({ declared }) => !changed.includes(declared.name));

  const holders: Holder[] = [];
  for (const service of starting) {
    const bindings = listNeededBindings(service, plan.changes);
    const name = service.containers.length === 0 ? service.resolved.container_name : undefined;
    for (const { declared, containers } of others) {
      function add(code: Holder['code'], what: string): void {
        const clash = sanitizeLine(`${service.declared.name} needs ${what}, which ${declared.name} has`);
        holders.push({ service: declared.name, code, clash });
      }
      const binding = bindings.find((needed) => containers.some((details) => isPublishing(details, needed)));
      if (binding !== undefined) add('precondition.port-in-use', `port ${binding.hostPort}`);
      else if (containers.some(({ container }) => container.name === name))
        add('precondition.name-in-use', `the container name ${name}`);
    }
  }
  return holders;
}

/** For a holder that the change does not remove. */
export const toBlocker = ({ service, code, clash }: Holder): Blocker => ({
  code,
  message: sanitizeLine(`${clash}; switch the profile of ${service} off too, or change one of the two services`),
});

import { isIP } from 'node:net';
import type { MemberAccess } from '../../../model/access.ts';
import type { CommandTarget } from '../../../platform/faults/injector.ts';

export type MemberRoute = Pick<MemberAccess, 'member'> & Partial<Pick<MemberAccess, 'endpoint' | 'postgres'>>;

/** Describes a member to a command that injects a fault. Credentials are left out, because no command gets them. */
export function toCommandTarget({ member, endpoint, postgres }: MemberRoute): CommandTarget {
  const endpoints = [endpoint, postgres?.endpoint].filter((candidate) => candidate != null);
  const ports = new Map(endpoints.map(({ host, port }) => [`${host}:${port}`, { host, port }]));
  const names = new Set([...endpoints.map(({ host }) => host), ...member.aliases]);

  return {
    name: member.name,
    system: member.system,
    container: member.container,
    ports: [...ports.values()],
    addresses: [...names].filter((name) => isIP(name) > 0),
  };
}

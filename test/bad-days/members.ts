/** The members of the included stack's profile `full`, as compose/compose.yaml declares them. */

export const systems = ['etcd', 'patroni', 'redis', 'sentinel'] as const;
export type System = (typeof systems)[number];

/** The systems that the client writes to. */
export const stores = ['patroni', 'redis'] as const;
export type Store = (typeof stores)[number];

export const listMembers = (system: System): string[] => [1, 2, 3].map((number) => `${system}${number}`);

export const allMembers = systems.flatMap(listMembers);
export const allServices = [...allMembers, 'backend'];

export const systemOf = (member: string): System => member.slice(0, -1) as System;

const addressStems = { etcd: '1.', patroni: '2.', redis: '3.', sentinel: '3.1' };

export const addressOf = (member: string, subnetPrefix: string): string =>
  `${subnetPrefix}.${addressStems[systemOf(member)]}${member.at(-1)}`;

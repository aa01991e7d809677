import type { Member, System } from '../base/topology.ts';
import type { Seen, Selector, Target } from '../systems/kit/drills/types.ts';
import { systems } from '../systems/systems.ts';
import { breakables } from './breakables.ts';
import { membersOf, systemsInOrder } from './measured.ts';

/** Returns all role selectors, in the form `system.role`. */
export const selectors = (): readonly Extract<Selector, string>[] =>
  systemsInOrder().flatMap((system) =>
    Object.keys(breakables.get(system)?.roles ?? {}).map((role) => `${system}.${role}` as const),
  );

/** Resolves a role selector to its system and role definition. */
export function roleOf(selector: Extract<Selector, string>) {
  const [system = '', name = ''] = selector.split('.');
  return { system, role: breakables.get(system)?.roles[name] };
}

/** Returns the members that match a selector in the current state; empty if no member matches. */
export function targetsOf(selector: Selector, seen: Seen): readonly Target[] {
  if (typeof selector === 'string') {
    const { system, role } = roleOf(selector);
    return named(system, role?.of(seen.report) ?? [], seen);
  }
  const system = systemOf(selector.member, seen);
  if (system === null) return [];
  const names = membersOf(seen.snapshot, system).flatMap((one) =>
    isCalled(one, selector.member, seen) ? [one.name] : [],
  );
  return named(system, names, seen);
}

/** Returns the system that a member belongs to; null if the member is unknown. */
export const systemOf = (member: string, seen: Seen): string | null =>
  Object.keys(systems).find((system) => membersOf(seen.snapshot, system).some((one) => isCalled(one, member, seen))) ??
  null;

/** A member of a scaled service also matches its replica name, such as `cache-2`. */
const isCalled = (member: Pick<Member, 'name' | 'container'>, wanted: string, { snapshot }: Seen): boolean =>
  member.name === wanted ||
  snapshot.containers.some(({ name, replica }) => name === member.container && replica === wanted);

function named(system: string, names: readonly string[], { snapshot }: Seen): readonly Target[] {
  return names.flatMap((name) => {
    const member = membersOf(snapshot, system).find((one) => one.name === name);
    if (member === undefined) return [];
    const container = snapshot.containers.find((one) => one.name === member.container);
    return [{ name, system: system as System, container: member.container, containerId: container?.id ?? '' }];
  });
}

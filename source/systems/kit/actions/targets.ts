import { StackError } from '../../../base/errors.ts';
import { list } from '../../../base/format.ts';
import type { System } from '../../../base/topology.ts';
import type { Access } from '../../../engine/types.ts';
import type { ContainerRow } from '../../../stack/report.ts';
import type { ActionMeans, Seen, Target } from '../types.ts';
import type { Leadership } from './operations.ts';

export type Behind = { readonly system: System; readonly name: string };

/** Returns the member in a target's container; null if the container holds no monitored member. */
export function memberBehind({ container }: Pick<Target, 'container'>, { snapshot }: Seen): Behind | null {
  const role = snapshot.containers.find(({ name }) => name === container)?.role ?? null;
  const system = role === 'backend' ? null : role;
  const found = system && snapshot[system]?.find((member) => member.container === container);
  return found ? { system, name: found.name } : null;
}

export const containerRow = ({ container }: Pick<Target, 'container'>, { report }: Seen): ContainerRow | null =>
  report.containers.find(({ name }) => name === container) ?? null;

export function memberTarget(system: System, name: string, { snapshot }: Seen): Target {
  const container = snapshot[system]?.find((member) => member.name === name)?.container ?? null;
  return { name, system, member: name, container };
}

/** Sorts targets into the safest shutdown order: ordinary members first, then synchronous standbys, then leaders. */
export function inOrder(
  targets: readonly Target[],
  seen: Seen,
  leadershipOf: (system: System) => Leadership | undefined,
): readonly Target[] {
  const rank = (target: Target): number => {
    const member = memberBehind(target, seen);
    const leadership = member === null ? undefined : leadershipOf(member.system);
    if (member === null || leadership === undefined) return 0;
    if (leadership.leader(seen.report) === member.name) return 2;
    return leadership.confirms?.(member.name, seen.report) ? 1 : 0;
  };
  return targets.toSorted((a, b) => rank(a) - rank(b));
}

/** Returns the connection details of one member. @throws StackError */
export async function wayTo({ access }: Pick<ActionMeans, 'access'>, system: System, name: string): Promise<Access> {
  const way = (await access()).find(({ member }) => member.system === system && member.name === name);
  if (way === undefined) throw new StackError('unreachable', `${name}: no way to it is known`);
  return way;
}

/** Returns the names of a system's responding members. */
export const answering = (system: System, { report }: Seen): readonly string[] =>
  (report[system]?.members ?? []).filter(({ reading }) => reading === 'ok').map(({ name }) => name);

export const namesOf = (targets: readonly Target[]): string => list(targets.map(({ name }) => name));

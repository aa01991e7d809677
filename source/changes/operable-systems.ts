import { StackError } from '../base/errors.ts';
import type { SystemName as Name } from '../base/topology.ts';
import type { StackState } from '../model/view.ts';
import { splitIntoClusters, systemNames } from '../systems/by-system.ts';
import type { DumpOperations, SystemOperations } from '../systems/contract/actions/operations.ts';
import type { System } from '../systems/system.ts';
import { systems } from '../systems/systems.ts';

export type SystemWithOperations = SystemOperations & {
  readonly system: Name;
  readonly title: string;
  readonly dependsOn: readonly Name[];
  /** Whether the system stores data. If all its members are down, the leader must be chosen by comparing their data. */
  readonly holdsData: boolean;
};

/** Loads the operations of these systems. The default is every system, in registry order. */
export const loadSystemOperations = (names: readonly Name[] = systemNames): Promise<readonly SystemWithOperations[]> =>
  Promise.all(
    names.map(async (system) => {
      const { title, dependsOn = [], writes, operations }: System = systems[system];
      return { ...(await operations()), system, title, dependsOn, holdsData: writes?.ledger !== undefined };
    }),
  );

/**
 * Returns the systems whose leader can be moved by a switchover. `roles` has each container's system, if any. The
 * system that carries the switchover out must be among them, such as Sentinel for Redis.
 */
export async function listMovableSystems(roles: readonly (string | null)[]): Promise<readonly Name[]> {
  const operations = await loadSystemOperations();
  return operations
    .filter(({ system, scaleDown }) => scaleDown?.planSwitchover && roles.includes(scaleDown.switchedOverBy ?? system))
    .map(({ system }) => system);
}

/** Sorts the systems so that those that depend on another system come first, such as Patroni before etcd. */
export const sortDependentsFirst = (all: readonly SystemWithOperations[]): readonly SystemWithOperations[] =>
  all.toSorted((a, b) => Number(b.dependsOn.length > 0) - Number(a.dependsOn.length > 0));

/**
 * Returns the dump operations used by `backup` and `restore`: of the system that has the selected cluster, or else of the
 * first one in the stack, or else of any.
 */
export async function loadDumpOperations(
  state: StackState | null = null,
  cluster: string | null = null,
): Promise<DumpOperations & { readonly system: Name }> {
  const dumps: (DumpOperations & { readonly system: Name })[] = [];
  for (const { system, dump } of await loadSystemOperations()) {
    if (dump !== undefined) dumps.push({ system, ...dump });
  }

  const present = dumps.filter(({ system }) => state?.report[system] != null);
  const isSelected = ({ system }: { readonly system: Name }) =>
    state !== null && splitIntoClusters(state.snapshot, system).some(({ name }) => name === cluster);
  const chosen = present.find(isSelected) ?? present[0] ?? dumps[0];
  if (chosen === undefined) throw new StackError('internal', 'no system supports dumps');
  return chosen;
}

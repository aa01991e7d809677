/** Compose runs a service's `post_start` and `pre_stop` hooks, and the engine does not. Pure. */
import { formatList } from '../../base/format.ts';
import type { ComposeService } from '../../platform/compose/compose-file.ts';
import type { ComposeInput } from '../../platform/compose/project/config.ts';
import { type ProjectLaunch, toRemovalInput } from '../../platform/compose/project/launch.ts';

/** By service with hooks: how Compose is run for it, and how many containers it has. */
export type Hooks = ReadonlyMap<
  string,
  {
    readonly input: ComposeInput;
    readonly profiles: readonly string[];
    readonly replicas: number;
    /** Its required variables that have no value. A hook must not run with the stand-in that `input` has for them. */
    readonly unset: readonly string[];
  }
>;

/** What the Compose files say of some containers. It is empty if there are none that can be read. */
export type Declared = {
  readonly services: readonly ComposeService[];
  readonly hooks: Hooks;
  /** Why Compose rejects the files, if it does. */
  readonly fileProblem?: string;
};

export function listHooks(launch: ProjectLaunch | null): Hooks {
  if (launch === null) return new Map();
  const input = toRemovalInput(launch);
  const hooked = launch.services.filter(({ declared }) => declared.hasHooks);
  return new Map(
    hooked.map(({ declared, containers, missingVariables }) => {
      const profiles = [...new Set([...launch.profiles, ...declared.profiles.slice(0, 1)])];
      const unset = missingVariables.filter((name) => !launch.services.some(({ shellValues }) => name in shellValues));
      return [declared.name, { input, profiles, replicas: containers.length, unset }];
    }),
  );
}

type OfService = { readonly service: string | null };

/** Compose acts only on whole services. */
export const findHooks = (hooks: Hooks, service: string | null, all: readonly OfService[]) => {
  const found = hooks.get(service ?? '');
  const isWhole = found?.replicas === all.filter((other) => other.service === service).length;
  return isWhole && found.unset.length === 0 ? found : null;
};

export function describeSkippedHooks({ hooks, fileProblem }: Declared, all: readonly OfService[]): readonly string[] {
  if (fileProblem !== undefined && all.length > 0)
    return [`Runs no hooks, and does not follow depends_on: ${fileProblem}.`];
  const services = [...new Set(all.flatMap(({ service }) => service ?? []))];
  const skipped = services.filter((service) => hooks.has(service) && findHooks(hooks, service, all) === null);
  const byReason = Map.groupBy(skipped, (service) => {
    const unset = hooks.get(service)?.unset ?? [];
    return unset.length > 0
      ? `Compose needs a value for ${formatList(unset)}`
      : 'Compose runs them only for all replicas together';
  });
  return [...byReason].map(([why, names]) => `Does not run the hooks of ${formatList(names)}, because ${why}.`);
}

/** Groups the items so that each follows those whose services it depends on, also through services that are left out. */
export function groupByDependencies<Item extends OfService>(
  services: readonly ComposeService[],
  items: readonly Item[],
): readonly (readonly Item[])[] {
  const depths = new Map<string | null, number>();
  function findDepth(name: string | null): number {
    const known = depths.get(name);
    if (known !== undefined) return known;
    // This provisional value ends the recursion in a cycle.
    depths.set(name, 0);
    const dependencies = services.find((service) => service.name === name)?.dependsOn ?? [];
    const isListed = (service: string): boolean => items.some((item) => item.service === service);
    const depth = Math.max(0, ...dependencies.map(({ service }) => findDepth(service) + Number(isListed(service))));
    depths.set(name, depth);
    return depth;
  }
  const sorted = items.toSorted((a, b) => findDepth(a.service) - findDepth(b.service));
  return [...Map.groupBy(sorted, ({ service }) => findDepth(service)).values()];
}

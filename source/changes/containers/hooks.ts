/** Compose runs a service's `post_start` and `pre_stop` hooks, and the engine does not. Pure. */
import { formatList } from '../../base/format.ts';
import type { ComposeService } from '../../platform/compose/compose-file.ts';
import type { ComposeInput } from '../../platform/compose/project/config.ts';
import { type ProjectLaunch, toRemovalInput } from '../../platform/compose/project/launch.ts';

/** By service with hooks: how Compose is run for it, and how many containers it has. */
export type Hooks = ReadonlyMap<
  string,
  { readonly input: ComposeInput; readonly profiles: readonly string[]; readonly replicas: number }
>;

/** What the Compose files say of some containers. It is empty if there are none that can be read. */
export type Declared = { readonly services: readonly ComposeService[]; readonly hooks: Hooks };

export function listHooks(launch: ProjectLaunch | null): Hooks {
  if (launch === null) return new Map();
  const input = toRemovalInput(launch);
  const hooked = launch.services.filter(({ declared }) => declared.hasHooks);
  return new Map(
    hooked.map(({ declared, containers }) => {
      const profiles = [...new Set([...launch.profiles, ...declared.profiles.slice(0, 1)])];
      return [declared.name, { input, profiles, replicas: containers.length }];
    }),
  );
}

type OfService = { readonly service: string | null };

/** Compose acts only on whole services. */
export const findHooks = (hooks: Hooks, service: string | null, all: readonly OfService[]) => {
  const found = hooks.get(service ?? '');
  return found?.replicas === all.filter((other) => other.service === service).length ? found : null;
};

export function describeSkippedHooks(hooks: Hooks, all: readonly OfService[]): readonly string[] {
  const services = [...new Set(all.flatMap(({ service }) => service ?? []))];
  const skipped = services.filter((service) => hooks.has(service) && findHooks(hooks, service, all) === null);
  if (skipped.length === 0) return [];
  return [
    `Does not run the hooks of ${formatList(skipped)}, because Compose runs them only for all replicas together.`,
  ];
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

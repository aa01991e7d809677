/**
 * Chooses the services that are safe for `docker compose watch`. When a file is saved, Compose restarts or replaces
 * containers without our check for data loss, so a service is left out if that could cost a server its data. Compose also
 * follows the watch rules of a service's dependencies. An override file cannot remove those: `develop` is part of a
 * container's hash, so Compose would replace the server (docker/compose, pkg/compose/hash.go).
 */

import { fallbackOnStackError, StackError } from '../base/errors.ts';
import { formatFullList } from '../base/format.ts';
import { predictStartup } from '../changes/compose/next-container.ts';
import type { PreparedChange } from '../changes/compose/prepare.ts';
import type { ServiceFacts } from '../changes/compose/types.ts';
import type { ActionDependenciesOpener } from '../changes/session.ts';
import { describeFailedRead } from '../guard/failed-reads.ts';
import { harmCodes } from '../guard/guard.ts';
import { mayLoseDataLater } from '../guard/later-loss.ts';
import { readStackStorage } from '../guard/storage.ts';
import type { StackStorage } from '../model/guard.ts';
import type { Cause, Reach } from './reach.ts';

type Services = readonly ServiceFacts[];

type RiskQuery = {
  readonly change: PreparedChange;
  readonly openDependencies: ActionDependenciesOpener;
  /** Lists what a watch of these services can *reach*: each service that a save can restart or replace, and why. */
  readonly reachOf: (named: Services) => readonly Reach[];
};

/** Each of the `exclusions` completes "Does not watch" or "cannot watch". */
export type SafeWatch = {
  readonly watched: Services;
  readonly exclusions: readonly string[];
  /** A rebuild may replace a server, which keeps its data only as long as its image and its files stay the same. */
  readonly replacesServer: boolean;
};

const fixes: Readonly<Record<Cause, (name: string) => string>> = {
  rule: (name) => `remove the rebuild and restart rules of ${name}, and apply its edits with \`paws-top up . --build\``,
  image: (name) => `give ${name} an image that no watched service builds`,
  pull: (name) => `remove the pull_policy of ${name}, or pin its image with a digest`,
  restart: (name) => `remove \`restart: true\` from the depends_on of ${name}`,
  'side-effect': (name) => `apply any edit of ${name} with \`paws-top up .\`, or keep its data on persistent storage`,
};

/** @throws StackError `precondition` if the engine does not tell where a reached container keeps its files */
export async function selectSafeServices(candidates: Services, query: RiskQuery): Promise<SafeWatch> {
  const { change, reachOf } = query;
  const storage = await readStorage(reachOf(candidates), query);
  const watched: ServiceFacts[] = [];
  const excludedByRisk = new Map<string, readonly string[]>();
  for (const candidate of candidates) {
    // One service's rebuild also reaches the dependencies of another, so they are judged together.
    const risk = reachOf([...watched, candidate]).find((reach) => isAtRisk(reach, change, storage));
    if (risk === undefined) {
      watched.push(candidate);
      continue;
    }
    const text = describeRisk(risk);
    excludedByRisk.set(text, [...(excludedByRisk.get(text) ?? []), candidate.name]);
  }
  const exclusions = [...excludedByRisk].map(([text, names]) => `${formatFullList(names)}, because ${text}`);
  const replacesServer = reachOf(watched).some((reach) => isAtRisk({ ...reach, followsEdit: true }, change, storage));
  return { watched, exclusions, replacesServer };
}

function describeRisk({ service: { name }, disruption, cause }: Reach): string {
  const verb = disruption === 'recreate' ? 'replace' : 'restart';
  return `Compose could then ${verb} ${name} at a save, without a check that it keeps its data; ${fixes[cause](name)}`;
}

function isAtRisk(reach: Reach, { services }: PreparedChange, storage: StackStorage): boolean {
  const service = services.find(({ declared }) => declared.name === reach.service.name);
  if (service === undefined) return false;
  if (service.containers.length > 0)
    return service.containers.some((details) => mayLoseDataLater(details, storage[details.container.name], reach));

  // A rebuild creates a missing dependency. Until that has an image, it may be any server.
  return (service.image === null && reach.followsEdit) || mayLoseDataLater(predictStartup(service), undefined, reach);
}

async function readStorage(reached: readonly Reach[], { change, openDependencies }: RiskQuery): Promise<StackStorage> {
  if (reached.length === 0) return {};
  const containers = change.services
    .filter(({ declared }) => reached.some(({ service }) => service.name === declared.name))
    .flatMap((service) => service.containers);

  const { dependencies, close } = await openDependencies(change.launch.project.name);
  try {
    // As for any other change, the containers' own settings decide if the project file is invalid.
    const access = await dependencies.access().catch(fallbackOnStackError([]));
    const storage = await readStackStorage(change.engine.platform, containers, access);
    for (const { name, failedRead } of Object.values(storage)) {
      if (failedRead !== undefined)
        throw new StackError(harmCodes['data-loss'], describeFailedRead(name, failedRead).text);
    }
    return storage;
  } finally {
    close();
  }
}

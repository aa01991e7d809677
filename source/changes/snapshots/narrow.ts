/** Narrows a snapshot to the servers whose data is at risk. */
import type { SystemName } from '../../base/topology.ts';
import { findSystem } from '../../guard/start-order.ts';
import { systemByName } from '../../systems/systems.ts';
import type { Service } from './services.ts';
import type { Survey } from './survey.ts';

export function narrowSurvey(survey: Survey, services: readonly Service[]): Survey {
  const isSelected = (name: string | undefined): boolean => services.some((service) => service.name === name);
  return {
    ...survey,
    services,
    sources: survey.sources.filter((source) => source.services.some(isSelected)),
    omitted: survey.omitted.filter(({ service }) => isSelected(service)),
  };
}

/** Selects all members of these systems, and of those that they keep their state in, such as Patroni's etcd. */
export function selectSystems(own: readonly SystemName[], all: readonly Service[]): readonly Service[] {
  const systems = [...own, ...own.flatMap((name) => systemByName(name)?.dependsOn ?? [])];
  return all.filter(({ startup }) => systems.some((system) => system === findSystem(startup)));
}

import type { SystemName } from '../../source/base/topology.ts';
import { toRuleInput } from '../../source/evidence/rules/input.ts';
import type { Snapshot } from '../../source/model/snapshot.ts';
import type { ContainerDetails } from '../../source/platform/container.ts';
import { assessSnapshot } from '../../source/stack/assess.ts';
import { createReadFailureCollector } from '../../source/systems/clients/read-failures.ts';
import type { FactContext, MemberFact } from '../../source/systems/contract/diagnosis/facts.ts';

/** A rule's input for a snapshot whose containers are all as it says. `values` has all members' facts, by the fact's name. */
export function ruleInputOf<S extends SystemName>(system: S, snapshot: Snapshot, values: Record<string, unknown> = {}) {
  const containers = snapshot.containers.map((container) => ({ container, origin: {} }) as unknown as ContainerDetails);
  const stack = { snapshot, report: assessSnapshot(snapshot), containers, platform: {} };
  return toRuleInput(system, stack, ({ name }) => (values[name] ?? null) as never);
}

/** Reads a fact from a real server that has no container. */
export function readFact<T>(fact: MemberFact<T>, access: FactContext['access'][number]): Promise<T> {
  const context = { unchecked: createReadFailureCollector() } as FactContext;
  return fact.read({ platform: context.platform, access, details: null }, context);
}

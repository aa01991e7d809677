import { expect } from 'vitest';
import type { SystemName } from '../../source/base/topology.ts';
import { doctorChecks } from '../../source/doctor/checks.ts';
import type { DoctorFacts } from '../../source/systems/contract/diagnosis/doctor-facts.ts';
import { type MemberFact, toFactKey } from '../../source/systems/contract/diagnosis/facts.ts';
import { fixture } from '../systems/fixture.ts';

/** A deeply mutable version of `T`. */
type Draft<T> = T extends string | number | boolean | null | undefined
  ? T
  : T extends readonly (infer Item)[]
    ? Draft<Item>[]
    : { -readonly [Key in keyof T]: Draft<T[Key]> };

/** The fixtures contain no last log lines or similar facts, because the stack was healthy. */
const recorded: Readonly<Record<string, DoctorFacts>> = {
  full: fixture<DoctorFacts>('doctor', 'healthy'),
  minimal: fixture<DoctorFacts>('doctor', 'healthy-minimal'),
};

/** Returns the recorded doctor facts of a healthy stack, without machine facts. */
export function healthyFacts(profile: 'full' | 'minimal' = 'full'): Draft<DoctorFacts> {
  const facts = structuredClone(recorded[profile]) as Draft<DoctorFacts>;
  return { ...facts, containers: facts.containers.map((each) => ({ ...each, origin: {} })) };
}

/** Returns the facts of the healthy full stack with `change` applied. */
export function alteredFacts(change: (facts: Draft<DoctorFacts>) => void): DoctorFacts {
  const facts = healthyFacts();
  change(facts);
  return facts as DoctorFacts;
}

/** A recorded member's name is its system's with a number. */
const idOf = (name: string) => ({ system: name.replace(/\d+$/, '') as SystemName, name });

/** Returns a member's recorded fact, so that a test can modify it. */
export function recordedFact<T>(facts: Draft<DoctorFacts>, fact: MemberFact<T>, name: string): Draft<NonNullable<T>> {
  const value = facts.memberFacts[toFactKey(fact, idOf(name))];
  if (value == null) throw new Error(`${fact.name} of ${name} was not recorded`);
  return value as Draft<NonNullable<T>>;
}

export function setFact<T>(facts: Draft<DoctorFacts>, fact: MemberFact<T>, name: string, value: T): void {
  facts.memberFacts[toFactKey(fact, idOf(name))] = value as object;
}

/** Returns what a check finds itself, without the findings of the verdict that it lists. */
export const findingsOfCheck = (id: string, facts: DoctorFacts) =>
  doctorChecks.find((check) => check.id === id)?.find?.(facts) ?? expect.unreachable(`${id} finds nothing itself`);

/** Returns the status that a member reported in the recorded snapshot. */
export function recordedStatusOf(
  facts: Draft<DoctorFacts>,
  system: 'etcd' | 'patroni' | 'redis' | 'sentinel',
  name: string,
) {
  const rows = facts.stackState?.snapshot[system] as { name: string; reading: { value: Record<string, unknown> } }[];
  const found = rows.find((row) => row.name === name);
  if (found === undefined) throw new Error(`${name} was not recorded`);
  return found.reading.value;
}

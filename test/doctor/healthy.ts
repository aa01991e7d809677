import type { DoctorFacts } from '../../source/systems/contract/diagnosis/doctor-facts.ts';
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
  return { ...facts, postgres: [], containers: facts.containers.map((each) => ({ ...each, origin: {} })) };
}

/** Returns the facts of the healthy full stack with `change` applied. */
export function alteredFacts(change: (facts: Draft<DoctorFacts>) => void): DoctorFacts {
  const facts = healthyFacts();
  change(facts);
  return facts as DoctorFacts;
}

/** Finds a member by name so that a test can modify it. Throws if it does not exist. */
export function recordedMember<T extends { readonly member: string }>(members: readonly T[], name: string): T {
  const found = members.find(({ member }) => member === name);
  if (found === undefined) throw new Error(`${name} was not recorded`);
  return found;
}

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

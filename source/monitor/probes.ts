import type { Access } from '../engine/types.ts';
import type { Probe } from '../systems/kit/probe.ts';
import type { Open } from '../systems/system.ts';
import { type Claims, systems } from '../systems/systems.ts';

/** The kinds of status query that a member can receive. PostgreSQL is queried separately from its Patroni. */
export type Question = keyof Claims;

/** The probe loaders of all systems, by query kind. */
const loaders = Object.assign({}, ...Object.values(systems).map(({ probes }) => probes)) as {
  readonly [Asked in Question]: () => Promise<Open<Claims[Asked]>>;
};

/** Opens a probe for one member. It does not connect until the first `ask`. The timeout applies to each call. */
export async function openProbe<Asked extends Question>(
  question: Asked,
  access: Access,
  deadlineMs = 1000,
): Promise<Probe<Claims[Asked]>> {
  const open = await loaders[question]();
  return open(access, deadlineMs);
}

import type { MemberAccess } from '../model/access.ts';
import type { ProbeResults } from '../model/by-system.ts';
import type { OpenProbe, Probe } from '../systems/clients/connection.ts';
import { systems } from '../systems/systems.ts';

/** The kinds of status query that a member can receive. PostgreSQL and Patroni are queried separately. */
export type ProbeKind = keyof ProbeResults;

const loaders = Object.assign({}, ...Object.values(systems).map(({ probes }) => probes)) as {
  readonly [Kind in ProbeKind]: () => Promise<OpenProbe<ProbeResults[Kind]>>;
};

/** Opens a probe for one member. It does not connect until the first `query`. The timeout applies to each call. */
export async function openProbe<Kind extends ProbeKind>(
  probeKind: Kind,
  access: MemberAccess,
  timeoutMs = 1000,
): Promise<Probe<ProbeResults[Kind]>> {
  const systemLoaders: Partial<typeof loaders> = systems[access.member.system].probes as object;
  const load = systemLoaders[probeKind] ?? loaders[probeKind];
  const open = await load();
  return open(access, timeoutMs);
}

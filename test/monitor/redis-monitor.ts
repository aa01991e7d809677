import type { DiscoveredStack, MemberAccess } from '../../source/model/access.ts';
import type { OpenMemberProbe } from '../../source/monitor/members/members.ts';
import { createMonitor } from '../../source/monitor/monitor.ts';
import type { Monitor } from '../../source/monitor/types.ts';
import type { FakeEngine } from '../helpers/fake-engine.ts';
import { healthySnapshot } from '../helpers/snapshots.ts';

export const names = ['redis1', 'redis2', 'redis3'];
const statuses = new Map(healthySnapshot().redis?.map((member) => [member.name, member.reading.value]));

const aliasesOf = (name: string | null) => healthySnapshot().redis?.find((each) => each.name === name)?.aliases ?? [];

/** Creates a monitor of Redis members only, each queried through `query`. */
export function watch(
  engine: FakeEngine,
  query: (name: string) => Promise<unknown>,
  {
    onDiscovery = () => {},
    intervalMs = 200,
  }: { onDiscovery?: (stack: string | null) => unknown; intervalMs?: number } = {},
): Monitor {
  return createMonitor({
    connect: engine.connect,
    discover: async (_, found, stack): Promise<DiscoveredStack> => {
      await onDiscovery(stack);
      const access = found.map(
        ({ container }): MemberAccess => ({
          member: {
            name: container.service ?? '',
            system: 'redis',
            container: container.name,
            aliases: aliasesOf(container.service),
          },
          endpoint: { via: 'published', host: '127.0.0.1', port: 1 },
          credentials: { username: null, password: null },
          postgres: null,
          tls: false,
        }),
      );
      const containers = found.map(({ container }) => ({ ...container, role: 'redis' as const }));
      return {
        topology: { stack: 'paws', profile: null, containers, members: access.map(({ member }) => member) },
        access,
      };
    },
    openProbe: (async (_system: string, access: MemberAccess) => ({
      query: () => query(access.member.name),
      close: () => {},
    })) as unknown as OpenMemberProbe,
    intervalMs,
    timeoutMs: 200,
    now: Date.now,
  });
}

export const answer = async (name: string): Promise<unknown> => statuses.get(name);

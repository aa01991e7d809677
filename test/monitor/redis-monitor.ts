import type { DiscoveredStack, MemberAccess } from '../../source/model/access.ts';
import type { OpenMemberProbe } from '../../source/monitor/members/members.ts';
import { createMonitor } from '../../source/monitor/monitor.ts';
import type { Monitor, MonitorOptions } from '../../source/monitor/types.ts';
import type { FakeEngine } from '../helpers/fake-engine.ts';
import { healthySnapshot } from '../helpers/snapshots.ts';

export const names = ['redis1', 'redis2', 'redis3'];
export const sentinelNames = ['sentinel1', 'sentinel2', 'sentinel3'];
const members = [...(healthySnapshot().redis ?? []), ...(healthySnapshot().sentinel ?? [])];
const statuses = new Map(members.map((member) => [member.name, member.reading.value]));

const aliasesOf = (name: string | null) => members.find((each) => each.name === name)?.aliases ?? [];
const systemOf = (name: string | null) => (sentinelNames.includes(name ?? '') ? 'sentinel' : 'redis');

/** Creates a monitor of Redis servers and Sentinels only, each queried through `query`. */
export function watch(
  engine: FakeEngine,
  query: (name: string) => Promise<unknown>,
  {
    onDiscovery = () => {},
    intervalMs = 200,
    ...options
  }: Partial<MonitorOptions> & { onDiscovery?: (stack: string | null) => unknown } = {},
): Monitor {
  return createMonitor({
    connect: engine.connect,
    discover: async (_, found, stack): Promise<DiscoveredStack> => {
      await onDiscovery(stack);
      const access = found.map(
        ({ container }): MemberAccess => ({
          member: {
            name: container.service ?? '',
            system: systemOf(container.service),
            container: container.name,
            aliases: aliasesOf(container.service),
          },
          endpoint: { via: 'published', host: '127.0.0.1', port: 1 },
          credentials: { username: null, password: null },
          postgres: null,
          tls: false,
        }),
      );
      const containers = found.map(({ container }) => ({ ...container, role: systemOf(container.service) }) as const);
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
    ...options,
  });
}

export const answer = async (name: string): Promise<unknown> => statuses.get(name);

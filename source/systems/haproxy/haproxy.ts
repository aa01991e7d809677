import type { ChangeEvent } from '../../base/events.ts';
import { formatList, sanitizeLine } from '../../base/format.ts';
import { createChangeEvent, eventFactFields, pairRowsByName } from '../contract/changes.ts';
import { latencyMetric, type RowMetric, rowMetric } from '../contract/metrics.ts';
import { type DiscoveryRules, noCredentials } from '../find/discovery-types.ts';
import { postgresSystemNames } from '../postgres/index.ts';
import type { System } from '../system.ts';
import type { HaproxyConfiguration } from './configuration.ts';
import { haproxyPane } from './pane.ts';
import { assessHaproxy, type HaproxyReport, type HaproxyRow, leadsPastPostgres, listHaproxyServers } from './rules.ts';
import type { HaproxyStatus } from './stats.ts';

export const haproxyDiscovery: DiscoveryRules = {
  matchesCommand: ({ program }) => program === 'haproxy' || program === 'haproxy-systemd-wrapper',
  imageKeywords: ['haproxy'],

  async readConfigFile({ args, env }, read) {
    const configuration = await import('./configuration.ts');
    const text = await configuration.readHaproxyConfigText(args, read);
    return text === null ? null : configuration.parseHaproxyConfig(text, env);
  },
  names: () => [],
  port: 8404,
  serverFiles: async ({ file }) => ({ own: (file as HaproxyConfiguration | null)?.stats?.files ?? null }),
  listenConfig({ file }) {
    const { stats, routes } = (file ?? { stats: null, routes: {} }) as HaproxyConfiguration;
    if (stats === null) return null;
    const { port, tls, uri, username, password, isLoopback } = stats;
    const credentials = password === null ? noCredentials : { username, password };
    return { port, tls, path: uri, credentials, configured: routes, ...(isLoopback && { isLoopback }) };
  },
};

/** Lists changes in the servers to which each backend sends traffic. */
function haproxyChanges(old: HaproxyReport, now: HaproxyReport): readonly ChangeEvent[] {
  const events: ChangeEvent[] = [];
  for (const { previous, current } of pairRowsByName(old.members, now.members)) {
    for (const { name, to } of current.routes) {
      const before = previous.routes.find((route) => route.name === name)?.to;
      if (before === undefined || before.join() === to.join()) continue;

      const event = createRoutingEvent(current.name, name, before, to);
      events.push({ ...event, ...eventFactFields(`haproxy.${current.name}.${name}`, to.join()) });
    }
  }
  return events;
}

function createRoutingEvent(
  proxy: string,
  backend: string,
  before: readonly string[],
  after: readonly string[],
): ChangeEvent {
  const subject = `backend ${sanitizeLine(backend)}`;
  if (after.length === 0)
    return createChangeEvent('haproxy.no-server', 'bad', `${subject} has no available server`, proxy);

  const level = before.length === 0 ? 'good' : 'info';
  return createChangeEvent('haproxy.routing-changed', level, `${subject} now routes to ${formatList(after)}`, proxy);
}

const haproxyMetrics: readonly RowMetric<HaproxyRow>[] = [
  rowMetric('sessions', { key: 'haproxy-sessions', label: 'sessions', unit: 'count', minScale: 10 }),
  rowMetric('queued', { key: 'haproxy-queued', label: 'queued sessions', unit: 'count', minScale: 10 }),
  latencyMetric('haproxy'),
];

type Haproxy = { probeResults: { haproxy: HaproxyStatus }; report: HaproxyReport };

declare module '../../base/system-types.ts' {
  interface TypesBySystem {
    readonly haproxy: Haproxy;
  }
}

export const haproxy: System<Haproxy> = {
  title: 'HAProxy',
  purpose: { kind: 'proxy' },
  discovery: haproxyDiscovery,
  dependsOn: [...postgresSystemNames, 'redis'],
  assess: assessHaproxy,
  changes: haproxyChanges,
  metrics: haproxyMetrics,
  pane: haproxyPane,
  status: async () => (await import('./status.ts')).haproxyStatusTable,
  topology: () => import('./topology.ts'),
  probes: { haproxy: async () => (await import('./stats-page.ts')).openHaproxyProbe },
  writes: {
    backends: postgresSystemNames,
    serversOf: listHaproxyServers,
    leadsElsewhere: leadsPastPostgres,
    connections: async (proxies, direct) =>
      (await import('./write-connections.ts')).connectionsThroughHaproxy(proxies, direct),
    predict: async () => (await import('./predict.ts')).predictHaproxyDowntime,
  },
  operations: async () => (await import('./actions.ts')).haproxyOperations,
  undo: { 'restore-state': async () => (await import('./admin-state.ts')).runAdminStateUndo },
  inspection: async () => (await import('./inspection.ts')).createHaproxyInspection(haproxyDiscovery),
};

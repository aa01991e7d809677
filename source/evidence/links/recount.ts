/**
 * Updates the connection counts of links between inspections, because pools connect on demand. Counting is costly, so a
 * link is counted again only when the polls show that its server's number of clients has changed.
 */
import type { Link } from '../../model/link.ts';
import type { Report } from '../../model/report.ts';
import { clustersIn } from '../../stack/clusters.ts';
import { formatContainerLabel } from '../../stack/container-rules.ts';
import { createConnectionCounter } from './connections.ts';
import { findServerOf, type LinkStack, type Server } from './stack.ts';

/** Returns null if no link is due to be counted again. */
export type Recount = (report: Report, links: readonly Link[]) => Promise<readonly Link[] | null>;

/**
 * Each count delays the next, which bounds the cost of clients that reconnect all the time. On a local engine, each
 * counted link adds the pause for its state. On a remote one, the pause is fixed.
 */
const pauseMs = { idle: 1_000, connected: 5_000, remote: 10_000 };

function countClients(report: Report, { system, name }: Server): number {
  for (const cluster of clustersIn(report, system)) {
    const row = cluster.report.members.find((member) => member.name === name) ?? {};
    if ('connections' in row && typeof row.connections === 'number') return row.connections;
    if ('clients' in row && typeof row.clients === 'number') return row.clients;
  }
  return 0;
}

export function createRecount(stack: LinkStack): Recount {
  const totals = new Map(stack.servers.map((server) => [server, countClients(stack.report, server)]));
  /**
   * A rise may be a brief connection, such as an inspection's login check. If a client takes its place before the next
   * poll, the total does not rise again. So the idle links of these servers are counted a second time.
   */
  const recentlyRisen = new Set<Server>();
  let dueAt = 0;

  async function update(link: Link, count: ReturnType<typeof createConnectionCounter>): Promise<Link> {
    const client = stack.clients.find(({ container }) => formatContainerLabel(container) === link.client);
    const server = findServerOf(link, stack);
    const connections = client && server && (await count(client, [server])).get(server);
    return connections === undefined ? link : { ...link, connections, state: connections > 0 ? 'connected' : 'idle' };
  }

  return async (report, links) => {
    if (Date.now() < dueAt) return null;

    const mayHaveGained = new Set<Server | undefined>(recentlyRisen);
    const mayHaveLost = new Set<Server | undefined>();
    recentlyRisen.clear();
    for (const [server, previous] of totals) {
      const total = countClients(report, server);
      totals.set(server, total);
      if (total < previous) mayHaveLost.add(server);
      if (total > previous) {
        mayHaveGained.add(server);
        recentlyRisen.add(server);
      }
    }
    if (mayHaveGained.size + mayHaveLost.size === 0) return null;

    function isDoubted(link: Link): boolean {
      if (link.state === 'idle') return mayHaveGained.has(findServerOf(link, stack));
      return link.state === 'connected' && mayHaveLost.has(findServerOf(link, stack));
    }
    const due = links
      .filter(({ kind, problem, isClientStopped }) => kind === 'application' && problem === null && !isClientStopped)
      .filter(isDoubted);
    if (due.length === 0) return null;

    const localPauseMs = due.reduce((sum, { state }) => sum + (state === 'idle' ? pauseMs.idle : pauseMs.connected), 0);
    dueAt = Date.now() + (stack.platform.local ? localPauseMs : pauseMs.remote);
    const count = createConnectionCounter(stack);
    return Promise.all(links.map((link) => (due.includes(link) ? update(link, count) : link)));
  };
}

import type { HealthCheckedApp } from '../base/app.ts';
import { findMemberByAddress } from '../base/members.ts';
import type { ProbedMember } from '../model/by-system.ts';
import type { StackState } from '../model/view.ts';
import { publishedEndpoint } from '../platform/endpoints.ts';
import type { Platform } from '../platform/platform.ts';
import { requireCapability } from '../platform/platform.ts';
import { systemNames } from '../systems/by-system.ts';
import { checkApp } from './app.ts';

/** Conventional health check paths, with the front page as a fallback. A readiness check is likeliest to use the database. */
const healthPaths = ['/ready', '/health', '/healthz', '/'];
/** Many applications return 200 whenever they are running, and report their databases' health only in the body. */
const healthyBodyMarkers = ['ok', 'UP', 'pass', 'healthy'].map((status) => `"status":"${status}"`);
const requestTimeoutMs = 1_000;

/** Finds applications automatically. A container counts if it connects to a member and answers a GET on a published port. */
export async function discoverApps({ snapshot }: StackState, platform: Platform): Promise<readonly HealthCheckedApp[]> {
  const clients = new Set(
    snapshot.containers.filter(({ role }) => role === null || role === 'backend').map(({ id }) => id),
  );
  const isMember = (address: string): boolean =>
    systemNames.some((name) => findMemberByAddress<ProbedMember<unknown>>(snapshot[name] ?? [], address) !== null);

  const containers = await platform.list(snapshot.stack);
  const perContainer = containers.map(async (details): Promise<readonly HealthCheckedApp[]> => {
    const { container, pid, ports } = details;
    if (!clients.has(container.id) || pid === null) return [];

    const endpoints = await Promise.all(ports.map(({ port }) => publishedEndpoint(platform, details, port)));
    const published = endpoints.filter((endpoint) => endpoint !== null);
    if (published.length === 0) return [];

    const listPeers = requireCapability(platform, 'peers');
    const peers = await listPeers({ id: container.id, pid });
    if (!peers.some(isMember)) return [];

    const apps = await Promise.all(
      published.map(({ host, port }) => findHealthUrl(`http://${bracketIpv6(host)}:${port}`)),
    );
    return apps.filter((app) => app != null);
  });
  return (await Promise.all(perContainer)).flat();
}

const bracketIpv6 = (host: string): string => (host.includes(':') ? `[${host}]` : host);

async function findHealthUrl(origin: string): Promise<HealthCheckedApp | null> {
  for (const path of healthPaths) {
    const app = { url: `${origin}${path}`, isDiscovered: true } as const;
    let body = '';
    const failure = await checkApp(app, requestTimeoutMs, (response) => {
      body = response.body;
    });
    // A single-page application answers every unknown path with its page, which would hide its real health check.
    if (path === '/ready' && body.trimStart().startsWith('<')) continue;
    const text = healthyBodyMarkers.find((marker) => body.includes(marker));
    if (failure === null) return text === undefined ? app : { ...app, text };
  }
  return null;
}

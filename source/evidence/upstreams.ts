/** Tells which other services a service needs for its requests, so that only their restart counts as a possible repair. */
import type { ServiceObservation } from '../model/service.ts';
import { isNameOf } from '../systems/clients/addresses.ts';
import type { ClassifiedLog } from './classify/classified-log.ts';
import { isProxy } from './links/proxies.ts';

export type Peer = {
  readonly log: ClassifiedLog;
  /** The services that its Compose file requires, and the one whose old address it has used. */
  readonly dependencies: readonly string[];
  readonly observed: ServiceObservation | undefined;
};

/** A failed request and its error are logged within this time, also by two services. */
export const sameRequestMs = 1_000;

/** Lists a service itself, the services that it needs, and those that they need in turn. */
export function listWithUpstreams(service: Peer, peers: readonly Peer[]): readonly Peer[] {
  const found = new Set([service]);
  // The loop also visits the entries that it adds.
  for (const peer of found) for (const upstream of listUpstreams(peer, peers)) found.add(upstream);
  return [...found];
}

function listUpstreams(service: Peer, peers: readonly Peer[]): readonly Peer[] {
  const { details, errorLines, requests, source } = service.log;
  const { unresolved } = requests;
  // A connection that failed only before these requests says nothing about them.
  const connections = [...errorLines.connections.values()].filter(
    ({ times }) => (times.at(-1) ?? 0) - source.skewMs > (unresolved[0]?.at ?? 0) - sameRequestMs,
  );
  const hosts = [...connections.flatMap(({ subject }) => subject?.host ?? []), ...listVariableHosts(details.env)];

  const others = peers.filter((peer) => peer !== service);
  const known = others.filter(
    (peer) =>
      service.dependencies.includes(peer.log.details.container.service ?? '') ||
      hosts.some((host) => isNameOf(host, peer.log.details)) ||
      (isServer(peer) && hasFailedAt(peer, unresolved.at(-1)?.at ?? Infinity)),
  );
  // A proxy has its routes in files, which are not read. Without any other sign, each server may be behind it.
  return known.length === 0 && isProxy(details) ? others.filter(isServer) : known;
}

/** Whether a service exposes a port, listens on one, says that it does, or has answered a request. */
const isServer = ({ log, observed }: Peer): boolean =>
  [log.details.ports, observed?.listeners?.open, observed?.log?.announcedPorts, log.responses].some(
    (signs) => signs?.length,
  );

/** A gateway passes on the failure of the service behind it, so both log it at the same time. */
function hasFailedAt(peer: Peer, failedAt: number): boolean {
  const { responses, errorLines, source } = peer.log;
  const times = [
    ...responses.filter(({ failed }) => failed > 0).map(({ at }) => at),
    ...errorLines.lines.map(({ at }) => at - source.skewMs),
  ];
  return times.some((at) => Math.abs(at - failedAt) <= sameRequestMs);
}

/** Finds the hosts in values such as `http://api:8000/v1` and `api:8000`, and takes a bare name only for a host's. */
function listVariableHosts(env: Readonly<Record<string, string>>): readonly string[] {
  return Object.entries(env).flatMap(([name, value]) => {
    if (/HOST|ADDR|SERVER|UPSTREAM/i.test(name) && /^[\w.-]+$/.test(value)) return [value];
    return value.slice(0, 2_000).match(/(?<=\/\/|@)[\w.-]+|(?<![\w.-])[\w.-]+(?=:\d)/g) ?? [];
  });
}

/** Finds the clients that keep losing connections at a proxy's idle timeout (github.com/DandyDeveloper/charts/issues/34). */
import { formatDuration } from '../../base/format.ts';
import { findMemberByAddress } from '../../base/members.ts';
import type { ErrorRow } from '../../model/errors.ts';
import type { Finding } from '../../model/finding.ts';
import type { Link } from '../../model/link.ts';
import { createReason } from '../../model/member-reasons.ts';
import type { ProxyRoute } from '../../systems/clients/connection-strings.ts';
import { parseAddressPort } from '../../systems/find/ports.ts';
import { systemByName } from '../../systems/systems.ts';
import type { LinkStack } from '../links/stack.ts';

/** A failover closes connections in one burst, whereas a timeout goes on closing them. */
export function fitsIdleTimeout(
  { count, firstAt, lastAt }: Pick<ErrorRow, 'count' | 'firstAt' | 'lastAt'>,
  timeoutMs: number,
  now: number,
): boolean {
  return count >= 3 && lastAt - firstAt >= 1.5 * timeoutMs && now - lastAt < 2 * timeoutMs;
}

/** Whether the route may lead to this member. A pooler or an unknown server behind the proxy may lead to any. */
function mayLeadTo(route: ProxyRoute, member: string | null, servers: LinkStack['servers']): boolean {
  const addresses = Object.values(route.servers);
  if (member === null || addresses.length === 0) return true;

  const members = servers.map(({ access }) => access.member);
  return addresses.some((address) => {
    const backend = findMemberByAddress(members, address);
    if (backend === null) return true;
    const mayForward = systemByName(backend.system)?.data === undefined;
    return mayForward || backend.name === member;
  });
}

export function findIdleTimeouts(
  links: readonly Link[],
  errors: readonly ErrorRow[],
  { servers, snapshot }: LinkStack,
): readonly Finding[] {
  const findings = new Map<string, Finding>();
  for (const { client, member, address } of links) {
    const proxy = servers.find(({ name, protocol }) => name === member && protocol === 'tcp');
    const routes = Object.values((proxy?.access.configured ?? {}) as Readonly<Record<string, ProxyRoute>>);
    const route = routes.find(({ port }) => port === parseAddressPort(address));
    if (route?.idleTimeoutMs === undefined) continue;
    const timeoutMs = route.idleTimeoutMs;

    const losses = errors.filter((error) => error.client === client && error.kind === 'disconnected');
    // An ongoing error is recent enough in any case, so it is judged at the time of its last occurrence.
    const loss = losses.find((error) =>
      fitsIdleTimeout(error, timeoutMs, error.isOngoing ? error.lastAt : snapshot.at),
    );
    if (loss === undefined) continue;

    const text = `${client} keeps losing connections, and ${member} closes those that are idle for ${formatDuration(timeoutMs)}`;
    const fix = `Raise timeout client and timeout server (or timeout tunnel, if it is set) in ${member}, and reload it.`;
    // PostgreSQL logs this when it cannot send an answer, so the proxy has cut a statement that was running.
    const lostAnswers = errors.filter((error) => error.isOngoing && error.text === 'connection to client lost');
    const losesAnswers = loss.isOngoing && lostAnswers.some((error) => mayLeadTo(route, error.member, servers));
    const level = loss.outcome?.result === 'failing' || losesAnswers ? 'degraded' : 'ok';
    const reason = createReason('containers.link-idle-timeout', level, client, text, fix);
    findings.set(client, { ...reason, evidence: [loss.text] });
  }
  return [...findings.values()];
}

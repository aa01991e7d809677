/** Finds the clients that keep losing connections at a proxy's idle timeout (github.com/DandyDeveloper/charts/issues/34). */
import { formatDuration } from '../../base/format.ts';
import type { ErrorRow } from '../../model/errors.ts';
import type { Finding } from '../../model/finding.ts';
import type { Link } from '../../model/link.ts';
import { createReason } from '../../model/member-reasons.ts';
import type { ProxyRoute } from '../../systems/clients/connection-strings.ts';
import { parseAddressPort } from '../../systems/find/ports.ts';
import type { LinkStack } from '../links/stack.ts';

/** A failover closes connections in one burst, whereas a timeout goes on closing them. */
export function fitsIdleTimeout(
  { count, firstAt, lastAt }: Pick<ErrorRow, 'count' | 'firstAt' | 'lastAt'>,
  timeoutMs: number,
  now: number,
): boolean {
  return count >= 3 && lastAt - firstAt >= 1.5 * timeoutMs && now - lastAt < 2 * timeoutMs;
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
    const timeoutMs = routes.find(({ port }) => port === parseAddressPort(address))?.idleTimeoutMs;
    if (timeoutMs === undefined) continue;

    const losses = errors.filter((error) => error.client === client && error.kind === 'disconnected');
    // An ongoing error is recent enough in any case, so it is judged at the time of its last occurrence.
    const loss = losses.find((error) =>
      fitsIdleTimeout(error, timeoutMs, error.isOngoing ? error.lastAt : snapshot.at),
    );
    if (loss === undefined) continue;

    const text = `${client} keeps losing connections, and ${member} closes those that are idle for ${formatDuration(timeoutMs)}`;
    const fix = `Raise timeout client and timeout server (or timeout tunnel, if it is set) in ${member}, and reload it.`;
    // PostgreSQL logs this when it cannot send an answer, so the proxy has cut a statement that was running.
    const losesAnswers =
      loss.isOngoing && errors.some((error) => error.isOngoing && error.text === 'connection to client lost');
    const level = loss.outcome?.result === 'failing' || losesAnswers ? 'degraded' : 'ok';
    const reason = createReason('containers.link-idle-timeout', level, client, text, fix);
    findings.set(client, { ...reason, evidence: [loss.text] });
  }
  return [...findings.values()];
}

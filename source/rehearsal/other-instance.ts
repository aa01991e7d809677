/** Finds an instance of the application that is running already, perhaps on another database. */

import { sendAppRequest } from '../application/app.ts';
import type { AppRequest } from '../base/app.ts';

const timeoutMs = 3_000;
/** A proxy answers with these while its application is away (RFC 9110, section 15.6). */
const gatewayStatuses = [502, 503, 504];
/**
 * Matches a loopback address at the start of an argument, and captures its scheme and its host with the port. Any other
 * address in a command may be a header's value or data, and is never contacted.
 */
const localAddress = /(?<!:)\s['"]?(https?:\/\/)?((?:localhost|127(?:\.\d+){3}|\[::1\])(?::\d+)?)(?=[/?'"\s]|$)/g;

/** Returns undefined for a command that does not show where it writes. */
function findOrigin(write: AppRequest): string | undefined {
  if ('url' in write) return new URL(write.url).origin;
  // Only curl takes a bare host for a web server. For another program, it may be the database.
  const defaultScheme = /^\s*curl\s/.test(write.command) ? 'http://' : null;
  for (const [, scheme = defaultScheme, host] of write.command.matchAll(localAddress)) {
    if (scheme !== null) return URL.parse(scheme + host)?.origin;
  }
  return undefined;
}

/** Returns the write's origin if something answers there. Call it before the application is started. */
export async function findOccupiedOrigin(write: AppRequest): Promise<string | null> {
  const origin = findOrigin(write);
  if (origin === undefined) return null;
  // With an expected status, no redirect is followed.
  const answer = await sendAppRequest({ url: origin, method: 'HEAD', status: 200 }, timeoutMs);
  const isClosed = 'failure' in answer && answer.failure.code === 'app.connection-failed';
  return isClosed || gatewayStatuses.includes(answer.status ?? 0) ? null : origin;
}

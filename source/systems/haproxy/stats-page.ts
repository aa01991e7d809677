import { StackError } from '../../base/errors.ts';
import { basicAuthorization } from '../../base/http.ts';
import { withRequestTimeout } from '../../base/timeout.ts';
import type { MemberAccess } from '../../model/access.ts';
import {
  createPersistentProbe,
  formatMemberWithAddress,
  type PollHints,
  type Probe,
  type ProbeConnection,
  timeRequest,
} from '../clients/connection.ts';
import { createProbeError, noEndpointError, toSocketError } from '../clients/failures.ts';
import { openMemberHttpClient } from '../clients/http.ts';
import type { HaproxyConfiguration } from './configuration.ts';
import { openDrainTracker } from './drains.ts';
import { parseHaproxyStats } from './parse-stats.ts';
import type { HaproxyStatus } from './stats.ts';

export type StatsPageClient = ProbeConnection & {
  read(hints?: PollHints): Promise<HaproxyStatus>;
  /** Submits the page's admin form, as a browser would. @throws StackError if the change is not applied */
  submit(form: string): Promise<void>;
  /** Remembers the servers that paws-top has drained, because the page does not show a drain while a server is DOWN. */
  readonly drains: Pick<ReturnType<typeof openDrainTracker>, 'add' | 'delete'>;
};

const submitTimeoutMs = 5_000;
const deniedCode = 'rejected.stats-read-only';
const deniedMessage = 'the stats page is read-only; add "stats admin" to the HAProxy configuration';

export const isStatsPageReadOnlyError = (error: unknown): boolean =>
  error instanceof StackError && error.code === deniedCode;

/** Opens one HAProxy's stats page, which is also used to change server states (management guide, "stats admin"). */
export function openStatsPage(access: MemberAccess): StatsPageClient {
  const { member, endpoint, tls, credentials, path = '/', configured } = access;
  const subject = formatMemberWithAddress(member.name, endpoint);
  if (endpoint === null) throw noEndpointError(subject);

  const { username, password } = credentials;
  const secret = password === null ? null : basicAuthorization(username ?? '', password);
  const client = openMemberHttpClient(endpoint, tls, subject, () => secret);
  const routes = (configured ?? {}) as HaproxyConfiguration['routes'];

  async function get(options: string): Promise<string> {
    const { status, text } = await client.getText(`${path};${options}`);
    if (status !== 200)
      throw createProbeError('rejected.http-status', subject, undefined, `HTTP ${status} from the stats page`);
    return text;
  }

  /** Returns when HAProxy started, in epoch ms. The drain tracker needs it, because a restart ends every drain. */
  async function readStartTime(): Promise<number> {
    // Only the HTML page has the uptime. A scope that matches no proxy keeps the page short.
    const html = await get('norefresh;scope=:none:');
    const uptime = /uptime = <\/b> *(\d+)d (\d+)h(\d+)m(\d+)s/.exec(html);
    if (uptime === null)
      throw createProbeError('garbage.not-stats', subject, undefined, 'the stats page shows no uptime');
    const [, days = 0, hours = 0, minutes = 0, seconds = 0] = uptime.map(Number);
    return Date.now() - 1_000 * (((days * 24 + hours) * 60 + minutes) * 60 + seconds);
  }

  const drains = openDrainTracker(access, readStartTime);

  return {
    drains,
    read: (hints) =>
      drains.annotate(async () => {
        const csv = await timeRequest(hints, () => get('csv'));
        return parseHaproxyStats(csv, { routes }, subject);
      }),
    async submit(form) {
      const answer = withRequestTimeout((signal) => client.submit(path, form, signal), submitTimeoutMs, subject);
      const { status, location } = await answer.catch((error: unknown) => {
        throw toSocketError(subject, error);
      });

      // HAProxy responds with a redirect whose URL contains the result.
      const result = /[;?&]st=(\w+)/.exec(location)?.[1];
      if (result === 'DONE') return;
      if (result === 'DENY') throw createProbeError(deniedCode, subject, undefined, deniedMessage);

      const why = `the stats page did not apply the change and returned ${result ?? `HTTP ${status}`}`;
      throw createProbeError('rejected.stats-change', subject, undefined, why);
    },
    close: () => client.close(),
  };
}

export const openHaproxyProbe = (access: MemberAccess, timeoutMs: number): Probe<HaproxyStatus> =>
  createPersistentProbe({
    subject: formatMemberWithAddress(access.member.name, access.endpoint),
    endpoint: access.endpoint,
    timeoutMs,
    open: () => openStatsPage(access),
    query: (page, hints) => page.read(hints),
  });

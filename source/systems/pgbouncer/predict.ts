import { findMemberByAddress } from '../../base/members.ts';
import type { DowntimePrediction } from '../../model/drills/report.ts';
import {
  formatSecondsRange,
  governedBy,
  type PredictionInput,
  predictionStep,
  sumPredictionSteps,
  upstreamStep,
} from '../contract/drills/prediction-steps.ts';
import { postgresServersIn } from '../postgres/index.ts';
import type { ReconnectSettings } from './parse-status.ts';

/** PgBouncer's defaults (pgbouncer.org/config.html). */
const defaults: ReconnectSettings = { connectTimeoutMs: 15_000, loginRetryMs: 15_000 };

/**
 * Adds PgBouncer's reconnection delay to the database's predicted downtime. A pool opens one server connection at a
 * time, and server_login_retry counts from the start of the last attempt (src/objects.c, launch_new_connection). So the
 * worst delay is the longer of server_connect_timeout and server_login_retry.
 */
export function predictPgbouncerDowntime(input: PredictionInput, direct: DowntimePrediction): DowntimePrediction {
  if (direct.maxMs === 0) return direct;

  const { snapshot } = input.stackState;
  const statuses = (snapshot.pgbouncer ?? []).map(({ reading }) => reading.value).filter((status) => status != null);
  const hosts = statuses.flatMap(({ databases }) => databases.map(({ host }) => host));
  // A null host is the local Unix socket. Unless every host is a database server, clients also wait for HAProxy, if any.
  const bypassesHaproxy =
    hosts.length > 0 && hosts.every((host) => host === null || findMemberByAddress(postgresServersIn(snapshot), host));
  const upstream = bypassesHaproxy ? direct : input.throughProxy('haproxy', direct);

  const settings = statuses.length === 0 ? [defaults] : statuses.map(({ reconnect }) => reconnect ?? defaults);
  const longestAttemptMs = Math.max(...settings.map(({ connectTimeoutMs }) => connectTimeoutMs));
  const retryMs = Math.max(...settings.map(({ loginRetryMs }) => loginRetryMs));
  const waitMs = Math.max(longestAttemptMs, retryMs);
  const causes = `server_connect_timeout ${formatSecondsRange(longestAttemptMs)}, server_login_retry ${formatSecondsRange(retryMs)}`;

  return sumPredictionSteps([
    upstreamStep(upstream),
    governedBy(
      predictionStep(0, waitMs, `PgBouncer reconnects within ${formatSecondsRange(waitMs)} (${causes})`),
      longestAttemptMs > retryMs ? 'server_connect_timeout' : 'server_login_retry',
      waitMs,
      'Lower values of server_connect_timeout and server_login_retry reconnect sooner, but give up on a slow server and retry it more often.',
    ),
  ]);
}

import { memberAt } from '../../base/members.ts';
import { predictHaproxy } from '../haproxy/predict.ts';
import { predictionOf, type Question, seconds, step } from '../kit/drills/prediction-steps.ts';
import type { Prediction } from '../kit/drills/types.ts';
import type { ReconnectSettings } from './claim.ts';

/** PgBouncer's defaults (pgbouncer.org/config.html). */
const defaults: ReconnectSettings = { connectTimeoutMs: 15_000, loginRetryMs: 15_000 };

/**
 * A pool opens one server connection at a time, and server_login_retry counts from the start of the last attempt (src/objects.c,
 * launch_new_connection). An attempt made just before the database is back therefore costs the longer of the two settings.
 */
export function predictPgbouncer(question: Question, direct: Prediction): Prediction {
  if (direct.maxMs === 0) return direct;
  const { pgbouncer, patroni } = question.seen.snapshot;
  const claims = (pgbouncer ?? []).flatMap(({ reading }) => reading.value ?? []);
  const hosts = claims.flatMap(({ databases }) => databases.map(({ host }) => host));
  const bypassesHaproxy = hosts.length > 0 && hosts.every((host) => host === null || memberAt(patroni ?? [], host));
  const upstream = bypassesHaproxy ? direct : predictHaproxy(question, direct);
  const settings = claims.length === 0 ? [defaults] : claims.map(({ reconnect }) => reconnect ?? defaults);
  const hangMs = Math.max(...settings.map(({ connectTimeoutMs }) => connectTimeoutMs));
  const retryMs = Math.max(...settings.map(({ loginRetryMs }) => loginRetryMs));
  const waitMs = Math.max(hangMs, retryMs);
  const causes = `server_connect_timeout ${seconds(hangMs)}, server_login_retry ${seconds(retryMs)}`;
  return predictionOf([
    step(upstream.minMs, upstream.boundMs, upstream.why),
    step(0, waitMs, `PgBouncer reconnects within ${seconds(waitMs)} (${causes})`),
  ]);
}

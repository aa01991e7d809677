/** Counts the answers in an application's access log, which show the outcome of its work. */
import { sanitizeLine } from '../../base/format.ts';
import type { TimedLine } from '../../platform/log-lines.ts';

/** The answers of one second. `rejected` is 4xx, `failed` is 5xx, and `unavailable` is the part of those that is 503. */
export type ResponseSecond = {
  readonly at: number;
  total: number;
  rejected: number;
  failed: number;
  unavailable: number;
};

const keptSeconds = 90;
const method = '(?:GET|POST|PUT|PATCH|DELETE|HEAD)';
const mayBeResponse = new RegExp(`${method}|Completed |statusCode`);
const statusPatterns = [
  // JSON and logfmt.
  /(?<![\w?&])(?:status|status_?[cC]ode|http_status)"?[:=] ?"?([1-5]\d\d)\b/,
  // Gin, Rails, uWSGI and Serilog.
  /(?:\| |Completed |\(HTTP\/1\.\d |responded )([1-5]\d\d)(?: \|| [A-Z]|\)| in )/,
  // The common log format, morgan and Gitea.
  new RegExp(`${method} +/\\S*(?: HTTP/[\\d.]+"?| for \\S+)?[ =>→-]{1,5}([1-5]\\d\\d)(?![\\w.]| ms)`),
  // Tornado.
  new RegExp(`(?:^| )([1-5]\\d\\d) ${method} /`),
];
const healthCheck = /\/(?:health|ready|live|ping|metrics)/;

export function parseResponseStatus(line: string): number | null {
  if (!mayBeResponse.test(line)) return null;
  const text = line.includes('\x1b') ? sanitizeLine(line) : line;
  for (const pattern of statusPatterns) {
    const status = pattern.exec(text)?.[1];
    if (status !== undefined) return Number(status);
  }
  return null;
}

/** Adds the answers in these lines to `seconds`, whose times are by our clock. */
export function countResponses(seconds: ResponseSecond[], lines: readonly TimedLine[], skewMs: number): void {
  for (const line of lines) {
    const status = parseResponseStatus(line.text);
    // A health check that passes is no work.
    if (status === null || (status < 500 && healthCheck.test(line.text))) continue;

    const at = line.at - skewMs;
    let second = seconds.at(-1);
    if (second === undefined || Math.floor(second.at / 1_000) < Math.floor(at / 1_000)) {
      second = { at, total: 0, rejected: 0, failed: 0, unavailable: 0 };
      seconds.push(second);
    }
    second.total++;
    if (status >= 500) second.failed++;
    else if (status >= 400) second.rejected++;
    if (status === 503) second.unavailable++;
  }
  seconds.splice(0, seconds.length - keptSeconds);
}

export const sumResponses = (seconds: readonly ResponseSecond[], field: Exclude<keyof ResponseSecond, 'at'>): number =>
  seconds.reduce((sum, second) => sum + second[field], 0);

export const describeFailedResponses = (seconds: readonly ResponseSecond[]): string =>
  `answered ${sumResponses(seconds, 'failed')} of its last ${sumResponses(seconds, 'total')} requests with 5xx`;

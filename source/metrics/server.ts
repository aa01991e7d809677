import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { StackError } from '../base/errors.ts';
import { containError } from '../base/internal-errors.ts';
import { formatMetrics, type MetricFamily, metricsContentTypes } from './exposition.ts';

/** `9464`, `0.0.0.0:9464` or `[::1]:9464` */
const listenPattern = /^(?:([\w.-]+|\[[\da-f:.]+\]):)?(\d+)$/i;

/**
 * Serves `GET /metrics` from cached state; a scrape never queries a member. `read` returns null before the first poll.
 * @throws StackError `usage` if `listen` is not a valid address, `precondition` if it cannot be bound
 */
export async function serveMetrics(
  listen: string,
  read: () => readonly MetricFamily[] | null,
): Promise<{ readonly url: string; close(): void }> {
  const [, host = '127.0.0.1', port] = listenPattern.exec(listen) ?? [];
  const invalidAddress = 'invalid --listen: expected HOST:PORT (such as 0.0.0.0:9464), a port, or "none"';
  if (port === undefined || Number(port) > 65_535) throw new StackError('usage.invalid-value', invalidAddress);

  const server = createServer(({ url = '', headers }, response) => {
    const respond = (status: number, text: string, type = 'text/plain'): void =>
      void response.writeHead(status, { 'content-type': type }).end(text);
    if (url.split('?')[0] !== '/metrics') return respond(404, 'not found; paws-top serves its metrics at /metrics\n');

    const families = containError('collect the metrics', read);
    if (families === undefined) return respond(500, 'an internal error occurred; see the output of paws-top\n');
    if (families === null) return respond(503, 'the members have not been polled yet\n');

    const format = headers.accept?.includes('application/openmetrics-text') ? 'openMetrics' : 'prometheus';
    respond(200, formatMetrics(families, format), metricsContentTypes[format]);
  });

  const hostWithoutBrackets = host.replace(/[[\]]/g, '');
  server.listen(Number(port), hostWithoutBrackets);
  await once(server, 'listening').catch((cause: unknown) => {
    const message = `cannot listen on ${listen}; pass another address to --listen, or "none"`;
    throw new StackError('precondition.cannot-listen', message, { cause });
  });
  return {
    url: `http://${host}:${(server.address() as AddressInfo).port}/metrics`,
    close: () => server.close().closeAllConnections(),
  };
}

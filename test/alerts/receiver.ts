import { once } from 'node:events';
import { createServer, type IncomingHttpHeaders, type ServerResponse } from 'node:http';
import { text } from 'node:stream/consumers';
import { onTestFinished } from 'vitest';
import type { AlertMessage } from '../../source/alerts/message.ts';
import { listenOnLoopback } from '../helpers/listen.ts';

type Request = {
  readonly path: string;
  readonly headers: IncomingHttpHeaders;
  readonly body: string;
  readonly at: number;
};

/** Starts a webhook server on localhost for one test. `answer` receives the number of requests so far. */
export async function startWebhookReceiver(
  answer: (response: ServerResponse, count: number) => unknown = (response) => response.end(),
) {
  const requests: Request[] = [];
  const server = createServer(async (request, response) => {
    const body = await text(request);
    answer(response, requests.push({ path: request.url ?? '', headers: request.headers, body, at: Date.now() }));
  });
  const port = await listenOnLoopback(server);
  const down = (): void => server.close().closeAllConnections();
  onTestFinished(down);
  return {
    url: `http://127.0.0.1:${port}/hook/s3cret`,
    requests,
    messages: (): AlertMessage[] => requests.map(({ body }) => JSON.parse(body)),
    down,
    up: () => once(server.listen(port, '127.0.0.1'), 'listening'),
  };
}

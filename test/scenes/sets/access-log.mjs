/** Gives the tutorial's application the access log that most frameworks have. */
import { subscribe } from 'node:diagnostics_channel';

subscribe('http.server.response.finish', ({ request, response }) => {
  process.stdout.write(`${request.method} ${request.url} ${response.statusCode}\n`);
});

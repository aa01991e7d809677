import { mkdtempSync, rmSync } from 'node:fs';
import { createServer, type IncomingMessage, type Server, type ServerResponse } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { onTestFinished } from 'vitest';

/** A route of the fake engine: a value to return as JSON, or a custom request handler. */
type Route = unknown | ((request: IncomingMessage, response: ServerResponse) => void);
export type Routes = Readonly<Record<string, Route>>;

export const standardEngineRoutes: Routes = {
  '/version': { Version: '99.1.2', Components: [{ Name: 'Engine' }] },
  '/info': { Name: 'elsewhere', SecurityOptions: null },
};

/** Starts a fake engine on a Unix socket, with routes that may misbehave. It is closed when the test ends. */
export async function startFakeHttpEngine(routes: Routes): Promise<{ path: string; address: string; server: Server }> {
  const folder = mkdtempSync(join(tmpdir(), 'engine-'));
  const path = join(folder, 'engine.sock');
  const server = createServer((request, response) => {
    const route = routes[(request.url ?? '').split('?', 1)[0] ?? ''];
    if (typeof route === 'function') route(request, response);
    else if (route === undefined) response.writeHead(404).end('{"message":"no such thing"}');
    else response.end(typeof route === 'string' ? route : JSON.stringify(route));
  });
  await new Promise<void>((resolve) => server.listen(path, resolve));
  onTestFinished(() => {
    server.closeAllConnections();
    server.close();
    rmSync(folder, { recursive: true });
  });
  return { path, address: `unix://${path}`, server };
}

/** A handler that never responds. */
export const hangs = (): void => {};
/** A handler that sends less than its Content-Length and then closes the connection. */
export const closesMidResponse = (_: IncomingMessage, response: ServerResponse): void => {
  response.writeHead(200, { 'Content-Length': '1000' });
  response.write('[{"Id"', () => response.destroy());
};

import { createServer } from 'node:http';
import { json } from 'node:stream/consumers';
import { createGunzip } from 'node:zlib';
import { listenForTest } from '../helpers/listen.ts';

type AuditRegistry = {
  readonly url: string;
  /** The versions that npm asked about, by package. */
  readonly submitted: Record<string, string[]>;
};

/** Starts a registry for the current test, with one advisory against every version of pg-protocol. */
export async function startAuditRegistry(): Promise<AuditRegistry> {
  const submitted = {};
  const advisory = { id: 1, title: 'example', severity: 'high', vulnerable_versions: '*' };
  const registry = createServer(async (request, response) => {
    if (!request.url?.endsWith('/advisories/bulk')) return response.writeHead(404).end('{}');
    Object.assign(submitted, await json(request.pipe(createGunzip())));
    return response.end(JSON.stringify({ 'pg-protocol': [advisory] }));
  });
  const port = await listenForTest(registry);
  return { url: `http://127.0.0.1:${port}`, submitted };
}

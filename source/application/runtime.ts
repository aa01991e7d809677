/** Tells in which language a client is written, so that it gets no advice for the libraries of another. */
import { basename } from 'node:path';
import type { AppRequest } from '../base/app.ts';
import type { ClientRuntime } from '../model/drills/client-libraries.ts';
import { listPortOwners } from '../monitor/clients/port-owners.ts';

/** The names of programs, and of products in the headers Server and X-Powered-By. */
const runtimeByName: readonly (readonly [RegExp, ClientRuntime])[] = [
  [/^(node|nodejs|next-server|next\.js|express|bun|deno)$/i, 'node'],
  [/^(c?python[\d.]*|gunicorn:?|uvicorn|uwsgi|daphne|waitress|celery)$/i, 'python'],
  [/^java$/, 'java'],
  [/^(psql|pgbench)$/, 'libpq'],
];

export function inferRuntime(names: readonly string[]): ClientRuntime {
  const match = runtimeByName.find(([pattern]) => names.some((name) => pattern.test(name)));
  return match?.[1] ?? 'unknown';
}

/**
 * Infers the runtime from the response's headers (`software`), or else from the processes that listen on the URL's
 * port. The headers come first, since they pass through a proxy and out of a container.
 */
export async function findAppRuntime(request: AppRequest, software: string): Promise<ClientRuntime> {
  const declared = inferRuntime(software.split(/[ /]/));
  if (declared !== 'unknown' || 'command' in request) return declared;

  const { hostname, port } = new URL(request.url);
  const owners = await listPortOwners(hostname, Number(port));
  const programs = owners.map(([title = '']) => basename(title.split(' ', 1)[0] ?? ''));
  const runtimes = programs.map((program) => inferRuntime([program]));
  const [first = 'unknown'] = runtimes;
  return runtimes.every((runtime) => runtime === first) ? first : 'unknown';
}

import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import { onTestFinished } from 'vitest';
import { listenOnLoopback } from '../helpers/listen.ts';

export type FakeHttp = { readonly port: number; readonly requests: readonly { path: string; body: unknown }[] };
type FakeResponse = { readonly status?: number; readonly body: unknown };

/** Starts a JSON or text HTTP server for one test. If `answer` returns null, it must write the response itself. */
export async function startHttp(
  answer: (path: string, body: unknown, response: ServerResponse, request: IncomingMessage) => FakeResponse | null,
): Promise<FakeHttp> {
  const requests: { path: string; body: unknown }[] = [];
  const server = createServer(async (request, response) => {
    let text = '';
    for await (const chunk of request) text += String(chunk);
    const body: unknown = text === '' ? null : JSON.parse(text);
    const path = request.url ?? '';
    requests.push({ path, body });
    const result = answer(path, body, response, request);
    if (result === null) return;
    response.writeHead(result.status ?? 200);
    response.end(typeof result.body === 'string' ? result.body : JSON.stringify(result.body));
  });
  const port = await listenOnLoopback(server);
  onTestFinished(() => {
    server.closeAllConnections();
    server.close();
  });
  return { port, requests };
}

const base64 = (text: string): string => Buffer.from(text).toString('base64');

type Key = { readonly value: string; readonly revision: number };
/** The state shared by a cluster's members: the revision, and the sorted keys. */
type Store = { cluster: string; revision: number; keys: Map<string, Key> };

/** Starts a fake etcd member that holds Patroni's leader key at revision 100, and streams the events a test emits. */
export async function startEtcd({ at = '/service/paws/', store = createEtcdStore(at) } = {}) {
  const streams = new Map<ServerResponse, (key: string) => boolean>();
  const watches: string[] = [];
  /** Scripted responses that the next watches receive immediately. */
  const scripts: WatchScript[] = [];
  const header = () => ({ revision: String(store.revision), cluster_id: store.cluster });
  const advanceTo = (revision: number) => {
    store.revision = Math.max(store.revision, revision);
  };
  const server = await startHttp((path, body, response) => {
    if (path === '/v3/kv/range') return { body: { header: header(), ...range(body as RangeRequest, store) } };
    if (path === '/v3/lease/timetolive') return { body: { ID: '77', TTL: '13', grantedTTL: '20' } };
    if (path !== '/v3/watch') return { status: 404, body: 'page not found' };
    const { create_request: requested } = body as { create_request: Range & { start_revision: string } };
    watches.push(requested.start_revision);
    const covers = (key: string) => isIn(requested, at + key);
    response.writeHead(200);
    const { revision = 0, events = [], compacted } = (covers('leader') && scripts.shift()) || {};
    advanceTo(revision);
    response.write(`${JSON.stringify({ result: { header: header(), created: true } })}\n`);
    if (compacted !== undefined) {
      const canceled = { header: header(), canceled: true, compact_revision: String(compacted) };
      response.write(`${JSON.stringify({ result: canceled })}\n`);
    }
    for (const [key, value, modified] of events) response.write(lineOf(at + key, value, modified));
    streams.set(response, covers);
    response.on('close', () => streams.delete(response));
    return null;
  });
  return {
    ...server,
    store,
    /** The start revision of each requested watch. */
    watches: watches as readonly string[],
    streams: () => streams.size,
    /** Emits one revision's event to the open watches. A null value deletes the key. */
    emit(key: string, value: string | null, revision: number): void {
      advanceTo(revision);
      for (const [stream, covers] of streams) if (covers(key)) stream.write(lineOf(at + key, value, revision));
    },
    /** Queues a response that the next watch of the leader key receives immediately. */
    onWatch: (script: WatchScript): void => void scripts.push(script),
    /** Sets the holder of the leader key, as of the given revision. */
    setLeader({ leader, revision }: { leader: string; revision: number }): void {
      store.keys.set(`${at}leader`, { value: leader, revision });
    },
    drop(): void {
      for (const stream of streams.keys()) stream.destroy();
    },
  };
}

type WatchScript = {
  /** The store's revision when the watch is requested. */
  readonly revision?: number;
  readonly events?: readonly (readonly [key: string, value: string | null, revision: number])[];
  /** Revisions before this one have been compacted. */
  readonly compacted?: number;
};

function lineOf(key: string, value: string | null, revision: number): string {
  const kv = {
    key: base64(key),
    mod_revision: String(revision),
    ...(value === null ? {} : { value: base64(value) }),
  };
  const event = value === null ? { type: 'DELETE', kv } : { kv };
  return `${JSON.stringify({ result: { events: [event] } })}\n`;
}

/** Keys are compared byte by byte. */
function isIn({ key, range_end: end }: Range, name: string): boolean {
  const [from, until] = [Buffer.from(key, 'base64').toString(), Buffer.from(end ?? '', 'base64').toString()];
  return end === undefined ? name === from : name >= from && name < until;
}

type Range = { readonly key: string; readonly range_end?: string };
type RangeRequest = Range & { readonly limit?: string; readonly min_mod_revision?: string };

/** `others` is the number of unrelated keys that sort before Patroni's. */
export const createEtcdStore = (at = '/service/paws/', { revision = 100, others = 0, cluster = '1' } = {}): Store => ({
  cluster,
  revision,
  keys: new Map([
    ...Array.from(
      { length: others },
      (_, n) => [`/a/${'long'.repeat(75)}/${n + 10_000}`, { value: '', revision: 1 }] as const,
    ),
    [`${at}initialize`, { value: '42', revision: 2 }],
    [`${at}leader`, { value: 'patroni1', revision: Math.min(revision, 90) }],
  ]),
});

function range({ limit = '0', min_mod_revision: min = '0', ...requested }: RangeRequest, { keys }: Store): object {
  const found = [...keys].filter(([name, { revision }]) => isIn(requested, name) && revision >= Number(min));
  const maxKeys = Number(limit) || found.length;
  const kvs = found.slice(0, maxKeys).map(([name, { value, revision }]) => ({
    key: base64(name),
    value: base64(value),
    mod_revision: String(revision),
    ...(name.endsWith('/leader') ? { lease: '77' } : {}),
  }));
  return { kvs, ...(found.length > maxKeys ? { more: true } : {}) };
}

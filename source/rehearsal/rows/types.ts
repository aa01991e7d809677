/** The types for changed rows. A *reading* asks a server for all rows that have changed since the previous reading. */
import type { RowChange, UnreadTable } from '../../systems/contract/relay/rows.ts';
import type { RequestTrace } from '../trace/stored.ts';

/** `server` is the index of the server's relay. */
export type OnServer = { readonly server: number; readonly system: string };
/** `readAt` is the time of its reading, by `Date.now()`. */
export type StoredChange = RowChange & OnServer & { readonly readAt?: number };

/** What one request has changed, in the order of the readings. */
export type RequestRows = { readonly changes: StoredChange[]; readonly unread: (UnreadTable & OnServer)[] };

/** Without `rows`, the request is judged by its statements alone. */
export type ObservedRequest = RequestTrace & { readonly rows?: RequestRows | undefined };

/** In an `UnreadTable`, this stands for all tables of its server. */
export const allTables = '*';

export const toTableId = ({ server, table }: { server: number; table: string }): string => `${server} ${table}`;

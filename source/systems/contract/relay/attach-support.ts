/** What a system asks its members before a relay is attached to one of their clients. */

import type { ErrorCode } from '../../../base/errors.ts';
import type { MemberAccess } from '../../../model/access.ts';
import type { RowReader } from './rows.ts';

export type ClientLogin = { readonly user: string | null; readonly database: string | null };

/** What is known of a client, from its variables and from a member's sessions. */
export type KnownClient = {
  readonly addresses: readonly string[];
  readonly logins: readonly ClientLogin[];
};

/** Each function throws StackError. */
export type AttachSupport = {
  /** Returns why the member would not serve this client through a relay, as a clause. */
  findObstacle(access: MemberAccess, client: KnownClient): Promise<{ code: ErrorCode; why: string } | null>;
  /** Returns what the reader must know of the server, as data for JSON. */
  readFacts(access: MemberAccess, client: KnownClient): Promise<unknown>;
  /** Returns null unless the member accepts writes, because a replica shows them late. */
  findRowSource(access: MemberAccess, client: KnownClient): Promise<(() => RowReader) | null>;
};

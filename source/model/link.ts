/** Who uses which server. Links are JSON output and are stored in recordings, so they hold no secrets. */
import type { SystemName } from '../base/topology.ts';

/** The steps of a client's connection, in order. The last, `writes`, fails if the server does not accept writes. */
export type LinkStep =
  | ('url' | 'name' | 'network' | 'port' | 'listener')
  | ('tls' | 'pg_hba' | 'login' | 'database' | 'privileges' | 'writes');

/** The first step that fails. `text` says why, and `fix` names the setting and the value that would work. */
export type LinkProblem = {
  readonly step: LinkStep;
  readonly text: string;
  readonly fix: string;
  /** The fix changes the proxy rather than the client. */
  readonly isInProxy?: true;
};

/** A client, the address and login that it is configured with, and the member that this leads to. */
export type Link = {
  /** A container's display name, a member's name, or a local process such as `node (pid 812)`. */
  readonly client: string;
  /** What the client is. A `peer` is a Redis node that connects to another, such as a replica to its master. */
  readonly kind: 'application' | 'process' | 'proxy' | 'peer';
  /** The variable that holds the address; null if the client is known in another way, as by its connections. */
  readonly variable: string | null;
  /** `HOST:PORT`, or a list of them. */
  readonly address: string;
  /** `ROLE@DATABASE` or a user name; null if it is the default or unknown. */
  readonly login: string | null;
  /** `system` and `member` name the member that the address leads to, or was meant to; null if there is none. */
  readonly system: SystemName | null;
  readonly member: string | null;
  /** `failing` needs evidence from the client. An `idle` link has no connection now, and may have a `problem`. */
  readonly state: 'connected' | 'idle' | 'failing' | 'not-checked';
  /** The client's container does not run. */
  readonly isClientStopped?: true;
  /** Null if the client's connections cannot be counted. */
  readonly connections: number | null;
  /** The address is outside the stack, so it is never contacted. */
  readonly isExternal: boolean;
  readonly problem: LinkProblem | null;
  /** What was not checked, and why. */
  readonly detail: string | null;
  /** When its member failed or stopped leading, in epoch ms. Absent once the client has reconnected, or after a minute. */
  readonly lostAt?: number;
};

/** Whether the client is one of the user's programs, rather than a member. */
export const isOwnClient = ({ kind }: Link): boolean => kind === 'application' || kind === 'process';

export const describeLinkState = ({ state, isClientStopped }: Pick<Link, 'state' | 'isClientStopped'>): string =>
  isClientStopped && state === 'idle' ? 'client stopped' : state.replace('-', ' ');

/**
 * What a system needs in order to check a link: the connection from an application to the member that its settings
 * name.
 */
import { type ClientSettings, nameSetting, type SettingPart } from '../../../config/clients/settings.ts';
import type { ErrorRow } from '../../../model/errors.ts';
import type { Link, LinkProblem } from '../../../model/link.ts';
import type { Snapshot } from '../../../model/snapshot.ts';
import type { ContainerDetails } from '../../../platform/container.ts';
import type { ExaminedMember } from '../../clients/connection.ts';

/** A client that can reach a member's port. The member's system checks the remaining steps, such as TLS and the login. */
export type LinkAttempt = {
  readonly settings: ClientSettings;
  readonly server: ExaminedMember;
  /** The address that the server sees; null if it is unknown. */
  readonly sourceAddress: string | null;
  /** What the client is failing with, if it is. */
  readonly error: ErrorRow | undefined;
  /** If the client has exited, `error` is from its last run, and the cause may have been removed since. */
  readonly hasClientExited?: boolean;
  /** The stack's servers, to which the member may redirect the client. */
  readonly servers: readonly ExaminedMember[];
  readonly snapshot: Snapshot;
  /** Returns why the client cannot reach an address to which the member redirects it. */
  readonly followReferral: (address: string, protocol: ClientSettings['protocol']) => LinkProblem | undefined;
};

/** `detail` says what could not be checked. */
export type LinkCheck = { readonly problem: LinkProblem | null; readonly detail?: string };

/** A connection that a proxy or a cluster peer reports about itself. */
export type MemberLink = Pick<Link, 'client' | 'kind' | 'address' | 'state' | 'connections'>;

export const adviseSetting = (settings: ClientSettings, part: SettingPart, value: string | number): string =>
  `Set ${nameSetting(settings, part)} to ${value}`;

/** Names a variable of the server's container that holds its password, so that no message has to quote one. */
export function nameServerPassword({ access, details }: ExaminedMember, password: string | null): string | null {
  const [name] =
    Object.entries(details?.env ?? {}).find(([key, value]) => /PASS/.test(key) && value === password) ?? [];
  return name === undefined ? null : `the value of ${name} in ${access.member.name}`;
}

/** Returns the address from which an application reaches a member; null unless they share exactly one network. */
export function findSourceAddress(application: ContainerDetails, member: ContainerDetails | null): string | null {
  if (member === null || member.container.host !== application.container.host) return null;
  const shared = application.networks.filter(({ name }) => member.networks.some((other) => other.name === name));
  return shared.length === 1 ? (shared[0]?.address ?? null) : null;
}

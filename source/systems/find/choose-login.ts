/**
 * Finds the login that a member accepts. A container's settings may hold several, and only its entrypoint knows which
 * one applies. So each is tried on that container's server, and on no other.
 */

import { debug } from '../../base/debug.ts';
import { StackError } from '../../base/errors.ts';
import type { Credentials, MemberAccess } from '../../model/access.ts';
import type { ContainerDetails } from '../../platform/container.ts';
import type { Platform } from '../../platform/platform.ts';
import type { System } from '../system.ts';
import { systems } from '../systems.ts';
import { describeLogin, describeMember } from './describe.ts';
import { withOwnPostgres } from './discovery-types.ts';

/** Limits the attempts, because the server logs or counts each rejected login. */
const maxLogins = 5;

type Search = {
  /** The container's ID and the logins, as JSON. A change starts a new search. */
  readonly key: string;
  /** When the container started. After a restart, a search that found no login begins again. */
  readonly startedAt: number | null;
  /** The logins that have not been rejected yet, in order. */
  readonly remaining: Credentials[];
  accepted: Credentials | null;
  /** The attempts in progress, which concurrent discoveries share. */
  running: Promise<void> | null;
};

/** By system and container name, so that a recreated container replaces the entry of its predecessor. */
const searches = new WeakMap<Platform, Map<string, Search>>();

/**
 * Returns the access with the first login that the member accepts, or unchanged if it accepts none. A login is rejected
 * at most once per container start. `isDecided` is false until the server has answered.
 */
export async function chooseLogin(
  platform: Platform,
  details: ContainerDetails,
  access: MemberAccess,
  candidates: readonly Credentials[],
): Promise<{ readonly access: MemberAccess; readonly isDecided: boolean }> {
  const distinct = new Map([access.credentials, ...candidates].map((login) => [toLoginKey(login), login]));
  if (distinct.size === 1) return { access, isDecided: true };

  const search = findSearch(platform, details, access, [...distinct.values()].slice(0, maxLogins));
  if (search.accepted === null && details.container.state === 'running') {
    search.running ??= tryRemaining(search, access).finally(() => {
      search.running = null;
    });
    await search.running;
  }

  const login = search.accepted ?? search.remaining[0] ?? access.credentials;
  return { access: withLogin(access, login), isDecided: search.accepted !== null || search.remaining.length === 0 };
}

const toLoginKey = ({ username, password }: Credentials): string => JSON.stringify([username, password]);

/**
 * Returns the member's earlier search, or starts a new one. An accepted login outlasts a restart of the container, so
 * that a drill does not wait for a new search.
 */
function findSearch(
  platform: Platform,
  { container: { id, name, startedAt } }: ContainerDetails,
  { member }: MemberAccess,
  logins: Credentials[],
): Search {
  const searchesByMember = searches.get(platform) ?? new Map<string, Search>();
  searches.set(platform, searchesByMember);

  const memberKey = `${member.system} ${name}`;
  const key = JSON.stringify([id, logins]);
  const previous = searchesByMember.get(memberKey);
  if (previous?.key === key && (previous.accepted !== null || previous.startedAt === startedAt)) return previous;

  const search: Search = { key, startedAt, remaining: logins, accepted: null, running: null };
  searchesByMember.set(memberKey, search);
  return search;
}

async function tryRemaining(search: Search, access: MemberAccess): Promise<void> {
  const { discovery }: System = systems[access.member.system];
  for (const login of [...search.remaining]) {
    try {
      const verifying = Promise.resolve(discovery.logins?.verify(withLogin(access, login)));
      debug?.track('login', `${describeMember(access)}: try ${describeLogin(login)} from its container`, verifying);
      await verifying;
      search.accepted = login;
      return;
    } catch (error) {
      if (!(error instanceof StackError)) throw error;
      // Any other failure says nothing about the login, and polling reports it.
      if (error.kind !== 'unauthorized') return;
      search.remaining.shift();
    }
  }
}

function withLogin(access: MemberAccess, credentials: Credentials): MemberAccess {
  const { discovery }: System = systems[access.member.system];
  const changed = { ...access, credentials };
  return discovery.isPostgresServer ? withOwnPostgres(changed, access.postgres?.database) : changed;
}

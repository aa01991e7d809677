/**
 * Finds out why a client cannot connect to Redis or to a Sentinel. It compares the client's TLS, login and database
 * with the server's settings, without trying the client's login. It also lists the links between the nodes.
 *
 * In a `LinkAttempt`, `settings` are the client's, and `error` is what the client has logged, if anything.
 */

import { StackError } from '../../../base/errors.ts';
import { findMemberByAddress } from '../../../base/members.ts';
import { nameSetting } from '../../../config/clients/settings.ts';
import type { LinkProblem } from '../../../model/link.ts';
import type { Snapshot } from '../../../model/snapshot.ts';
import { adviseSentinelClient } from '../../advice/client-errors/redis.ts';
import {
  adviseSetting,
  type LinkAttempt,
  type LinkCheck,
  type MemberLink,
  nameServerPassword,
} from '../../contract/diagnosis/links.ts';
import { hashPassword, readSettings, readUsers } from '../diagnosis/facts.ts';
import { withRedisReader } from '../probes/reader.ts';
import { listStaleAddresses } from '../shards.ts';

/** What the server tells about itself. `users` and `databases` are absent if it could not be asked. */
type ServerFacts = {
  /** The ACL rules of each user. */
  readonly users?: ReadonlyMap<string, readonly string[]>;
  /** Protected mode is in effect, so the server admits only clients on its loopback. */
  readonly isProtected: boolean;
  readonly databases?: number;
};

export async function checkRedisLink(attempt: LinkAttempt): Promise<LinkCheck> {
  const facts = await readFacts(attempt);
  const problem =
    checkTransport(attempt, facts) ??
    checkLogin(attempt, facts) ??
    checkColon(attempt) ??
    checkDatabase(attempt, facts);
  return problem === null && facts.users === undefined
    ? { problem, detail: 'the password was not checked' }
    : { problem };
}

async function readFacts({ server, error: clientError }: LinkAttempt): Promise<ServerFacts> {
  try {
    return await withRedisReader(server.access, async (reader) => {
      const users = await readUsers(reader);
      const { 'protected-mode': mode, databases } = await readSettings(reader);
      return {
        users,
        // The server has admitted paws-top, so only the client's error shows that the mode applies to it.
        isProtected: clientError !== undefined && mode === 'yes' && users.get('default')?.includes('nopass') === true,
        databases: Number(databases),
      };
    });
  } catch (error) {
    if (!(error instanceof StackError)) throw error;
    return { isProtected: error.code === 'rejected.protected-mode' };
  }
}

function checkTransport(
  { settings, server, error, sourceAddress }: LinkAttempt,
  facts: ServerFacts,
): LinkProblem | null {
  const { name } = server.access.member;
  if (facts.isProtected && sourceAddress !== '127.0.0.1') {
    const fix = `Give ${name} and its clients a password (--requirepass).`;
    return { step: 'listener', text: `${name} is in protected mode, which rejects other containers`, fix };
  }

  const usesTls = settings.options.sslmode !== undefined && settings.options.sslmode !== 'disable';
  const place = settings.variable ?? "the application's configuration";
  if (usesTls && !server.access.tls)
    return {
      step: 'tls',
      text: `it uses TLS, which is off on that port of ${name}`,
      fix: `Turn TLS off for ${place}: use redis:// instead of rediss://.`,
    };
  // An application may turn TLS on in its code.
  if (!usesTls && server.access.tls && (error?.kind === 'tls' || error?.kind === 'disconnected'))
    return {
      step: 'tls',
      text: `${name} accepts only TLS on that port`,
      fix: `Turn TLS on for ${place}: use rediss:// instead of redis://.`,
    };
  return null;
}

/** A user's ACL rules include `on` if it is enabled, `nopass` if it needs no password, and `#HASH` for each password. */
function checkLogin({ settings, server, error }: LinkAttempt, { users }: ServerFacts): LinkProblem | null {
  const { member, credentials } = server.access;
  const { password } = settings;
  const user = settings.user ?? 'default';
  const rules = users?.get(user);
  const setting = nameSetting(settings, 'password');
  const isRejected = error?.kind === 'login';
  const toProblem = (text: string, fix: string): LinkProblem => ({ step: 'login', text, fix });

  if (users !== undefined && !rules?.includes('on')) {
    // A client without a user in its settings may name one in its code, so only its error shows a problem.
    if (settings.user === null && !isRejected) return null;
    const [enabled = 'default'] = [...users].find(([, other]) => other.includes('on')) ?? [];
    const state = rules === undefined ? 'does not exist' : 'is disabled';
    const fix = `${adviseSetting(settings, 'user', enabled)}, with that user's password, or enable ${user} with ACL SETUSER.`;
    return toProblem(`the user ${user} ${state} on ${member.name}`, fix);
  }
  if (rules?.includes('nopass')) {
    // Some drivers only warn of a password that is not needed, so it is a problem only if the client's error fits.
    if (!mayComeFromPasswordlessServer(error, password)) return null;
    const fix = `Remove ${setting}, or start ${member.name} with --requirepass.`;
    return toProblem(`it sends a password, but ${member.name} has none`, fix);
  }

  // Without a password or rules to compare, the client's error decides.
  const matchesHash = password === null ? undefined : rules?.includes(hashPassword(password));
  const isPasswordAccepted = matchesHash ?? !isRejected;
  if (isPasswordAccepted) return null;

  const isMonitoringUser = user === (credentials.username ?? 'default');
  const variable = isMonitoringUser ? nameServerPassword(server, credentials.password) : null;
  const source = variable ?? (user === 'default' ? `the requirepass of ${member.name}` : `the password of ${user}`);
  const text =
    password === null ? `${member.name} requires a password, but ${setting} is not set` : `${setting} is wrong`;
  return toProblem(text, `${adviseSetting(settings, 'password', source)}.`);
}

/**
 * Whether a server without a password can send this error: never NOAUTH, and WRONGPASS only to an unknown user
 * (src/acl.c).
 */
function mayComeFromPasswordlessServer(error: LinkAttempt['error'], password: string | null): boolean {
  if (error?.kind !== 'login' || /NOAUTH|Authentication required/.test(error.text)) return false;
  return password !== null || !/WRONGPASS|invalid (?:username-)?password/.test(error.text);
}

/** Finds a URL such as `redis://PASSWORD@host`, whose password is right but lacks the colon before it. */
function checkColon({ settings, error }: LinkAttempt): LinkProblem | null {
  if (error?.kind !== 'login' || !settings.lacksColon) return null;
  const setting = nameSetting(settings, 'password');
  const text = `${setting} has no colon before it, so the driver takes it for a user name`;
  return { step: 'login', text, fix: `Put a colon before ${setting}, right after the two slashes.` };
}

function checkDatabase({ settings, server }: LinkAttempt, { databases }: ServerFacts): LinkProblem | null {
  if (!databases) return null;
  const isOutOfRange = Number(settings.database) >= databases;
  if (!isOutOfRange) return null;

  const text = `the database ${settings.database} is out of range: ${server.access.member.name} has ${databases}`;
  return { step: 'database', text, fix: `${adviseSetting(settings, 'database', `a number below ${databases}`)}.` };
}

/**
 * Lists each replica's link to its master. For a Redis Cluster node that is no replica, it lists the first link to a
 * peer's old address, if there is one.
 */
export function listPeerLinks({ redis }: Snapshot): readonly MemberLink[] {
  const stale = listStaleAddresses(redis ?? []);
  const links: MemberLink[] = [];
  for (const node of redis ?? []) {
    const { status, value } = node.reading;
    const address = value?.masterAddress ?? stale.find((entry) => entry.node === node)?.address;
    if (status !== 'ok' || address === undefined) continue;

    const isUp = value?.link === 'up';
    links.push({
      client: node.name,
      kind: 'peer',
      address,
      state: isUp ? 'connected' : 'failing',
      connections: Number(isUp),
    });
  }
  return links;
}

/**
 * Finds a user that exists on a replica but not on the master, for a Sentinel's client whose login is rejected. ACL
 * users are not replicated, so a failover may leave one behind on the former master.
 */
export async function findUserLeftBehind(attempt: LinkAttempt): Promise<LinkProblem | null> {
  const { settings, server, servers, error, snapshot } = attempt;
  const { user, database } = settings;
  if (error?.kind !== 'login') return null;

  const masters = snapshot.sentinel?.find(({ name }) => name === server.access.member.name)?.reading.value?.masters;
  // For a Sentinel's client, `database` holds the master's name.
  const master = masters?.find(({ name }) => database == null || name === database);
  if (master === undefined) return null;

  const members = servers.map(({ access }) => access.member).filter(({ system }) => system === 'redis');
  const reads = [master, ...master.replicas].map(async ({ address, sdown }) => {
    const member = sdown ? null : findMemberByAddress(members, address);
    const node = servers.find(({ access }) => access.member === member);
    const facts = node && (await readFacts({ ...attempt, server: node }));
    return { name: member?.name, users: [...(facts?.users?.keys() ?? [])] };
  });
  const [current, ...replicas] = await Promise.all(reads);
  if (!current?.users.length) return null; // the master's users could not be read

  // If the client's user is unknown, any user that the master lacks may be the one.
  const isLeftBehind = (name: string): boolean => (user == null || name === user) && !current.users.includes(name);
  const former = replicas.find(({ users }) => users.some(isLeftBehind));
  if (former === undefined) return null;

  const missing = former.users.find(isLeftBehind);
  const text = `its login is rejected, and the user ${missing} exists on ${former.name}, but not on the master ${current.name}`;
  const fix = `ACL users are not replicated. If the client uses ${missing}, create it on every node with ACL SETUSER, and in its configuration. ACL LIST on ${former.name} shows the rules.`;
  return { step: 'login', text, fix };
}

/**
 * Checks a client that connects to a Sentinel. It must speak Sentinel's protocol, name a known master (in
 * `settings.database`), and reach the address that the Sentinel gives it.
 */
export function findSentinelProblem({
  settings,
  server,
  error,
  snapshot,
  followReferral,
}: LinkAttempt): LinkProblem | null {
  const masters =
    snapshot.sentinel?.find(({ name }) => name === server.access.member.name)?.reading.value?.masters ?? [];
  const [first] = masters;
  if (first === undefined) return null;
  if (settings.protocol !== 'sentinel') {
    if (error?.kind !== 'missing-object') return null;
    const text = `${server.access.member.name} (${nameSetting(settings, 'host')}) is a Sentinel, which stores no data`;
    const masterNames = masters.map(({ name }) => name);
    return { step: 'port', text, fix: adviseSentinelClient(error.client ?? 'the client', masterNames) };
  }

  const master = settings.database === null ? first : masters.find(({ name }) => name === settings.database);
  if (master === undefined) {
    const fix = `Set ${settings.partVariables.database ?? `the master name in ${settings.variable}`} to ${first.name}.`;
    return { step: 'database', text: `the Sentinels know no master named ${settings.database}`, fix };
  }

  if (master.sdown) return null; // the Sentinel itself considers the master down
  const problem = followReferral(master.address, 'redis');
  if (problem === undefined) return null;

  const text = `the Sentinel announces the master at ${master.address}, which the client cannot reach`;
  const announce =
    'Give "sentinel monitor" and replica-announce-ip addresses that the client can reach, and restart the Sentinels.';
  return { step: problem.step, text, fix: problem.step === 'network' ? problem.fix : announce };
}

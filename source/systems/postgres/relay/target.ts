/**
 * Prepares a relay to the server at the user's address. The relay's clients log in by themselves, so it must not give
 * them a login that only paws-top has, as through a client certificate or `trust`.
 */
import { StackError } from '../../../base/errors.ts';
import { firstAnswer } from '../../../base/first-answer.ts';
import { isSocketDirectory } from '../../../base/members.ts';
import { type AuthMethod, authMethods } from '../../../base/ssl-modes.ts';
import { isPostgresUri } from '../../../config/connection-string.ts';
import { securityVariables, unsupportedOptionError } from '../../../config/libpq-options.ts';
import type { ListedMember } from '../../../config/project-file.ts';
import type { MemberAccess } from '../../../model/access.ts';
import { acceptsConnection } from '../../../platform/listeners/first-listening.ts';
import { noEndpointError } from '../../clients/failures.ts';
import type { HostAndPort, RelaySource, RelayTarget } from '../../contract/relay/types.ts';
import { formatUrlLogin, redirectUrl } from '../../contract/relay/urls.ts';
import { resolveStartLogins, toListedMember } from '../libpq.ts';
import { openPostgresSocket } from '../login/socket.ts';
import { isPostgresWritable } from '../markers.ts';
import { withPostgresClient } from '../query-once.ts';
import type { PreparedTransactions } from './commits.ts';
import { createSqlDescriber, harmlessNamesSql } from './effect.ts';
import { PostgresRowReader } from './rows/reader.ts';
import { PostgresRelaySession } from './session.ts';

const loginTimeoutMs = 10_000;
const refusedMethodCodes = ['precondition.require-auth', 'precondition.relay-needs-password'];

/** If the address has several servers, takes the first that turns out to accept writes. @throws StackError */
export async function openPostgresRelayTarget(source: RelaySource): Promise<RelayTarget> {
  const { servers, loginTo } = await resolveStartLogins(source.address, source.env, source.accessOf);
  return firstAnswer(servers.map((server) => openServer(toListedMember(server, loginTo(server)), source)));
}

async function openServer(member: ListedMember, source: RelaySource): Promise<RelayTarget> {
  const options = member.postgres?.libpq ?? {};
  if (options.sslcert)
    throw unsupportedOptionError('sslcert', 'a relay would lend the certificate to every client; use a password');

  const access = await source.accessOf('postgres', member, {});
  if (!access.postgres?.endpoint) throw noEndpointError(member.name);
  const { endpoint, credentials, database } = access.postgres;
  // libpq's default certificate is not lent either.
  const { certificate: _, ...restrictions } = endpoint.ssl?.libpq ?? {};
  // A server that asks for no password trusts the relay's user or address, which its clients may not have.
  const needsPassword = source.isExposed || isSocketDirectory(endpoint.host);
  const permitted = restrictions.authMethods ?? authMethods;

  async function logIn(allowed: readonly AuthMethod[]) {
    const libpq = { ...restrictions, authMethods: allowed };
    const ssl = { mode: 'prefer' as const, hostNames: [], ...endpoint.ssl, libpq };
    const login = { endpoint: { ...endpoint, ssl }, credentials, database };
    await checkLogin({ ...access, postgres: login }, restrictions.authMethods !== undefined);
    return { allowed, ssl, login };
  }

  // With the method `none`, the server asks for no password: it uses `trust`, or `ident`, which would log every client
  // in as our user. So clients may use `none` only if the address's own role cannot log in with another method, and this
  // machine has no server that could answer for `ident` (PostgreSQL manual, "Ident Authentication"; RFC 1413).
  const authenticatingMethods = permitted.filter((method) => method !== 'none');
  const { allowed, ssl, login } = await logIn(authenticatingMethods).catch(async (error: unknown) => {
    if (needsPassword || !(error instanceof StackError) || !refusedMethodCodes.includes(error.code)) throw error;
    if (await acceptsConnection({ host: 'localhost', port: 113 })) throw error;
    return logIn(permitted);
  });

  const harmlessNames = await readHarmlessNames({ ...access, postgres: login });
  const prepared: PreparedTransactions = new Map();
  const requiresBinding = restrictions.channelBinding === 'require';
  const account = { user: credentials.username, password: credentials.password, requiresBinding };
  return {
    server: endpoint,
    connect: (onSocket) => openPostgresSocket(login.endpoint, ssl.mode !== 'disable', onSocket),
    startSession: (link) => new PostgresRelaySession(link, allowed, prepared, account),
    describe: createSqlDescriber(harmlessNames),
    openRowReader: () => new PostgresRowReader({ ...access, postgres: login }),
    describeAccess: (relay) => describeAccess(source.text, login, relay),
  };
}

async function readHarmlessNames(access: MemberAccess): Promise<ReadonlySet<string>> {
  const rows = await withPostgresClient(access, loginTimeoutMs, (client) =>
    client.query<{ name: string }>(harmlessNamesSql),
  );
  return new Set(rows.map(({ name }) => name));
}

/** `hasRequireAuth`: the user has restricted the methods, so a refusal is theirs and keeps its own message. */
async function checkLogin(access: MemberAccess, hasRequireAuth: boolean): Promise<void> {
  const { name } = access.member;
  const isWritable = await withPostgresClient(access, loginTimeoutMs, isPostgresWritable).catch((error: unknown) => {
    if (hasRequireAuth || !(error instanceof StackError) || error.code !== 'precondition.require-auth') throw error;
    const why = 'it asks for no password (peer, ident or trust authentication), so the relay would let others in';
    const hint = 'use a role with a password, or a TCP address without --listen';
    throw new StackError('precondition.relay-needs-password', `cannot relay ${name}: ${why}; ${hint}`);
  });
  if (!isWritable)
    throw new StackError('precondition.not-writable', `${name} is read-only; give the primary's address`);
}

function describeAccess(text: string, login: NonNullable<MemberAccess['postgres']>, relay: HostAndPort) {
  const { username, password } = login.credentials;
  const path = `/${encodeURIComponent(login.database)}`;
  // JDBC has its login in the query.
  const replaced = /^jdbc:/i.test(text) ? { path } : { path, login: formatUrlLogin(username, password) };
  const url = redirectUrl(isPostgresUri(text) ? text : 'postgresql://', relay, replaced);

  const unset = ['PGHOSTADDR', 'PGSERVICE', ...Object.values(securityVariables)];
  const variables = {
    ...Object.fromEntries(unset.map((name) => [name, undefined])),
    DATABASE_URL: url,
    PGHOST: relay.host,
    PGPORT: String(relay.port),
    PGDATABASE: login.database,
    PGUSER: username ?? undefined,
    PGPASSWORD: password ?? undefined,
    PGSSLMODE: 'disable',
  };
  return { url, variables };
}

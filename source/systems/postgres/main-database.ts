import type { MemberAccess } from '../../model/access.ts';
import type { ContainerDetails } from '../../platform/container.ts';
import { findAgreedName, findApplicationDatabase, listLinksToServers } from '../clients/application-database.ts';
import type { ConnectionStringInput } from '../clients/connection-strings.ts';

/** Returns the database of a cluster that the user most likely means. What they have named beats what is inferred. */
export function findMainDatabase(members: readonly MemberAccess[], stack: ConnectionStringInput): string {
  const isMember = (name: string): boolean => members.some(({ member }) => member.container === name);
  const variables = stack.containers.filter(({ container }) => isMember(container.name)).map(({ env }) => env);
  // compose/patroni/initdb creates it.
  if (variables.some((env) => env.PAWS_APP_PASSWORD !== undefined)) return 'paws';

  // Patroni runs initdb itself, and ignores the image's variables.
  const ofImage = members.every(({ member }) => member.system === 'postgres') ? variables : [];
  const used = (stack.usedDatabases ?? []).filter(({ container }) => isMember(container));
  const candidates = [
    ...members.map(({ postgres }) => postgres?.database),
    findApplicationDatabase(members, stack),
    findAgreedName(used.map(({ database }) => database)),
    // These only say which database the image creates. An application such as Rails may create another for itself.
    ...ofImage.map(findCreatedDatabase),
  ];
  return candidates.find((name) => name && name !== 'postgres') ?? 'postgres';
}

function findCreatedDatabase(env: ContainerDetails['env']): string | undefined {
  if (isBitnami(env)) return env.POSTGRESQL_DATABASE || env.POSTGRES_DATABASE || env.POSTGRES_DB;
  // Only without POSTGRES_DB does the official image name the database after the user (docker-entrypoint.sh).
  return env.POSTGRES_DB || env.POSTGRES_USER;
}

const sessionsQuery = `select distinct datname as name from pg_stat_activity
  where datname <> 'postgres' and host(client_addr) = any (string_to_array($1, ','))`;

/** Asks a server which databases its applications are connected to, unless that is settled. @throws StackError */
export async function listUsedDatabases(
  server: MemberAccess,
  stack: ConnectionStringInput,
): Promise<readonly string[]> {
  const isSettled = (name: string | undefined): boolean => name !== undefined && name !== 'postgres';
  if (isSettled(server.postgres?.database) || findApplicationDatabase([server], stack) !== undefined) return [];
  const addresses = listLinksToServers([server], stack)
    .flatMap(({ application }) => application.networks.map(({ address }) => address))
    .filter((address) => address !== null);
  if (addresses.length === 0) return [];

  const { queryPostgresOnce } = await import('./query-once.ts');
  const rows = await queryPostgresOnce(server, sessionsQuery, [addresses.join()]);
  return rows.map(({ name }) => String(name));
}

/** The official image sets PG_MAJOR, and so do those that are built on it. Bitnami's reads variables of its own. */
const isBitnami = (env: ContainerDetails['env']): boolean =>
  env.PG_MAJOR === undefined &&
  Object.keys(env).some((name) => /^(BITNAMI_|POSTGRESQL_|POSTGRES_DATABASE$)/.test(name));

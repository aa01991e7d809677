import type { MemberAccess } from '../../model/access.ts';
import type { ContainerDetails } from '../../platform/container.ts';
import { findApplicationDatabase } from '../clients/application-database.ts';
import type { ConnectionStringInput } from '../clients/connection-strings.ts';

/** Returns the database of a cluster that the user most likely means. What they have named beats what is inferred. */
export function findMainDatabase(members: readonly MemberAccess[], stack: ConnectionStringInput): string {
  const variables = stack.containers
    .filter(({ container }) => members.some(({ member }) => member.container === container.name))
    .map(({ env }) => env);
  // compose/patroni/initdb creates it.
  if (variables.some((env) => env.PAWS_APP_PASSWORD !== undefined)) return 'paws';

  // Patroni runs initdb itself, and ignores the image's variables.
  const ofImage = members.every(({ member }) => member.system === 'postgres') ? variables : [];
  const candidates = [
    ...members.map(({ postgres }) => postgres?.database),
    ...ofImage.map((env) => (isBitnami(env) && (env.POSTGRESQL_DATABASE || env.POSTGRES_DATABASE)) || env.POSTGRES_DB),
    findApplicationDatabase(members, stack),
    // Without POSTGRES_DB, the official image names the database after the user (docker-entrypoint.sh).
    ...ofImage.map((env) => (isBitnami(env) ? undefined : env.POSTGRES_USER)),
  ];
  return candidates.find((name) => name && name !== 'postgres') ?? 'postgres';
}

/** The official image sets PG_MAJOR, and so do those that are built on it. Bitnami's reads variables of its own. */
const isBitnami = (env: ContainerDetails['env']): boolean =>
  env.PG_MAJOR === undefined &&
  Object.keys(env).some((name) => /^(BITNAMI_|POSTGRESQL_|POSTGRES_DATABASE$)/.test(name));

/** The variables that a server's image reads only while it creates its data, according to its entry point. Pure. */
import { createHash } from 'node:crypto';

type Environment = Readonly<Record<string, string>>;

/** `marker` is the path of a file or folder that shows that the data exists. */
export const initRules: readonly { readonly variables: RegExp; marker(env: Environment): string }[] = [
  // docker-library/postgres, docker-entrypoint.sh
  {
    variables: /^POSTGRES_(USER|PASSWORD|DB|INITDB_ARGS|INITDB_WALDIR|HOST_AUTH_METHOD)(_FILE)?$/,
    marker: (env) => `${env.PGDATA || '/var/lib/postgresql/data'}/PG_VERSION`,
  },
  // bitnami/containers, libpostgresql.sh
  {
    variables: /^POSTGRES(QL)?_(USER|USERNAME|PASSWORD|POSTGRES_PASSWORD|DB|DATABASE)(_FILE)?$/,
    marker: (env) => `${env.POSTGRESQL_DATA_DIR || '/bitnami/postgresql/data'}/PG_VERSION`,
  },
  // docker-library/mysql and MariaDB/mariadb-docker, docker-entrypoint.sh
  {
    variables: /^(MYSQL|MARIADB)_(ROOT_PASSWORD|USER|PASSWORD|DATABASE)(_FILE)?$/,
    marker: () => '/var/lib/mysql/mysql',
  },
  // docker-library/mongo, docker-entrypoint.sh
  { variables: /^MONGO_INITDB_\w+$/, marker: () => '/data/db/WiredTiger' },
];

/** Four hex digits detect a change, but cannot confirm a guessed secret. */
export const digest = (text: string): string => createHash('sha256').update(text).digest('hex').slice(0, 4);

export function digestInitVariables(env: Environment): Environment {
  const entries = Object.entries(env).filter(([name]) => initRules.some(({ variables }) => variables.test(name)));
  // Compose passes a container's variables in a random order.
  return Object.fromEntries(entries.toSorted().map(([name, value]) => [name, digest(value)]));
}

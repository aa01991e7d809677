import { resolveImage } from '../../platform/images/stand-ins.ts';
import { after, type OwnProject, server, variable } from './own-project.ts';

export const database = async () => ({
  image: await resolveImage('postgres:17'),
  environment: { POSTGRES_PASSWORD: 'example' },
  volumes: ['data:/var/lib/postgresql/data'],
  healthcheck: { test: 'pg_isready -h 127.0.0.1 -U postgres', interval: '1s', retries: 120 },
});

export const sql = (project: OwnProject, statement: string): Promise<string> =>
  project.exec('db', 'psql', '-U', 'postgres', '-Atc', statement);

export const dockerfile = `FROM ${server.image}\nCOPY version /version\nCMD ${JSON.stringify(server.command)}\n`;

/** An ordinary development project, with a migration, an override and two profiles. */
export async function shopFiles() {
  const app = {
    build: '.',
    environment: { DATABASE_URL: 'postgres://postgres:example@db/postgres', FLAG: variable('FLAG:-off') },
  };
  const services = {
    db: await database(),
    migrate: { ...app, command: 'echo migrated', depends_on: { db: { condition: 'service_healthy' } } },
    web: { ...app, ...after('migrate') },
    admin: { ...app, profiles: ['tools'], depends_on: ['web'] },
    debug: { ...app, profiles: ['debug'] },
  };
  return {
    'compose.yaml': { services, volumes: { data: null } },
    'compose.override.yaml': { services: { web: { environment: { MODE: 'dev' } } } },
    Dockerfile: dockerfile,
    version: 'v1',
  };
}

/** A user's Compose project, whose clients are configured as they would be without paws-top. */
import { join } from 'node:path';
import { build } from 'esbuild';

/** `ports` are the host ports of web and fragile. */
export async function createShopFiles(postgresImage: string, ports: readonly number[]) {
  const { outputFiles } = await build({
    entryPoints: [join(import.meta.dirname, 'app.mjs')],
    bundle: true,
    platform: 'node',
    write: false,
  });
  const url = 'postgres://postgres:plum-4711@db/postgres';
  const app = 'image: paws-top/backend, command: node /app.cjs, volumes: [./app.cjs:/app.cjs]';
  const compose = `
services:
  db:
    image: ${postgresImage}
    environment: { POSTGRES_PASSWORD: plum-4711 }
  cache: { image: paws-top/redis, command: redis-server --protected-mode no }
  web: { ${app}, environment: { DATABASE_URL: "${url}" }, ports: ["127.0.0.1:${ports[0]}:3000"] }
  fragile: { ${app}, environment: { DATABASE_URL: "${url}", FRAGILE: 1 }, ports: ["127.0.0.1:${ports[1]}:3000"] }
  tools:
    image: ${postgresImage}
    entrypoint: [sleep, infinity]
    labels: { paws-top.system: none }
    environment: { PGHOST: db, PGUSER: postgres, PGPASSWORD: plum-4711 }
`;
  return { 'compose.yaml': compose, 'app.cjs': outputFiles[0]?.text ?? '' };
}

/** Leaves web as the only client, under a file watcher that waits for a change after a crash, as nodemon does. */
export const developmentFiles = {
  'compose.override.yaml': `
services:
  web: { command: node --watch /app.cjs }
  fragile: { profiles: [unused] }
  tools: { profiles: [unused] }
`,
};

/** An application whose `src/` is synced, and whose `server.js` is built into its image. */

import { createProject, server } from '../changes/compose/own-project.ts';
import { freePort } from '../helpers/programs.ts';

export const serverCode = (version: string): string => `require('http')
  .createServer((_, response) => response.end('${version} ' + require('fs').readFileSync('src/greeting', 'utf8')))
  .listen(3000);
process.on('SIGTERM', () => process.exit());`;

export async function createWatchedProject() {
  const port = await freePort();
  const watch = [
    { action: 'sync', path: 'src', target: '/shop/src' },
    { action: 'rebuild', path: 'server.js' },
  ];
  const api = {
    build: '.',
    command: 'node server.js',
    ports: [`127.0.0.1:${port}:3000`],
    depends_on: ['queue'],
    develop: { watch },
  };
  const project = createProject({
    'compose.yaml': { services: { api, queue: server } },
    Dockerfile: 'FROM paws-top/backend\nUSER root\nWORKDIR /shop\nCOPY . .\nRUN node --check server.js\n',
    '.dockerignore': 'compose.yaml\n',
    'server.js': serverCode('v1'),
    'src/greeting': 'hello',
  });

  /** Returns null while the application does not answer. */
  const ask = (): Promise<string | null> =>
    fetch(`http://127.0.0.1:${port}`, { signal: AbortSignal.timeout(2_000) })
      .then((response) => response.text())
      .catch(() => null);
  return { ...project, ask };
}

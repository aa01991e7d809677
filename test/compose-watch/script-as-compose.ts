import { join } from 'node:path';
import type { WatchLine } from '../../source/compose-watch/output.ts';
import { startWatchProcess, type WatchProcess } from '../../source/compose-watch/process.ts';
import type { ComposeProject } from '../../source/platform/compose/compose.ts';
import { openProjectEngine } from '../../source/platform/compose/project/config.ts';
import type { Platform } from '../../source/platform/platform.ts';

/** Watches the service `api` of a project `shop`, with a shell script in the place of Compose. */
export function startScriptAsCompose(
  folder: string,
  script: string,
  onLine: (line: WatchLine) => void = () => {},
): Promise<WatchProcess> {
  const platform: Pick<Platform, 'clientEnvironment'> = { clientEnvironment: async () => ({}) };
  const engine = {
    ...openProjectEngine(platform as Platform, { env: process.env, mayFetch: false }),
    compose: async () => ({ command: ['sh', '-c', script, 'sh'], version: '2.26.1' }),
  };
  const project: ComposeProject = {
    name: 'shop',
    path: join(folder, 'compose.yaml'),
    overrides: [],
    folder,
    envFiles: [],
    isShipped: false,
    file: { name: null, services: [], subnets: [], requiredVariables: [] },
    variables: {},
  };
  const input = { project, values: { API_TOKEN: 'kept-from-a-shell-7f3a' } };
  const options = { onLine, signal: new AbortController().signal };
  return startWatchProcess(engine, { input, profiles: [], services: ['api'] }, options);
}

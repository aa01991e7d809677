/** A generated project, and its files. */
import { createHash } from 'node:crypto';
import { stringify } from 'yaml';
import { variable } from '../own-project.ts';
import { tinyImage } from '../registry.ts';

export type Random = ReturnType<typeof createRandom>;

export function createRandom(seed: string) {
  let draws = 0;
  const next = (): number => createHash('sha256').update(`${seed} ${draws++}`).digest().readUInt32BE() / 2 ** 32;
  return {
    chance: (probability: number): boolean => next() < probability,
    pick: <T>(items: readonly T[]): T => items[Math.floor(next() * items.length)] as T,
  };
}

export type Service = {
  readonly name: string;
  readonly needs: readonly string[];
  readonly isJob?: boolean;
  readonly profile?: string;
  /** How it is tied to the service that it needs. */
  readonly follows?: 'network' | 'restart' | undefined;
  /** The version of its source, if it is built. */
  source?: number | undefined;
  readonly environment: Record<string, string>;
  /** Further keys of its definition. */
  readonly settings: Record<string, unknown>;
  readonly volumes?: readonly string[];
};

export type Design = {
  services: Service[];
  /** The number of files in the folder that every job mounts. */
  migrations: number;
  readonly override: Record<string, object>;
  readonly dotEnv: Record<string, string | undefined>;
  /** If `.env` is a link: the file that it points to, and the LEVEL in the other one. */
  link?: { readonly target: string; readonly other: string; readonly otherLevel: string | undefined } | undefined;
  readonly envFile: Record<string, string>;
};

export const createService = (name: string, traits: Partial<Service>): Service => ({
  name,
  needs: [],
  environment: {},
  settings: {},
  ...traits,
});

/** The profiles that are switched by hand. Only `.env` switches `search`. Each profile has one service of its name. */
export const manualProfiles = ['tools', 'debug'];
/** These are switched by hand too, but only one can be on, because they publish the same port. */
export const rivalProfiles = ['blue', 'green'];

/** The service with hooks, which has a profile of its name. Its hooks fail while `brokenHooksFile` exists. */
export const hookedService = 'backup';
export const brokenHooksFile = 'journal/broken-hooks';

const hook = { command: ['sh', '-c', `test ! -e /${brokenHooksFile}`] };
export const hookSettings = { volumes: ['./journal:/journal'], post_start: [hook], pre_stop: [hook] };

/** The default bridge leaves the project's networks as they are. */
const rivalSettings = { network_mode: 'bridge', ports: ['127.0.0.1:HOST_PORT:80'] };

export function generateDesign(
  { chance, pick }: Random,
  { hasLink, hasHooks }: Readonly<Record<'hasLink' | 'hasHooks', boolean>>,
): Design {
  const shared = { LEVEL: variable('LEVEL'), SHARED: variable('SHARED:-off') };
  const follows = pick(['restart', undefined] as const);
  const services = [
    createService('store', {
      volumes: ['data:/data'],
      settings: { image: `REPOSITORY:${variable('TAG')}`, networks: ['default'] },
    }),
    createService('migrate', {
      isJob: true,
      source: 0,
      needs: pick([['store'], ['store'], []]),
      settings: { env_file: 'app.env' },
    }),
    createService('web', {
      source: 0,
      needs: pick([['migrate'], ['migrate', 'store']]),
      volumes: ['/modules'],
      environment: { ...shared, FLAG: variable('FLAG:-off'), THEME: variable('THEME:-default') },
    }),
    createService('worker', {
      source: pick([0, undefined]),
      needs: [pick(follows ? ['store', 'web'] : ['store', 'migrate', 'web'])],
      follows,
      environment: { ...shared },
      settings: { env_file: 'app.env', deploy: { replicas: 1 } },
    }),
    createService('tools', { profile: 'tools', needs: [pick(['web', 'store'])], environment: { LEVEL: shared.LEVEL } }),
    createService('debug', { profile: 'debug' }),
    createService('search', { profile: 'search' }),
    ...rivalProfiles.map((name) => createService(name, { profile: name, settings: { ...rivalSettings } })),
  ];
  if (chance(0.6))
    services.push(createService('seed', { isJob: true, source: pick([0, undefined]), needs: pick([['store'], []]) }));
  if (chance(0.3)) services.push(createService('sidecar', { needs: ['store'], follows: 'network' }));
  if (chance(0.6)) services.push(createService('extra0', { needs: ['store'] }));
  if (hasHooks) services.push(createService(hookedService, { profile: hookedService, settings: { ...hookSettings } }));
  const link = hasLink ? { target: '.env.staging', other: '.env.local', otherLevel: 'local' } : undefined;
  return {
    services,
    migrations: 0,
    link,
    override: {},
    dotEnv: { TAG: 'v0', LEVEL: '0', THEME: 'file' },
    envFile: { SETTING: '0' },
  };
}

/** Returns these services and all that they need, directly or not. */
export function withDependencies(design: Design, roots: readonly Service[]): Service[] {
  const found = new Set(roots);
  for (const { needs } of found)
    for (const service of design.services.filter(({ name }) => needs.includes(name))) found.add(service);
  return [...found];
}

function defineService(design: Design, service: Service): object {
  const { name, needs, isJob, follows, settings, volumes = [] } = service;
  const dependencies = design.services
    .filter((other) => needs.includes(other.name))
    .map((other) => {
      const condition = other.isJob ? 'service_completed_successfully' : 'service_started';
      return [other.name, { condition, restart: follows !== undefined }];
    });
  const networkMode = follows === 'network' ? `service:${needs[0]}` : 'none';
  const jobScript = `echo ${name} $$(cat /version) $$(ls /migrations) >> /journal/runs; test ! -e /journal/broken`;
  return {
    ...(service.source === undefined ? { image: 'REPOSITORY:v0' } : { build: name }),
    // With status 0, nothing durable would tell a stopped server from a finished job.
    command: ['sh', '-c', isJob ? jobScript : 'trap "exit 143" TERM; sleep 10000 & wait'],
    // Joining a network is the slowest part of a start.
    network_mode: settings.networks ? undefined : networkMode,
    profiles: service.profile && [service.profile],
    depends_on: needs.length > 0 ? Object.fromEntries(dependencies) : undefined,
    environment: service.environment,
    volumes: isJob ? ['./journal:/journal', './migrations:/migrations:ro'] : volumes,
    ...settings,
  };
}

const formatVariables = (variables: Design['dotEnv']): string =>
  Object.entries(variables)
    .filter(([, value]) => value !== undefined)
    .map(([name, value]) => `${name}=${value}\n`)
    .join('');

export function renderFiles(design: Design, project: string, registry: string, port: number): Record<string, string> {
  const mounts = design.services.flatMap(({ volumes = [] }) => volumes).filter((mount) => mount.includes(':'));
  const definition = {
    services: Object.fromEntries(design.services.map((service) => [service.name, defineService(design, service)])),
    volumes: Object.fromEntries(mounts.map((mount) => [mount.split(':')[0], null])),
    networks: { back: null },
  };
  const files: Record<string, string> = {
    'compose.yaml': stringify(definition)
      .replaceAll('REPOSITORY', `${registry}/${project}`)
      .replaceAll('HOST_PORT', String(port)),
    'compose.override.yaml': stringify({ services: design.override }),
    [design.link?.target ?? '.env']: formatVariables(design.dotEnv),
    'app.env': formatVariables(design.envFile),
  };
  for (let number = 0; number <= design.migrations; number++) files[`migrations/${number}.sql`] = '';
  if (design.link) files[design.link.other] = formatVariables({ ...design.dotEnv, LEVEL: design.link.otherLevel });
  for (const { name, source } of design.services.filter(({ source }) => source !== undefined)) {
    files[`${name}/Dockerfile`] = `FROM ${tinyImage}\nCOPY version /version\n`;
    // With a shared layer, one build would change what another finds in the cache.
    files[`${name}/version`] = `${project}/${name}@${source}`;
  }
  return files;
}

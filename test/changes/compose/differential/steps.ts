/** Chooses what the user does next. The choice depends on the seed and on Compose's twin, and never on paws-top. */
import type { ContainerInspectInfo } from 'dockerode';
import { variable } from '../own-project.ts';
import {
  createService,
  type Design,
  hookedService,
  manualProfiles,
  type Random,
  rivalProfiles,
  type Service,
} from './design.ts';
import { downCommand, type Request, type UpFlag, type Variables } from './reference.ts';
import { containersOf, labelOf } from './twin.ts';

export type Situation = {
  readonly design: Design;
  readonly random: Random;
  readonly containers: readonly ContainerInspectInfo[];
  /** The step's number, which serves as a new value. */
  readonly number: number;
  /** Whether the previous command was paws-top's. */
  readonly isSeen: boolean;
  readonly publish: (tag: string) => Promise<unknown>;
};

export type Command = {
  readonly line: string;
  /** Absent from a plain command of Compose, which both twins get. */
  readonly request?: Request;
  /** The variables of this one command. */
  readonly shell?: Variables;
  /** The variables that the user's shell exports from this command on. */
  readonly exported?: Variables;
  readonly breaksJobs?: boolean;
  /** The hooks fail during this command, and so must the command. */
  readonly breaksHooks?: boolean;
};

const serviceNamed = ({ services }: Design, name: string): Service =>
  services.find((service) => service.name === name) as Service;

/** Changes the design, and says how. Returns null if it does not apply now. */
type Edit = (situation: Situation) => string | null | Promise<string>;

const editSource: Edit = ({ design, random, number }) => {
  const edited = design.services.filter(({ source }) => source !== undefined && random.chance(0.7));
  for (const service of edited) service.source = number;
  return edited.length === 0 ? null : `the source of ${edited.map(({ name }) => name).join(', ')}`;
};

/** Neither file is written, so only the link is newer than the containers. */
const switchLink: Edit = ({ design }) => {
  if (design.link === undefined) return null;
  const { target, other, otherLevel } = design.link;
  design.link = { target: other, other: target, otherLevel: design.dotEnv.LEVEL };
  design.dotEnv.LEVEL = otherLevel;
  return `the link .env, to ${other}`;
};

const addMigration: Edit = ({ design }) => `add the mounted migration ${++design.migrations}`;

/** A deleted service leaves an orphan. */
const switchBranch: Edit = ({ design, random, number }) => {
  const extra = design.services.find(({ name }) => name.startsWith('extra'));
  if (extra !== undefined) {
    design.services = design.services.filter((service) => service !== extra);
    delete design.override[extra.name];
    return `delete ${extra.name} and its volume`;
  }
  const name = `extra${number}`;
  const needs = [random.pick(['store', 'migrate', 'web'])];
  design.services.push(createService(name, { needs, volumes: [`${name}:/files`] }));
  return `add ${name}, which needs ${needs}`;
};

const edits: readonly Edit[] = [
  editSource,
  editSource,
  switchLink,
  switchLink,
  addMigration,
  addMigration,
  ({ design, random, number }) => {
    const service = random.pick(design.services);
    service.environment.EDIT = String(number);
    return `a variable of ${service.name} in compose.yaml`;
  },
  ({ design, random, number }) => {
    const { name } = random.pick(design.services);
    design.override[name] = random.pick([
      { environment: { OVERRIDE: number } },
      { labels: { edit: String(number) } },
      { stop_grace_period: `${10 + number}s` },
      { volumes: [`./journal:/mount${number}:ro`] },
    ]);
    return `the override of ${name}: ${JSON.stringify(design.override[name])}`;
  },
  ({ design, number }) => {
    design.dotEnv.LEVEL = String(number);
    return 'LEVEL in .env';
  },
  ({ design, number }) => {
    design.envFile.SETTING = String(number);
    return 'SETTING in the env_file';
  },
  async ({ design, number, publish }) => {
    design.dotEnv.TAG = `v${number}`;
    await publish(design.dotEnv.TAG);
    return "store's TAG in .env, to one that is not pulled";
  },
  ({ design, containers }) => {
    // A container that outlives the setting looks like one that was started by hand.
    if (containersOf(containers, 'search').length > 0) return null;
    design.dotEnv.COMPOSE_PROFILES = design.dotEnv.COMPOSE_PROFILES ? undefined : 'search';
    return `COMPOSE_PROFILES in .env: ${design.dotEnv.COMPOSE_PROFILES}`;
  },
  switchBranch,
  switchBranch,
  ({ design, random }) => {
    const { name, settings } = serviceNamed(design, random.pick(['store', 'web']));
    settings.networks = random.pick([['default'], ['back'], ['default', 'back']]);
    return `the networks of ${name}: ${settings.networks}`;
  },
  // In containers that paws-top has not seen, nothing tells this edit from --scale.
  ({ design, random, isSeen }) => {
    if (!isSeen) return null;
    const replicas = random.pick([1, 2, 3]);
    serviceNamed(design, 'worker').settings.deploy = { replicas };
    return `the replicas of worker: ${replicas}`;
  },
  ({ design, number }) => {
    design.dotEnv.THEME = undefined;
    serviceNamed(design, 'web').environment.THEME = variable(`THEME:-default${number}`);
    return "the default of web's THEME, which .env no longer sets";
  },
];

/** Makes the edits that precede a command, and describes them. A build or a pull usually has something to fetch. */
export async function makeEdits(situation: Situation, { line }: Command): Promise<string[]> {
  const { design, random, publish } = situation;
  const chosen = new Set(Array.from({ length: random.pick([0, 1, 1, 2, 3]) }, () => random.pick(edits)));
  if (line.includes('build') && random.chance(0.7)) chosen.add(editSource);
  const descriptions: (string | null)[] = [];
  for (const edit of chosen) descriptions.push(await edit(situation));
  if (line.includes('--pull')) {
    await publish(String(design.dotEnv.TAG));
    descriptions.push(`the registry's image ${design.dotEnv.TAG}`);
  }
  return descriptions.filter((description) => description !== null);
}

function chooseComposeCommand({ random: { pick }, containers, number }: Situation): Command {
  const starts: Command[] = [
    { line: 'up -d' },
    { line: 'up -d --build' },
    { line: 'up -d --scale web=2' },
    { line: 'up -d', shell: { FLAG: `shell${number}` } },
    { line: `--profile ${pick(manualProfiles)} up -d` },
  ];
  if (containers.length === 0) return pick(starts);
  return pick([
    ...starts,
    { line: 'stop' },
    { line: `stop ${pick(['store', 'web', 'worker'])}` },
    { line: `rm --stop --force ${pick(['migrate', 'web', 'worker'])}` },
    { line: 'build' },
    { line: downCommand },
    { line: 'up -d --no-recreate migrate', breaksJobs: true },
  ]);
}

const upFlags: readonly (readonly UpFlag[])[] = [
  [],
  [],
  [],
  ['--build'],
  ['--build'],
  ['--build'],
  ['--build', '--no-cache'],
  ['--build', '--renew-anon-volumes'],
  ['--renew-anon-volumes'],
  ['--pull always'],
  ['--remove-orphans'],
];

function up(service: Service | null, flags: readonly UpFlag[]): Command {
  const command = service === null ? 'up .' : `up . --service ${service.name}`;
  return { line: [command, ...flags].join(' '), request: { kind: 'up', service, flags } };
}

/**
 * Compose starts and stops unrelated services in parallel, so a failure leaves them in any state. The command with a
 * failing hook therefore names that one service.
 */
function chooseHookCommand({ containers }: Situation, service: Service): Command {
  const isRunning = containersOf(containers, service.name).some(({ State }) => State.Running);
  if (!isRunning) return { ...up(service, []), breaksHooks: true };
  return { line: `profile --remove ${service.name}`, request: { kind: 'remove', service }, breaksHooks: true };
}

export function chooseCommand(situation: Situation): Command {
  const { design, random, containers, number } = situation;
  const { chance, pick } = random;
  const hooked = design.services.find(({ name }) => name === hookedService);
  if (hooked !== undefined && containers.length > 0 && chance(0.2)) return chooseHookCommand(situation, hooked);
  const hasOrphan = containers.some(
    (container) => !design.services.some(({ name }) => name === labelOf(container, 'service')),
  );
  if (hasOrphan && chance(0.4)) return up(null, ['--remove-orphans']);
  if (chance(0.3)) return chooseComposeCommand(situation);

  if (containers.length > 0 && chance(0.1)) {
    const flags = pick([[], ['--volumes']] as const);
    return {
      line: flags.length === 0 ? 'down .' : 'down . --volumes --allow-data-loss',
      request: { kind: 'down', flags },
    };
  }
  if (containers.length > 0 && chance(0.18)) {
    const service = serviceNamed(design, pick(manualProfiles));
    const kind = containersOf(containers, service.name).length > 0 ? 'remove' : 'add';
    return { line: `profile --${kind} ${service.name}`, request: { kind, service } };
  }
  const hasRival = rivalProfiles.some((name) => containersOf(containers, name).length > 0);
  if (containers.length > 0 && chance(hasRival ? 0.35 : 0.2)) {
    const order = containersOf(containers, 'blue').length > 0 ? rivalProfiles.toReversed() : rivalProfiles;
    const [service, rival] = order.map((name) => serviceNamed(design, name)) as [Service, Service];
    return {
      line: `profile --add ${service.name} --remove ${rival.name}`,
      request: { kind: 'switch', service, rival },
    };
  }
  if (chance(0.1)) return { ...up(null, []), exported: { SHARED: `shell${number}` } };
  if (chance(0.08)) return { ...up(null, ['--reset-variables']), exported: {} };
  if (chance(containers.length > 0 ? 0.4 : 0.85)) return up(null, pick(upFlags));

  const names = ['web', 'web', 'web', 'worker', 'store', 'migrate', 'seed', 'tools'];
  return up(pick(names.map((name) => serviceNamed(design, name)).filter(Boolean)), pick(upFlags));
}

/**
 * What a user would type into Compose instead of a command of paws-top. It is the same command, except that:
 *
 * 1. A manual scale and profiles that were switched on by hand stay; after `down`, as paws-top last saw them.
 * 2. The running dependencies of a named service are left alone. `profile --add` leaves all servers alone.
 * 3. A service follows a replaced one whose network it shares, or on which it has `restart: true`.
 * 4. `down` covers the whole project: every profile, and the containers of deleted services.
 */
import type { ContainerInspectInfo } from 'dockerode';
import { type Design, hookedService, manualProfiles, rivalProfiles, type Service, withDependencies } from './design.ts';
import { containersOf, inspectProject, type Twin } from './twin.ts';

type Containers = readonly ContainerInspectInfo[];
export type Variables = Readonly<Record<string, string>>;
export type UpFlag =
  '--build' | '--remove-orphans' | '--no-cache' | '--pull always' | '--renew-anon-volumes' | '--reset-variables';
export type Request =
  | { readonly kind: 'up'; readonly service: Service | null; readonly flags: readonly UpFlag[] }
  | { readonly kind: 'add' | 'remove'; readonly service: Service }
  | { readonly kind: 'switch'; readonly service: Service; readonly rival: Service }
  | { readonly kind: 'down'; readonly flags: readonly '--volumes'[] };

export const downCommand = '--profile * down --remove-orphans';

const namesOf = (services: readonly Service[]): string[] => services.map(({ name }) => name);
const isRunning = (all: Containers, { name }: Service): boolean =>
  containersOf(all, name).some(({ State }) => State.Running);
const hasExited = ({ State }: ContainerInspectInfo): boolean => State.Status === 'exited';

export class Reference {
  readonly #design: Design;
  readonly #twin: Twin;
  readonly #log: (line: string) => void;
  #before: Containers = [];
  #values: Variables = {};
  /** Exception 1. Only `web` is scaled by hand. */
  #scale = 1;
  #profiles = new Set<string>();
  #lastSeen: Containers = [];

  constructor(design: Design, twin: Twin, log: (line: string) => void) {
    this.#design = design;
    this.#twin = twin;
    this.#log = log;
  }

  async perform(request: Request, shell: Variables): Promise<void> {
    this.#before = await inspectProject(this.#twin.name);
    this.#values = shell;
    this.#remember(this.#before);

    try {
      await this.#run(request);
    } finally {
      this.#lastSeen = await inspectProject(this.#twin.name);
      // As in Compose, naming a service switches on no profile. The next command does, if it finds the container.
      const named = request.kind === 'up' ? request.service?.name : undefined;
      const isOn = named === undefined || this.#profiles.has(named);
      this.#remember(this.#lastSeen);
      if (!isOn) this.#profiles.delete(named);
    }
  }

  async #run(request: Request): Promise<void> {
    if (request.kind === 'up') await this.#up(request.service, request.flags);
    else if (request.kind === 'down') await this.#compose(downCommand, ...request.flags);
    else if (request.kind === 'add') await this.#add(request.service);
    else if (request.kind === 'switch') {
      await this.#remove(request.rival);
      await this.#add(request.service);
    } else await this.#remove(request.service);
  }

  #remember(all: Containers): void {
    const isStartedAnew = all.length > 0 && !all.some(({ Id }) => this.#lastSeen.some((seen) => seen.Id === Id));
    if (isStartedAnew) this.#profiles.clear();
    for (const name of [...manualProfiles, ...rivalProfiles, hookedService])
      if (containersOf(all, name).length > 0) this.#profiles.add(name);
    this.#scale = containersOf(all, 'web').length || this.#scale;
  }

  async #compose(...words: readonly string[]): Promise<string> {
    this.#log(`reference: docker compose ${words.join(' ')}`);
    const { stdout, stderr } = await this.#twin.compose(words.join(' '), this.#values);
    return `${stdout}\n${stderr}`;
  }

  #scaleFlags(services: readonly Service[]): string[] {
    return this.#scale !== 1 && namesOf(services).includes('web') ? [`--scale web=${this.#scale}`] : [];
  }

  async #remove({ name }: Service): Promise<void> {
    if (containersOf(this.#before, name).length > 0) await this.#compose('rm --stop --force', name);
    this.#profiles.delete(name);
  }

  async #add(service: Service): Promise<void> {
    const needed = withDependencies(this.#design, [service]);
    const jobs = needed.filter(({ name, isJob }) => isJob && containersOf(this.#before, name).some(hasExited));
    // Exception 2.
    const spared = withDependencies(this.#design, jobs).filter(({ isJob }) => !isJob);
    if (jobs.length > 0) await this.#replaceOutdated(jobs, jobs, spared, []);
    await this.#start([service], ['--no-recreate']);
  }

  async #up(named: Service | null, flags: readonly UpFlag[]): Promise<void> {
    const { services, dotEnv } = this.#design;
    const profiles = [undefined, dotEnv.COMPOSE_PROFILES, ...this.#profiles];
    const selected = named
      ? withDependencies(this.#design, [named])
      : services.filter(({ profile }) => profiles.includes(profile));
    // Exception 2.
    const spared = selected.filter((service) => named && service !== named && isRunning(this.#before, service));
    const targets = selected.filter((service) => !spared.includes(service));

    // `up` has no --no-cache, and would also build and pull for the spared services.
    const built = namesOf(targets.filter(({ source }) => source !== undefined));
    const pulled = namesOf(targets.filter(({ source }) => source === undefined));
    if (flags.includes('--build') && built.length > 0)
      await this.#compose('build', ...flags.filter((flag) => flag === '--no-cache'), ...built);
    if (flags.includes('--pull always') && pulled.length > 0) await this.#compose('pull', ...pulled);
    else if (spared.length > 0 && pulled.length > 0) await this.#compose('pull --policy missing', ...pulled);

    const roots = named ? [named] : targets;
    const options = flags.filter((flag) => flag === '--renew-anon-volumes');
    if (spared.length > 0) await this.#replaceOutdated(roots, targets, spared, options);
    const orphans = flags.filter((flag) => flag === '--remove-orphans');
    await this.#start(roots, [...(spared.length > 0 ? ['--no-recreate --pull never'] : options), ...orphans]);
    await this.#moveFollowers(targets);
  }

  /** Asks Compose what it would replace if the spared services had no containers, and replaces only that. */
  async #replaceOutdated(
    roots: readonly Service[],
    targets: readonly Service[],
    spared: readonly Service[],
    options: readonly string[],
  ): Promise<void> {
    const scales = [...this.#scaleFlags(targets), ...spared.map(({ name }) => `--scale ${name}=0`)];
    const answer = await this.#compose(
      '--dry-run up --no-start --no-build --pull never',
      ...options,
      ...scales,
      ...namesOf(roots),
    );
    const outdated = targets.filter(({ name }) => new RegExp(`-${name}-\\d+ +Recreate`).test(answer));
    if (outdated.length === 0) return;
    await this.#compose(
      'up --no-start --no-deps --force-recreate',
      ...options,
      ...this.#scaleFlags(outdated),
      ...namesOf(outdated),
    );
  }

  async #start(roots: readonly Service[], options: readonly string[]): Promise<void> {
    const scales = this.#scaleFlags(withDependencies(this.#design, roots));
    await this.#compose('up -d', ...options, ...scales, ...namesOf(roots));
  }

  /** Exception 3. */
  async #moveFollowers(targets: readonly Service[]): Promise<void> {
    const after = await inspectProject(this.#twin.name);
    const isReplaced = (name: string) =>
      containersOf(this.#before, name).some(({ Id }) => !after.some((container) => container.Id === Id));
    for (const service of this.#design.services) {
      const { name, follows, needs } = service;
      const exists = containersOf(this.#before, name).length > 0;
      if (!follows || targets.includes(service) || !exists || !needs.some(isReplaced)) continue;
      if (isRunning(this.#before, service))
        await this.#compose(follows === 'network' ? 'up -d' : 'restart --no-deps', name);
      // Its old container could never start again.
      else if (follows === 'network') await this.#compose('up --no-start', name);
    }
  }
}

/**
 * Gives random projects random edits, saves, restores and take-downs. Each write is a unique token. After each step, every
 * token must be live or in a listed snapshot, unless the step's plan has named that loss.
 */
import { globSync, readFileSync } from 'node:fs';
import { execa } from 'execa';
import * as fc from 'fast-check';
import { expect, onTestFinished, test } from 'vitest';
import { resolveImage } from '../../platform/images/stand-ins.ts';
import { createProject, type OwnProject, server } from '../compose/own-project.ts';
import { folderOf, listSnapshots, runStranger, storeOf } from './shop.ts';

const storages = ['named', 'external', 'anonymous', 'shared', 'busy', 'tmpfs', 'host', 'listed', 'none'] as const;
const redisOptions = { periodic: '', told: '--save 60 1', logged: '--appendonly yes', volatile: '--save ""' };
const service = fc.record({
  program: fc.constantFrom('files', 'files', 'files', 'mysql', 'periodic', 'told', 'logged', 'volatile'),
  storage: fc.constantFrom(...storages),
});
const step = fc.record({
  verb: fc.constantFrom('save', 'save', 'save', 'restore', 'restore', 'restore', 'down', 'add', 'delete'),
  service,
  pick: fc.nat(99),
});
const sequence = fc.record({
  services: fc.array(service, { minLength: 2, maxLength: 3 }),
  steps: fc.array(step, { minLength: 6, maxLength: 6 }),
});
type Design = typeof service extends fc.Arbitrary<infer T> ? T : never;
type Service = Design & { readonly name: string };
type Tokens = ReadonlyMap<string, readonly string[]>;

const isRedis = ({ program }: Design): boolean => program in redisOptions;
const isServer = ({ program }: Design): boolean => program !== 'files';
const directoryOf = ({ program }: Design): string => (program === 'mysql' ? '/var/lib/mysql' : '/data');
/** A snapshot cannot have it, so its user follows the refusal, and leaves it out. */
const isExcluded = (own: Design): boolean => own.storage === 'busy' || (isServer(own) && own.storage === 'tmpfs');
const isHeld = (own: Design): boolean =>
  !isExcluded(own) && (isServer(own) || ['named', 'external', 'anonymous', 'shared', 'listed'].includes(own.storage));

const images = { mysql: await resolveImage('mysql:8.4'), redis: await resolveImage('redis:8.12') };

/** Health checks would take more CPU than the steps themselves. */
async function start(project: OwnProject, services: readonly Service[]): Promise<void> {
  await project.compose('up --detach');
  const toTest = (own: Service) => (isRedis(own) ? 'redis-cli ping | grep -q PONG' : 'test -s /var/lib/mysql/ibdata1');
  const wait = (own: Service) => project.exec(own.name, 'sh', '-c', `until ${toTest(own)}; do sleep 0.05; done`);
  await Promise.all(services.filter(isServer).map(wait));
}

function define(project: OwnProject, services: readonly Service[]): void {
  const definitions: Record<string, object> = {};
  const volumes: Record<string, object | null> = {};
  for (const own of services) {
    const { name, program, storage } = own;
    const path = directoryOf(own);
    let base: object = server;
    if (program === 'mysql') base = { image: images.mysql };
    else if (program !== 'files')
      base = { image: images.redis, command: `--protected-mode no ${redisOptions[program]}` };

    let mount: object = { volumes: [`${name}:${path}`] };
    if (storage === 'tmpfs') mount = { tmpfs: [path] };
    else if (storage === 'none') mount = {};
    else if (storage === 'anonymous') mount = { volumes: [path] };
    else if (storage === 'host' || storage === 'listed') mount = { volumes: [`./${name}:${path}`] };
    else volumes[name] = storage === 'external' ? { name: `${project.name}-${name}`, external: true } : null;
    definitions[name] = { ...base, ...mount };
  }
  const include = services.filter(({ storage }) => storage === 'listed').map(({ name }) => name);
  const exclude = services.filter(isExcluded).map(({ name }) => name);
  project.write('compose.yaml', { services: definitions, volumes });
  project.write('.paws-top.yaml', { snapshots: { include, exclude } });
}

async function add(project: OwnProject, services: Service[], designs: readonly Design[]): Promise<void> {
  const added = designs.map((design, index) => ({ ...design, name: `s${services.length + index}` }));
  services.push(...added);
  for (const { name } of added.filter(({ storage }) => storage === 'external'))
    await execa('docker', ['volume', 'create', `${project.name}-${name}`]);
  define(project, services);
  await start(project, services);
  for (const { name, storage } of added.filter((own) => ['shared', 'busy'].includes(own.storage))) {
    const argv = storage === 'busy' ? ['sleep', '1000'] : ['true'];
    await runStranger(`${project.name}-stranger-${name}`, `${project.name}_${name}:/v`, ...argv);
  }
}

const findTokens = (text: string): string[] => [...new Set(text.match(/tok\d+x/g))].sort();

async function readLive(project: OwnProject, services: readonly Service[]): Promise<Tokens> {
  const read = (own: Service) =>
    project.exec(own.name, 'sh', '-c', isRedis(own) ? "redis-cli keys '*'" : `ls ${directoryOf(own)} || true`);
  return new Map(await Promise.all(services.map(async (own) => [own.name, findTokens(await read(own))] as const)));
}

/** The end of each sequence checks that these are the snapshots that `list` shows. */
async function readStored(project: OwnProject): Promise<{ names: readonly string[]; tokens: readonly string[] }> {
  const store = await folderOf(storeOf(project)).catch(() => null);
  if (store === null) return { names: [], tokens: [] };
  const files = globSync(`${store}/saved/*/snapshot.json`).sort();
  const grep = ['-raoh', '--exclude=*.list', '--exclude=*.restored', 'tok[0-9]*x', `${store}/saved`];
  return {
    names: files.map((path) => JSON.parse(readFileSync(path, 'utf8')).name),
    tokens: findTokens((await execa('grep', grep, { reject: false })).stdout),
  };
}

/** Compose's own `down` drops these too, and nobody has said that they should last. */
function isDroppedByDown(own: Service): boolean {
  if (own.program === 'volatile' || own.storage === 'tmpfs') return true;
  return ['none', 'anonymous'].includes(own.storage) && ['files', 'periodic'].includes(own.program);
}

const seed = Number(process.env.PAWS_TEST_SEED ?? 127);
const sequences = await fc.sample(sequence, { numRuns: Number(process.env.PAWS_TEST_RUNS ?? 4), seed });

test.for(sequences.map((value, index) => ({ ...value, index })))(
  'sequence $index loses nothing',
  { timeout: 600_000 },
  async ({ services: designs, steps }) => {
    const project = createProject({});
    const services: Service[] = [];
    onTestFinished(async () => {
      await project.remove();
      const external = services.map(({ name }) => `${project.name}-${name}`);
      await execa('docker', ['volume', 'rm', '--force', ...external]);
    }, 120_000);
    await add(project, services, designs);

    const saved = new Map<string, Tokens>();
    const history = [JSON.stringify(designs)];
    let count = 0;
    for (const { verb, service: design, pick } of [
      { ...(steps[0] as (typeof steps)[number]), verb: 'save' },
      ...steps,
    ]) {
      for (const own of services) {
        const token = `tok${count++}x`;
        const toFile = `mkdir -p ${directoryOf(own)}; echo ${token} >${directoryOf(own)}/${token}`;
        await project.exec(own.name, 'sh', '-c', isRedis(own) ? `redis-cli set ${token} 1` : toFile);
      }
      if (verb === 'add') {
        history.push(`add ${JSON.stringify(design)}`);
        await add(project, services, [design]);
        continue;
      }

      const before = await readLive(project, services);
      const { names, tokens: stored } = await readStored(project);
      const name = verb === 'save' ? `m${count}` : names[pick % names.length];
      if (name === undefined && verb !== 'down') continue;
      const line = verb === 'down' ? 'down --yes' : `snapshot ${verb} ${name} --yes`;
      const { code, stdout, stderr } = await project.paws(line);
      history.push(`$ ${line}\n${stderr}${stdout}`);
      const story = history.join('\n');
      // The guard refuses to take down a server that has the only copy, and a project may have nothing to save.
      if (verb !== 'down' && services.some(isHeld)) expect(code, story).toBe(0);
      if (verb === 'down') await start(project, services);

      const after = await readLive(project, services);
      const kept = new Set([...[...after.values()].flat(), ...(await readStored(project)).tokens]);
      if (verb !== 'delete')
        expect(
          stored.filter((token) => !kept.has(token)),
          story,
        ).toEqual([]);
      if (verb === 'save' && code === 0) saved.set(name as string, before);
      for (const own of services) {
        const [earlier = [], now] = [before.get(own.name), after.get(own.name)];
        const then = verb === 'restore' ? saved.get(name as string)?.get(own.name) : undefined;
        const isNamed = new RegExp(`The stop empties[^(]*/data of ${own.name}`).test(stderr.replace(/\s+/g, ' '));
        const mayLose = isNamed || (verb === 'down' && code === 0 && isDroppedByDown(own));
        const what = `${own.name}\n${story}`;
        if (!mayLose)
          expect(
            earlier.filter((token) => !kept.has(token)),
            what,
          ).toEqual([]);
        if (then !== undefined && isHeld(own)) expect(now, what).toEqual(then);
        if (!mayLose && (verb === 'save' || (verb === 'restore' && !isHeld(own)))) expect(now, what).toEqual(earlier);
      }
    }
    const listed = (await listSnapshots(project)).map(({ name }) => name);
    expect(listed.toReversed()).toEqual((await readStored(project)).names);
  },
);

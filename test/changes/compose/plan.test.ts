import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { isComposeCall } from '../../../source/changes/compose/calls.ts';
import { isCovered } from '../../../source/changes/compose/changes.ts';
import { planProjectChange } from '../../../source/changes/compose/plan.ts';
import type { DryRun } from '../../../source/changes/compose/preview.ts';
import type {
  PlannedChange,
  ProjectPlan,
  ProjectRequest,
  ServiceFacts,
} from '../../../source/changes/compose/types.ts';
import { findDeviations } from '../../../source/changes/compose/verify.ts';
import type { ServiceDependency } from '../../../source/platform/compose/compose-file.ts';
import { containerWith } from '../../platform/containers.ts';
import { projectWith, serviceWith } from './facts.ts';

const summarise = ({ changes, blockers }: ProjectPlan): string =>
  blockers[0]?.code ?? changes.map(({ kind, container }) => `${kind} ${container.replace('shop-', '')}`).join(', ');

describe.each(['2.26', '5'])('with the recorded answers of Compose %s', (version) => {
  const text = readFileSync(join(import.meta.dirname, `../../fixtures/compose/${version}.jsonl`), 'utf8');
  const recordings = text
    .trim()
    .split('\n')
    .map((line) => JSON.parse(line));
  function replay(name: string): Promise<ProjectPlan> {
    const { facts, request, answers } = recordings.find(({ situation }) => situation === name);
    return planProjectChange(facts, request, async ({ args, services }) => answers[[...args, ...services].join(' ')]);
  }

  const dependents =
    version === '5' ? ', start migrate-1' : ', replace migrate-1, replace worker-1, replace worker-2, replace web-1';
  test.each([
    ['first start', 'create db-1, create migrate-1, create worker-1, create web-1'],
    ['nothing to apply', 'start migrate-1'],
    ['scaled dependency', 'start migrate-1, replace web-1'],
    ['scaled service', 'start migrate-1, replace worker-1, replace worker-2'],
    ['edited dependency', 'start migrate-1, replace web-1'],
    ['edited variable', `replace db-1${dependents}`],
    ['renamed volume', `replace db-1${dependents}`],
    ['edited network', version === '5' ? 'precondition.side-effect' : 'start migrate-1, replace web-1'],
    ['stopped and removed', 'start db-1, start migrate-1, create web-1'],
  ])('%s', async (situation, expected) => {
    expect(summarise(await replay(situation))).toBe(expected);
  });

  test('the table has one row for each service, with its reason', async () => {
    const scaled = await replay('scaled service');
    expect(scaled.table.rows).toMatchObject([{ service: 'migrate' }, { service: 'worker ×2', action: 'replace' }]);
    expect(scaled.effects).toEqual(expect.arrayContaining([...scaled.table.sentences]));
    expect((await replay('stopped and removed')).table.rows).toEqual([
      { service: 'db', action: 'start', reason: 'not running' },
      { service: 'migrate', action: 'run again', reason: 'not running' },
      { service: 'web', action: 'create, start', reason: 'shop-web-1 not yet created' },
    ]);
  });

  test('dependencies are left out only if Compose would change them', async () => {
    expect((await replay('scaled dependency')).calls.find(isComposeCall)?.args.at(-1)).toBe('--scale=worker=2');
    expect((await replay('edited dependency')).calls.find(isComposeCall)?.args.at(-1)).toBe('--no-deps');
  });

  test('without an exception, a change is one plain command', async () => {
    expect((await replay('first start')).calls).toMatchObject([{ args: ['up', '--detach', '--no-recreate'] }]);
  });

  test('the differences are named', async () => {
    expect((await replay('edited variable')).changes[0]?.differences).toEqual([{ kind: 'variable', name: 'MODE' }]);
    expect((await replay('renamed volume')).changes[0]?.differences).toEqual([
      {
        kind: 'mount',
        path: '/data',
        from: expect.stringContaining('shop_data'),
        to: expect.stringContaining('other'),
      },
    ]);
  });
});

const needs = (service: string, condition: ServiceDependency['condition'] = 'started') => ({
  dependsOn: [{ service, condition, isRequired: true, restarts: false }],
});
const withoutDryRun: DryRun = async () => ({ hasSucceeded: false, output: 'unknown flag: --dry-run' });
const plan = (services: readonly ServiceFacts[], request: Partial<ProjectRequest> = {}, dryRun = withoutDryRun) =>
  planProjectChange(projectWith(services), { services: null, starts: 'all', replaces: 'none', ...request }, dryRun);
const manualJob = { isJob: true, isManual: true };
const apply = { starts: 'new', replaces: 'changed' } as const;
const edited = { differences: [{ kind: 'command' }] } as const;

test('a service behind a finished job still waits for the database of that job', async () => {
  const { calls } = await plan([
    serviceWith('db', [0]),
    serviceWith('migrate', [0], { ...manualJob, ...needs('db', 'healthy') }),
    serviceWith('web', [143], needs('migrate', 'completed')),
  ]);
  expect(calls).toMatchObject([
    { services: ['db'], awaits: [] },
    { services: ['web'], awaits: [{ service: 'db', condition: 'healthy' }] },
  ]);
});

test('applying the file starts only what is new, and leaves stopped services stopped and manual jobs alone', async () => {
  const services = [
    serviceWith('left-out', []),
    serviceWith('added', [], { isNew: true }),
    serviceWith('stopped', [143], edited),
    serviceWith('job', [0], { ...manualJob, ...edited }),
  ];
  expect((await plan(services, apply)).changes).toMatchObject([
    { service: 'added', outcome: 'runs' },
    { service: 'stopped', outcome: 'stopped' },
  ]);
});

test('an edited scale is applied only with the file', async () => {
  const worker = serviceWith('worker', ['running', 'running'], { editedScale: 1 });
  expect(summarise(await plan([worker]))).toBe('');
  expect(summarise(await plan([worker], apply))).toBe('remove worker-2');
});

describe('a job that a service waits for', () => {
  const built = (name: string) => ({ image: { name, exists: true, isBuilt: true, pullPolicy: 'never' } });
  const shop = (job: Partial<ServiceFacts> = {}) => [
    serviceWith('db', ['running'], { ...built('db'), ...edited }),
    serviceWith('migrate', [0], { isJob: true, ...built('migrate'), ...needs('db'), ...job }),
    serviceWith('web', ['running'], { ...built('web'), ...needs('migrate', 'completed') }),
  ];
  const recreate = { services: ['web'], replaces: 'all', repeatsJobs: true } as const;

  test('is rebuilt with it, unlike a running dependency, and may then run', async () => {
    const { calls, possibleChanges } = await plan(shop(), { ...recreate, builds: true });
    expect(calls[0]).toMatchObject({ step: 'build', services: ['migrate', 'web'] });
    expect(possibleChanges).toMatchObject([{ service: 'migrate', kind: 'replace', outcome: 'completes' }]);
  });

  test.each([
    ['is offered if it is manual', manualJob, {}, 'replace web-1', ['migrate']],
    ['runs on request', manualJob, { runsJobs: true }, 'start migrate-1, replace web-1', []],
    ['is replaced if it has changed', edited, {}, 'replace migrate-1, replace web-1', []],
    ['is replaced even in a plain start if it has changed', edited, { replaces: 'none' }, 'replace migrate-1', []],
  ] as const)('%s', async (_, job, request, changes, offered) => {
    const result = await plan(shop(job), { ...recreate, ...request });
    expect([summarise(result), result.offeredJobs]).toEqual([changes, offered]);
  });
});

test('a job that keeps failing is no running dependency', async () => {
  const migrate = serviceWith('migrate', ['restarting'], { isJob: true, ...edited });
  const services = [migrate, serviceWith('web', ['created'], needs('migrate', 'completed'))];
  expect(summarise(await plan(services, { services: ['web'], replaces: 'all' }))).toBe(
    'replace migrate-1, replace web-1',
  );
});

test("a policy's build takes place even without a dry run, and the plan allows for either image to change", async () => {
  const built = (name: string) => ({ image: { name, exists: true, isBuilt: true, pullPolicy: 'build' } });
  const dependsOn = [{ service: 'api', condition: 'started', isRequired: true, restarts: true }] as const;
  const api = serviceWith('api', ['running'], built('api'));
  const web = serviceWith('web', ['running'], { ...built('web'), dependsOn });
  const confirmed = await plan([api, web], apply);
  expect(confirmed.calls[0]).toMatchObject({ args: ['build'], services: ['api', 'web'] });

  const current = await plan([{ ...api, ...edited }, web], { ...apply, hasImages: true });
  expect(summarise(current)).toBe('replace api-1, restart web-1');
  expect(isCovered(current.changes, confirmed.possibleChanges)).toBe(true);
  expect(isCovered(confirmed.possibleChanges, current.changes)).toBe(false);
});

test('a manual job gets its new image, but does not run', async () => {
  const image = { name: 'migrate', exists: true, isBuilt: true, pullPolicy: 'never' };
  const { calls, changes } = await plan([serviceWith('migrate', [0], { ...manualJob, image })], {
    replaces: 'changed',
    builds: true,
  });
  expect({ calls, changes }).toMatchObject({ calls: [{ step: 'build' }], changes: [] });
});

test('a missing image is pulled, or built by the service that defines it', async () => {
  const missing = (name: string, isBuilt: boolean, pullPolicy = 'missing') => ({
    image: { name, exists: false, isBuilt, pullPolicy },
  });
  const services = [
    serviceWith('db', [], missing('postgres', false)),
    serviceWith('worker', [], missing('app', false)),
    serviceWith('web', [], missing('app', true, 'never')),
  ];
  const { calls } = await plan(services, { services: ['db', 'worker'] });
  expect(calls.slice(0, 2)).toMatchObject([
    { step: 'pull', services: ['db'] },
    { step: 'build', services: ['web'] },
  ]);
});

test('a running dependency is left out if its new image keeps the dry run from answering', async () => {
  const image = { name: 'db:2', exists: false, isBuilt: false, pullPolicy: 'missing' };
  const services = [
    serviceWith('db', ['running'], { image, ...edited }),
    serviceWith('web', ['running'], { ...edited, ...needs('db') }),
  ];
  const { calls } = await plan(services, { services: ['web'], replaces: 'changed' }, async () => ({
    hasSucceeded: false,
    output: 'No such image: db:2',
  }));
  expect(calls.filter(isComposeCall).map(({ args, services: names }) => [args.at(-1), ...names].join(' '))).toEqual([
    '--no-deps web',
    '--no-deps web',
  ]);
});

test.each([
  ['is connected again', {}, 'reconnect web-1'],
  ['is replaced if its service was edited', edited, 'replace web-1'],
])('a container that Compose would replace for its lost network %s', async (_, edit, expected) => {
  const attachment = { network: 'shop_default', ipv4: null, ipv6: null, aliases: ['web'], links: [] };
  const reconnections = [{ container: 'shop-web-1', attachment, cause: 'disconnected', isMissing: false } as const];
  const dryRun: DryRun = async ({ args }) => ({
    hasSucceeded: true,
    output: args.includes('--no-recreate') ? '' : ' Container shop-web-1 Recreate \n Container shop-web-1 Recreated ',
  });
  const services = [serviceWith('web', ['running'], { reconnections, ...edit })];
  expect(summarise(await plan(services, { replaces: 'changed' }, dryRun))).toBe(expected);
});

test.each([
  ['the runner of a failed hook', ['shop-web-pre_start-0'], 'replace web-1'],
  ['a container that only has such a name', [], 'precondition.side-effect'],
])('if Compose would also remove %s', async (_, hookRunners, expected) => {
  const facts = { ...projectWith([serviceWith('web', ['created'], edited)]), hookRunners };
  const request = { services: null, starts: 'all', replaces: 'changed' } as const;
  const output = ' Container shop-web-1 Recreate \n Container shop-web-pre_start-0 Removing ';
  const dryRun: DryRun = async () => ({ hasSucceeded: true, output });
  expect(summarise(await planProjectChange(facts, request, dryRun))).toBe(expected);
});

test('planning runs no provider', async () => {
  const services = [serviceWith('cloud', [], { isProvider: true }), serviceWith('web', [], needs('cloud'))];
  expect(summarise(await plan(services, {}, () => Promise.reject(new Error('the provider would run'))))).toBe(
    'create web-1',
  );
});

test.each([
  [
    'a side effect that remains without dependencies',
    true,
    ' Container shop-api-1  Stopping',
    'precondition.side-effect',
  ],
  ['a failed dry run', false, 'external volume "data" not found', 'rejected.command-failed'],
])('%s blocks the plan', async (_, hasSucceeded, output, code) => {
  const services = [serviceWith('api', ['running']), serviceWith('web', [])];
  expect(summarise(await plan(services, { services: ['web'] }, async () => ({ hasSucceeded, output })))).toBe(code);
});

test('a plan repeats no notice that changes nothing', async () => {
  const notices = {
    profilesByHand: ['tools'],
    droppedProfiles: ['search'],
    warnings: ['/shop/compose.yaml: the attribute `version` is obsolete, it will be ignored'],
  };
  async function describeWith(states: Parameters<typeof serviceWith>[1]): Promise<string> {
    const facts = { ...projectWith([serviceWith('admin', states, { profiles: ['tools'] })], ['tools']), ...notices };
    const { effects } = await planProjectChange(
      facts,
      { services: null, starts: 'all', replaces: 'changed' },
      withoutDryRun,
    );
    return effects.join();
  }
  expect(await describeWith(['running'])).toBe('');
  expect((await describeWith([])).match(/tools|search|obsolete/g)).toEqual(['tools', 'search']);
});

test('an orphan is named, and removed first on request', async () => {
  const facts = { ...projectWith([serviceWith('web', [])]), orphans: [{ container: 'shop-old-1', service: 'old' }] };
  const request = { services: null, starts: 'all', replaces: 'changed' } as const;
  const kept = await planProjectChange(facts, request, withoutDryRun);
  expect([summarise(kept), kept.effects.join()]).toEqual([
    'create web-1',
    expect.stringMatching(/shop-old-1.*--remove-orphans/),
  ]);

  const removed = await planProjectChange(facts, { ...request, removesOrphans: true }, withoutDryRun);
  expect(summarise(removed)).toBe('remove old-1, create web-1');
  expect(removed.calls.map(({ step }) => step)).toEqual(['remove', 'start']);
});

test('a plan announces no pull for a service that never pulls', async () => {
  const image = { name: 'shared-app', exists: false, isBuilt: false, pullPolicy: 'never' };
  const web = serviceWith('web', [], { image: { ...image, isBuilt: true, pullPolicy: 'missing' } });
  const { effects } = await plan([web, serviceWith('worker', [], { image })]);
  expect(effects.filter((sentence) => sentence.includes('shared-app'))).toHaveLength(1);
});

test('a large plan names every container', async () => {
  const { effects } = await plan(
    Array.from({ length: 60 }, (_, index) => serviceWith(`${'s'.repeat(50)}${index}`, [])),
  );
  const shown = effects.map((sentence) => sentence.slice(0, 2_000));
  expect(shown.join().match(/shop-s+\d+-1/g)).toHaveLength(60);
});

const replacement: PlannedChange = {
  container: 'web',
  service: 'web',
  kind: 'replace',
  outcome: 'runs',
  differences: [],
};

const running = (name: string, fields = {}, lastStartAt = 1) =>
  containerWith({ lastStartAt, container: { id: name, name, service: name, ...fields } });
const newWeb = running('web', { id: 'new' });
test.each([
  ['as planned', [newWeb, running('db')], []],
  ['with a restart by policy', [newWeb, running('db', { restarts: 1 }, 2)], []],
  ['without the replacement', [running('web'), running('db')], ['web']],
  ['with a replacement that never started', [running('web', { id: 'new', state: 'created' }), running('db')], ['web']],
  ['with a replaced neighbour', [newWeb, running('db', { id: 'other' })], ['db']],
  ['with a restarted neighbour', [newWeb, running('db', {}, 2)], ['db']],
  ['with a stopped neighbour', [newWeb, running('db', { state: 'exited', exitCode: 143 })], ['db']],
  ['with a removed and an added container', [newWeb, running('mysql')], ['db', 'mysql']],
])('the outcome %s', (_, after, deviating) => {
  const deviations = findDeviations([replacement], [running('web'), running('db')], after);
  expect(deviations.map((text) => text.split(' ')[0])).toEqual(deviating);
});

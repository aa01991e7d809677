import { describe, expect, test } from 'vitest';
import { isHarmlessStart } from '../../../source/changes/compose/consent.ts';
import { summariseChanges } from '../../../source/changes/compose/describe.ts';
import { planProjectChange } from '../../../source/changes/compose/plan.ts';
import type { PreparedChange } from '../../../source/changes/compose/prepare.ts';
import type { ProjectRequest, ServiceFacts } from '../../../source/changes/compose/types.ts';
import { projectWith, serviceWith } from '../compose/facts.ts';

type Facts = Partial<ServiceFacts>;
type Request = Partial<ProjectRequest>;

const after = (service: string): Facts => ({
  dependsOn: [{ service, condition: 'completed', isRequired: true, restarts: false }],
});
const job = (name: string, facts: Facts = {}) => serviceWith(name, [0], { isJob: true, ...facts });
const manual = { isManual: true } as const;
const rebuilt = { differences: [{ kind: 'newer-image' }] } as const;

/** `web` waits for `migrate`, and nothing waits for `seed`. The profile of `reset` is off. */
const shop = (jobs: Facts) => [
  job('migrate', jobs),
  job('seed', jobs),
  job('reset', { ...jobs, profiles: ['danger'] }),
  serviceWith('web', ['running'], after('migrate')),
];

async function prepare(
  services: readonly ServiceFacts[],
  flags: Request = {},
  hasData = false,
): Promise<PreparedChange> {
  const facts = { ...projectWith(services), hasData };
  const request = { services: null, starts: 'all', replaces: 'changed', ...flags } as const;
  const plan = await planProjectChange(facts, request, async () => ({
    hasSucceeded: false,
    output: 'unknown flag: --dry-run',
  }));
  return { facts, request, plan } as PreparedChange;
}

const summarise = ({ plan }: PreparedChange): string =>
  plan.blockers[0]?.code ?? plan.changes.map(({ kind, service }) => `${kind} ${service}`).join(', ');

test.for<[string, Facts, Request, string]>([
  ['no answer', {}, {}, 'start migrate, start seed'],
  ['no answer, and a new image', rebuilt, {}, 'replace migrate, replace seed'],
  ['no answer, for a plain start', {}, { replaces: 'none' }, 'start migrate, start seed'],
  ['no answer, for applying the files', {}, { starts: 'new' }, 'start migrate, start seed'],
  ['no answer, for one service', {}, { services: ['web'], replaces: 'all' }, 'start migrate, replace web'],
  ['manual', manual, {}, ''],
  ['manual, and a new image', { ...manual, ...rebuilt }, {}, ''],
  ['manual, for --run-jobs', { ...manual, ...rebuilt }, { runsJobs: true }, 'replace migrate'],
  ['manual, when it is chosen', manual, { services: ['seed'], repeatsJobs: true }, 'start seed'],
])('with %s', async ([, jobs, request, changes]) => {
  expect(summarise(await prepare(shop(jobs), request))).toBe(changes);
});

test('a chain of jobs runs again, except for the manual ones', async () => {
  const chain = (seed: Facts) => [
    job('reset'),
    job('seed', { ...after('reset'), ...seed }),
    serviceWith('web', ['running'], after('seed')),
  ];
  expect(summarise(await prepare(chain({})))).toBe('start reset, start seed');
  expect(summarise(await prepare(chain(manual)))).toBe('start reset');
});

test('the plan names the manual jobs that Compose would run', async () => {
  const { plan } = await prepare(shop(manual));
  expect(plan.effects.join().match(/migrate|seed|reset/g)).toEqual(['migrate', 'seed']);
});

test('only a manual job needs consent to run again', async () => {
  expect(isHarmlessStart(await prepare(shop({})))).toBe(true);
  expect(isHarmlessStart(await prepare(shop(manual), { runsJobs: true }))).toBe(false);
});

test.each([
  ['at the first start', true],
  ['after down --volumes', false],
])('a manual job without a container or data, %s', async (_, isNew) => {
  const change = await prepare([serviceWith('seed', [], { isJob: true, isNew, ...manual })]);
  expect([summarise(change), isHarmlessStart(change)]).toEqual(['create seed', isNew]);
});

describe('in a project that has data', () => {
  type States = Parameters<typeof serviceWith>[1];
  const project = (jobs: States, web: States, facts: Facts = {}) => [
    ...['migrate', 'seed'].map((name) => serviceWith(name, jobs, { isJob: true, ...manual, ...facts })),
    serviceWith('web', web, after('migrate')),
  ];

  test.for<[string, Request, string]>([
    ['up', {}, 'create web'],
    ['a plain start', { replaces: 'none' }, 'create web'],
    ['applying the files', { starts: 'new' }, ''],
    ['a profile', { services: ['migrate', 'seed', 'web'], replaces: 'none' }, 'create web'],
    ['a service that waits for it', { services: ['web'], repeatsJobs: true }, 'create web'],
    ['the dependencies of run', { services: ['migrate'], replaces: 'none' }, ''],
    ['--run-jobs', { runsJobs: true }, 'create migrate, create web'],
    ['its own name', { services: ['seed'], repeatsJobs: true }, 'create seed'],
  ])('a manual job without a container, for %s', async ([, request, changes]) => {
    for (const isNew of [true, false])
      expect(summarise(await prepare(project([], [], { isNew }), request, true))).toBe(changes);
  });

  test.for<[string, States, States, Request, string]>([
    ['has failed', [1], ['running'], {}, ''],
    ['has failed, and holds up a service', [1], ['created'], {}, 'precondition.manual-job'],
    ['has never started, and holds up a service', ['created'], [], {}, 'precondition.manual-job'],
    ['has failed, for --run-jobs', [1], ['created'], { runsJobs: true }, 'replace migrate, start web'],
    ['is running', ['running'], ['running'], {}, ''],
    ['is gone, for J', [], ['running'], { starts: 'new', runsJobs: true }, 'create migrate'],
  ])('a manual job with a new image that %s', async ([, jobs, web, request, changes]) => {
    expect(summarise(await prepare(project(jobs, web, rebuilt), request, true))).toBe(changes);
  });
});

test.for<[string, Facts, Request, string]>([
  ['the files show to be a job', { sign: 'awaited' }, {}, 'seed completed'],
  ['the user has selected', {}, { services: ['seed'], repeatsJobs: true }, 'seed completed'],
  ['has only exited once', {}, {}, 'seed started'],
  ['is selected, and publishes a port', { sign: 'published' }, { services: ['seed'] }, 'seed started'],
])('whether completion is promised for a service that %s', async ([, facts, request, summary]) => {
  expect(summariseChanges((await prepare([job('seed', facts)], request)).plan.changes)).toBe(summary);
});

import { expect, test } from 'vitest';
import { previewJobQuestion } from '../../../source/actions/jobs/describe.ts';
import { isHarmlessStart } from '../../../source/actions/project/consent.ts';
import { planProjectChange } from '../../../source/actions/project/plan.ts';
import type { PreparedChange } from '../../../source/actions/project/prepare.ts';
import type { ProjectRequest, ServiceFacts } from '../../../source/actions/project/types.ts';
import { findQuestion, parseChosenOptions } from '../../../source/actions/project/variants.ts';
import { projectWith, serviceWith } from '../project/facts.ts';

type Facts = Partial<ServiceFacts>;
type Request = Partial<ProjectRequest>;

const after = (service: string): Facts => ({
  dependsOn: [{ service, condition: 'completed', isRequired: true, restarts: false }],
});
const job = (name: string, facts: Facts = {}) => serviceWith(name, [0], { isJob: true, ...facts });
const always = { jobAnswer: 'always' } as const;
const manual = { jobAnswer: 'manual' } as const;
const rebuilt = { differences: [{ kind: 'newer-image' }] } as const;

/** `web` waits for `migrate`, and nothing waits for `seed`. The profile of `reset` is off. */
const shop = (jobs: Facts) => [
  job('migrate', jobs),
  job('seed', jobs),
  job('reset', { ...jobs, profiles: ['danger'] }),
  serviceWith('web', ['running'], after('migrate')),
];

async function prepare(services: readonly ServiceFacts[], flags: Request = {}): Promise<PreparedChange> {
  const facts = projectWith(services);
  const request = { services: null, starts: 'all', replaces: 'changed', ...flags } as const;
  const plan = await planProjectChange(facts, request, async () => ({
    hasSucceeded: false,
    output: 'unknown flag: --dry-run',
  }));
  return { facts, request, plan } as PreparedChange;
}

const summarise = ({ plan }: PreparedChange): string =>
  plan.changes.map(({ kind, service }) => `${kind} ${service}`).join(', ');

test.for<[string, Facts, Request, string, string[]]>([
  ['no answer', {}, {}, '', ['migrate', 'seed']],
  ['no answer, and a new image', rebuilt, {}, 'replace migrate', ['seed']],
  ['no answer, for one service', {}, { services: ['web'] }, '', ['migrate']],
  ['no answer, for --compose-file', {}, { runsJobs: 'unless-manual' }, 'start migrate', ['seed']],
  ['always', always, {}, 'start migrate, start seed', []],
  ['always, and a new image', { ...always, ...rebuilt }, {}, 'replace migrate, replace seed', []],
  ['always, for a plain start', always, { replaces: 'none' }, 'start migrate, start seed', []],
  ['always, for applying the files', always, { starts: 'new' }, 'start migrate, start seed', []],
  ['always, for one service', always, { services: ['web'], replaces: 'all' }, 'start migrate, replace web', []],
  ['manual', manual, {}, '', []],
  ['manual, and a new image', { ...manual, ...rebuilt }, {}, '', []],
  ['manual, for --compose-file', { ...manual, ...rebuilt }, { runsJobs: 'unless-manual' }, '', []],
  ['manual, for --run-jobs', { ...manual, ...rebuilt }, { runsJobs: true }, 'replace migrate', []],
  ['manual, when it is chosen', manual, { services: ['seed'], repeatsJobs: true }, 'start seed', []],
])('with %s', async ([, jobs, request, changes, unanswered]) => {
  const change = await prepare(shop(jobs), request);
  expect([summarise(change), change.plan.unansweredJobs]).toEqual([changes, unanswered]);
});

test('a job that waits for one that always runs follows it, unless it is manual', async () => {
  const chain = (seed: Facts) => [
    job('reset', always),
    job('seed', { ...after('reset'), ...seed }),
    serviceWith('web', ['running'], after('seed')),
  ];
  expect(summarise(await prepare(chain({})))).toBe('start reset, start seed');
  expect(summarise(await prepare(chain(manual)))).toBe('start reset');
});

test.for<[string, Facts, Request, string[]]>([
  ['has no answer', {}, {}, ['migrate', 'seed']],
  ['is manual and unchanged', manual, {}, []],
  ['is manual and has changed', { ...manual, ...rebuilt }, {}, ['migrate', 'seed']],
  [
    'is manual and is being built',
    { ...manual, image: { name: 'app', exists: true, isBuilt: true, pullPolicy: 'never' } },
    { builds: true },
    ['migrate', 'seed'],
  ],
])('whether the plan names a skipped job that %s', async ([, jobs, request, expected]) => {
  const { plan } = await prepare(shop(jobs), request);
  expect(plan.effects.join().match(/migrate|seed|reset/g) ?? []).toEqual(expected);
});

test('a job that always runs needs no consent, unlike one that is repeated on request', async () => {
  expect(isHarmlessStart(await prepare(shop(always)))).toBe(true);
  expect(isHarmlessStart(await prepare(shop({}), { runsJobs: true }))).toBe(false);
});

test("the dialog asks about one job at a time, offers Compose's way first, and keeps the earlier choices", async () => {
  const question = findQuestion([await prepare(shop({}))], JSON.stringify({ skipsCache: true }));
  const [first] = question?.choices ?? [];
  const { choices } = previewJobQuestion('seed', parseChosenOptions(first?.input ?? ''));
  expect(choices.map(({ input = '' }) => parseChosenOptions(input))).toEqual([
    { skipsCache: true, jobs: { migrate: 'always', seed: 'always' } },
    { skipsCache: true, jobs: { migrate: 'always', seed: 'manual' } },
  ]);
  expect(findQuestion([await prepare(shop(manual))], '')).toBeNull();
});

/**
 * For generated projects and the screen's actions, the engine's events equal the plan. PAWS_TEST_RUNS sets the number
 * of projects, and PAWS_TEST_SEED selects others.
 */

import * as fc from 'fast-check';
import { expect, onTestFinished, test } from 'vitest';
import type { PlannedChange, ProjectRequest } from '../../../source/changes/compose/types.ts';
import type { ActionDependencies } from '../../../source/systems/contract/actions/types.ts';
import { withActionDependencies } from '../../helpers/action-dependencies.ts';
import { applyRequest } from '../apply.ts';
import '../../setup/fixed-seed.ts';
import { createProject, job, type OwnProject, server, variable } from './own-project.ts';

const serviceShape = fc.record({
  isJob: fc.constantFrom(false, false, true),
  profile: fc.constantFrom(null, null, null, 'tools', 'debug'),
  scale: fc.constantFrom(1, 1, 2),
  dependencies: fc.array(fc.record({ pick: fc.nat(), restart: fc.constantFrom(false, false, true) }), { maxLength: 2 }),
});
const stepShape = fc.record({
  /** What the user does first, behind paws-top's back. */
  before: fc.constantFrom('edit', 'edit', 'stop', 'rm --stop --force'),
  disturbed: fc.nat(),
  action: fc.constantFrom('start', 'start-service', 'apply', 'up', 'recreate'),
  target: fc.nat(),
});
const projectShape = fc.record({
  services: fc.array(serviceShape, { minLength: 3, maxLength: 5 }),
  steps: fc.array(stepShape, { minLength: 5, maxLength: 5 }),
});
const shapes = await fc.sample(fc.noBias(projectShape), { numRuns: Number(process.env.PAWS_TEST_RUNS ?? 1) });
type Shape = (typeof shapes)[number];

const flag = { FLAG: 'on' };

function defineServices({ services }: Shape): object {
  const definitions = services.map(({ isJob, profile, dependencies }, index) => {
    const entries = (index === 0 ? [] : dependencies).map(({ pick, restart }) => {
      const other = services[pick % index];
      const condition = other?.isJob ? 'service_completed_successfully' : 'service_started';
      return [
        `s${pick % index}`,
        { condition, restart, required: other?.profile === null || other?.profile === profile },
      ];
    });
    const environment = { FLAG: variable('FLAG:-off') };
    return [
      `s${index}`,
      {
        ...(isJob ? job : server),
        network_mode: 'none',
        profiles: profile === null ? [] : [profile],
        environment,
        depends_on: Object.fromEntries(entries),
      },
    ];
  });
  // No step disturbs this one, so the project always has a container and both profiles.
  const anchor = { ...server, network_mode: 'none', environment: { FLAG: variable('FLAG:-off') } };
  return { ...Object.fromEntries(definitions), anchor, extra: { ...anchor, profiles: ['tools', 'debug'] } };
}

const requests: Readonly<Record<Shape['steps'][number]['action'], (service: string) => ProjectRequest>> = {
  start: () => ({ services: null, starts: 'all', replaces: 'none' }),
  'start-service': (service) => ({ services: [service], starts: 'all', replaces: 'none', repeatsJobs: true }),
  apply: () => ({ services: null, starts: 'new', replaces: 'changed' }),
  up: () => ({ services: null, starts: 'all', replaces: 'changed', values: 'update' }),
  recreate: (service) => ({ services: [service], starts: 'all', replaces: 'all', repeatsJobs: true }),
};

type Promised = Pick<PlannedChange, 'container' | 'service' | 'kind' | 'outcome'>;
async function change(dependencies: ActionDependencies, request: ProjectRequest): Promise<readonly Promised[]> {
  const { applied } = await applyRequest(dependencies, {
    kind: 'services',
    services: request.services,
    options: request,
    awaits: 'started',
  });
  return applied.flatMap(({ plan }) => plan.changes);
}

function toEvents(
  project: OwnProject,
  changes: readonly Promised[],
  running: readonly string[],
): Record<string, string> {
  const entries = changes.map(({ container, kind, outcome }) => {
    const name = container.replace(`${project.name}-`, '');
    const happens = {
      create: kind === 'create' || kind === 'replace',
      destroy: kind === 'remove' || kind === 'replace',
      kill: running.includes(name),
      start: outcome !== 'stopped',
    };
    return [
      name,
      Object.entries(happens)
        .filter(([, isExpected]) => isExpected)
        .map(([type]) => type)
        .join(' '),
    ];
  });
  return Object.fromEntries(entries);
}

test.each(shapes)('project %#: five actions do exactly what their plans say', { timeout: 300_000 }, async (shape) => {
  const project = createProject({
    'compose.yaml': { services: defineServices(shape) },
    'compose.override.yaml': { services: {} },
  });
  onTestFinished(project.remove, 60_000);
  const services = shape.services.map((service, index) => ({ ...service, name: `s${index}` }));
  const started = services.filter(({ profile }) => profile === null);
  const scales = started.filter(({ isJob }) => !isJob).map(({ name, scale }) => ` --scale ${name}=${scale}`);
  await project.compose(`up -d${scales.join('')}`, flag);
  await Promise.all(started.filter(({ isJob }) => isJob).map(({ name }) => project.waitForExit(name)));

  // Only a value that paws-top has seen in a shell is kept.
  expect((await project.paws('up . --service anchor', flag)).code).toBe(0);

  const edits: Record<string, object> = {};
  await withActionDependencies(async (dependencies) => {
    for (const [index, step] of shape.steps.entries()) {
      const disturbed = `s${step.disturbed % services.length}`;
      if (step.before === 'edit') {
        edits[disturbed] = index % 2 === 0 ? { environment: { EDIT: index } } : { stop_grace_period: `${index}s` };
        project.write('compose.override.yaml', { services: edits });
      } else await project.compose(`${step.before} ${disturbed}`, flag);

      const request = requests[step.action](`s${step.target % services.length}`);
      const running = await project.running();
      const { result: changes, events } = await project.watch(() => change(dependencies, request));
      const message = JSON.stringify({ index, shape });
      expect(events, message).toEqual(toEvents(project, changes, running));

      // The plan itself must be right too: it shrinks no service, and keeps the shell's value.
      expect(
        changes.filter(({ kind }) => kind === 'remove'),
        message,
      ).toEqual([]);
      expect(new Set((await dependencies.containers()).map(({ env }) => env.FLAG)), message).toEqual(new Set(['on']));
    }
  }, project.name);
});

import { completeCalls, writeExplicitCalls } from '../../../source/changes/compose/calls.ts';
import type { PreparedChange } from '../../../source/changes/compose/prepare.ts';
import { selectServices } from '../../../source/changes/compose/select.ts';
import { policyOf } from '../../../source/changes/included/policy.ts';
import { planProfile as plan } from '../../../source/changes/plan/profile.ts';
import type { ProfileInput } from '../../../source/changes/profile/input.ts';
import { servicesToStart } from '../../../source/changes/profile/selection.ts';
import { toProfilePlan } from '../../../source/commands/stack/profile-text.ts';
import { inferActiveProfile } from '../../../source/platform/compose/active-profile.ts';
import { servicesInProfile } from '../../../source/platform/compose/compose-file.ts';
import { projectWith, serviceWith } from '../compose/facts.ts';

export type StackFacts = Pick<
  ProfileInput,
  'systems' | 'project' | 'stackState' | 'containers' | 'settings' | 'savedMemoryUsage' | 'availableBytes' | 'blockers'
> & {
  /** The service that is in the way of the start. */
  readonly holder?: string;
};

/** Plans a switch to one profile, for a stack whose services have their images and no dependencies. */
export function planProfile(stack: StackFacts, profile: string) {
  const { project, containers } = stack;
  const wanted = servicesInProfile(project.file, profile);
  const names = servicesToStart(wanted, containers).map(({ name }) => name);
  const facts = projectWith(names.map((name) => serviceWith(name, [])));
  const request = { services: names, starts: 'all', replaces: 'none' } as const;
  const draft = { facts, request, selection: selectServices(facts, request) };
  const work = { needsCreation: true, started: facts.services, resumed: [], restarted: [] };
  const calls = completeCalls(draft, writeExplicitCalls(draft), work);
  const changes = names.map(
    (service) => ({ container: service, service, kind: 'create', outcome: 'runs', differences: [] }) as const,
  );
  const leaving = project.file.services.filter((service) => !wanted.includes(service)).map(({ name }) => name);
  const departures = containers
    .filter(({ service }) => leaving.includes(service))
    .map((container) => ({ ...container, makesWay: container.service === stack.holder }));
  const active = inferActiveProfile(
    project.file,
    containers.map(({ service }) => service),
  ).profile;
  const policy = policyOf(project);
  const change = {
    plan: {
      changes,
      possibleChanges: [],
      absentJobs: [],
      calls,
      effects: [],
      losses: [],
      table: { rows: [], sentences: [] },
    },
    launch: { project },
    inputs: [{ project, values: {} }],
    ...{ facts, request, policy },
  } as unknown as PreparedChange;
  const planned = plan(
    {
      ...stack,
      kind: 'profile',
      running: [],
      request: { kind: 'profile', profile, options: {} },
      activeProfiles: active === null ? [] : [active],
      selection: { profiles: [profile], profilesOff: [], effects: [] },
      staying: wanted,
      start: names.length === 0 ? null : { change, interruptions: [], successors: null, blockers: [] },
      ...{ policy, departures, temporary: [], undecided: [], portChoices: [] },
    },
    {},
  );
  const { losses, table } = planned;
  return {
    ...toProfilePlan({ ...planned, judgement: { dangers: [], warnings: [] } }, () => false),
    dialog: { losses, table },
  };
}

import { completeCalls, writeExplicitCalls } from '../../../source/actions/project/calls.ts';
import { type ProfilePlan, planProfileChange } from '../../../source/actions/project/profile/plan.ts';
import { type ProfilePlanInput, servicesToStart } from '../../../source/actions/project/profile/plan-input.ts';
import { selectServices } from '../../../source/actions/project/select.ts';
import { inferActiveProfile } from '../../../source/platform/compose/active-profile.ts';
import { servicesInProfile } from '../../../source/platform/compose/compose-file.ts';
import { formatComposeCommand } from '../../../source/platform/compose/project/config.ts';
import { projectWith, serviceWith } from '../project/facts.ts';

export type StackFacts = Omit<ProfilePlanInput, 'activeProfiles' | 'selection' | 'start' | 'staying' | 'departures'> & {
  /** The service that is in the way of the start. */
  readonly holder?: string;
};

/** Plans a switch to one profile, for a stack whose services have their images and no dependencies. */
export function planProfile(stack: StackFacts, profile: string): ProfilePlan {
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
  return planProfileChange(
    {
      ...stack,
      activeProfiles: active === null ? [] : [active],
      selection: { profiles: [profile], profilesOff: [], effects: [] },
      staying: wanted,
      departures,
      start: {
        project: project.name,
        changes,
        staying: wanted.map(({ name }) => name),
        departures,
        reconnections: [],
        possibleChanges: [],
        offeredJobs: [],
        absentJobs: [],
        calls,
        commands: calls.map(({ profiles, args, services }) =>
          formatComposeCommand(project, profiles, [...args, ...services]),
        ),
        effects: [],
        losses: [],
        table: { rows: [], sentences: [] },
        blockers: [],
      },
    },
    profile,
  );
}

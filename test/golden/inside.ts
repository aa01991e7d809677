/**
 * Produces user-visible output that the CLI cannot produce without an engine. This is the only golden test helper that
 * imports source modules, so moving a module changes one line here and leaves the golden files unchanged.
 */

import { join } from 'node:path';
import { createActionController } from '../../source/actions/actions.ts';
import { loadActionCatalogue } from '../../source/actions/catalogue.ts';
import { profileActions } from '../../source/actions/changes/profiles.ts';
import { loadSystemOperations } from '../../source/changes/operable-systems.ts';
import { formatDoctorOutput } from '../../source/commands/doctor/doctor.ts';
import { runDrills } from '../../source/commands/drill/drill.ts';
import { formatProfilePlan } from '../../source/commands/stack/profile-text.ts';
import { doctorChecks } from '../../source/doctor/checks.ts';
import { evaluateChecks } from '../../source/doctor/diagnose.ts';
import { createDrillController } from '../../source/drills/controller.ts';
import { applicableDrills } from '../../source/drills/plan/choose.ts';
import { emptyDrillFacts } from '../../source/drills/plan/facts.ts';
import { planDrill } from '../../source/drills/plan/plan.ts';
import type { DrillRunner } from '../../source/drills/runner.ts';
import type { Snapshot } from '../../source/model/snapshot.ts';
import type { StackState } from '../../source/model/view.ts';
import { createEventLog } from '../../source/monitor/event-log.ts';
import { openRecording } from '../../source/monitor/recording/recording.ts';
import type { ComposeFile } from '../../source/platform/compose/compose-file.ts';
import { assessSnapshot } from '../../source/stack/assess.ts';
import { type DiffBaseline, eventsBetween } from '../../source/stack/differences.ts';
import type { Action, ActionTarget } from '../../source/systems/contract/actions/types.ts';
import type { JournalEntry } from '../../source/systems/contract/drills/types.ts';
import { clusterTarget, fakeActionDependencies, serviceTarget } from '../actions/fake-dependencies.ts';
import { fakePatroni } from '../actions/fake-patroni.ts';
import { planProfile } from '../changes/profile/plan-profile.ts';
import { healthyMachine, machineProblemCases } from '../doctor/machine-cases.ts';
import { stackCases } from '../doctor/stack-cases.ts';
import { parseComposeFile } from '../helpers/compose-file.ts';
import { includedProjectWith } from '../helpers/fake-compose.ts';
import { defaultFlagsOf } from '../helpers/flags.ts';
import { fullStack } from '../platform/containers.ts';
import { openScreen, viewOf } from '../ui/screens/screen.ts';

const catalogue = await loadActionCatalogue();
const systems = await loadSystemOperations();

export type { Snapshot };

/** Loads a recording's snapshots, oldest first, and its recorded events. */
export function loadRecording(file: string) {
  const { past, events, close } = openRecording(join(import.meta.dirname, file));
  const snapshots: Snapshot[] = [];
  for (let at = past.range?.from ?? null; at !== null; at = past.adjacentTime(at, 1)) {
    const snapshot = past.snapshotAt(at);
    if (snapshot !== null) snapshots.push(snapshot);
  }
  close();
  return { snapshots, events };
}

/** Derives the events for a sequence of snapshots. */
export function eventsFromSnapshots(snapshots: readonly Snapshot[]) {
  const log = createEventLog();
  let before: DiffBaseline | null = null;
  for (const snapshot of snapshots) {
    const { events, known } = eventsBetween(before, assessSnapshot(snapshot), snapshot.at);
    log.add(events, snapshot.at, () => snapshot.at);
    before = known;
  }
  return log.events;
}

const runner: DrillRunner = {
  plan: (drill, stackState) => planDrill(drill, stackState, { ...emptyDrillFacts, netem: true, etcdElectionMs: 1_000 }),
  facts: () => emptyDrillFacts,
  refresh: async () => {},
  run: () => Promise.reject(new Error('the golden tests do not run drills')),
};

/** Returns the output of `drill ID --dry-run` for the given `ids`, or for all drills available on this stack. */
export async function plansOn(
  snapshot: Snapshot,
  options: { readonly json: boolean; readonly ids?: readonly string[] },
) {
  const stackState = { snapshot, report: assessSnapshot(snapshot) };
  const monitor = {
    latest: () => stackState,
    until: async () => stackState,
    refresh: async () => {},
    stop: async () => {},
  };
  const written: string[] = [];
  for (const id of options.ids ?? applicableDrills(stackState).map((drill) => drill.id)) {
    await runDrills({
      flags: { ...defaultFlagsOf('drill'), dryRun: true, json: options.json },
      args: [id],
      runner,
      monitor,
      stdout: { write: async (text) => void written.push(text) },
      stderr: { write: () => {} },
      confirm: null,
      signal: new AbortController().signal,
    });
  }
  return written.join('\n');
}

/** Lists the distinct reasons that block drills in these snapshots, each with the first drill that reports it. */
export function drillBlockersIn(snapshots: readonly Snapshot[]): string {
  const left = { drill: 'cascade', what: 'kill of etcd1' } as JournalEntry;
  const busy = { ...emptyDrillFacts, netem: false, journal: [left], running: { pid: 1, drill: 'cascade' } };
  const entries = new Map<string, string>();
  for (const [index, snapshot] of snapshots.entries()) {
    const stackState = { snapshot, report: assessSnapshot(snapshot) };
    for (const drill of applicableDrills(stackState)) {
      const { missing } = planDrill(drill, stackState, index === 0 ? busy : emptyDrillFacts);
      for (const text of missing) if (!entries.has(text)) entries.set(text, drill.id);
    }
  }
  return [...entries].map(([text, id]) => `${id}: ${text}\n`).join('');
}

const services = [
  'backend',
  ...['etcd', 'patroni', 'redis', 'sentinel'].flatMap((name) => [1, 2, 3].map((n) => name + n)),
];
const core = new Set(['etcd1', 'etcd2', 'etcd3', 'patroni1', 'redis1']);
const serviceLine = (name: string) =>
  `  ${name}: {image: x, mem_limit: 192m, profiles: [full${core.has(name) ? ', minimal' : ''}]}\n`;
const composeFile = parseComposeFile(`services:\n${services.map(serviceLine).join('')}`, {}) as ComposeFile;

/** Returns the output of `profile NAME --dry-run` for changing this stack to the minimal and the full profile. */
export const profilePlansOn = (snapshot: Snapshot): string =>
  ['minimal', 'full']
    .map((wanted) => {
      const plan = planProfile(
        {
          systems,
          project: includedProjectWith(composeFile),
          stackState: { snapshot, report: assessSnapshot(snapshot) },
          containers: snapshot.containers.map((one) => ({ ...one, service: one.service ?? one.name })),
          settings: {},
          savedMemoryUsage: {},
          availableBytes: 2 ** 32,
          blockers: [],
        },
        wanted,
      );
      return formatProfilePlan(plan, { color: false, ascii: false, width: 120 });
    })
    .join('\n');

const menu = /^.*(Actions|Profiles|Failure drills) ──[\s\S]*/m;

/** Returns the menu that each key sequence opens, without the surrounding screen. */
export async function menusOn(snapshot: Snapshot, all: readonly string[]): Promise<string> {
  const actions = createActionController({
    builtInActions: () => catalogue,
    open: async () => ({ dependencies: fakeActionDependencies(snapshot).dependencies, close: async () => {} }),
    loadProfileActions: async () => profileActions({ file: composeFile, isShipped: true }),
    assertMayChange: async () => {},
    findBlocker: async () => null,
    logEvent: () => {},
    now: () => snapshot.at,
  });
  const plans = (stackState: StackState) => applicableDrills(stackState).map((drill) => runner.plan(drill, stackState));
  const drills = createDrillController({
    open: async () => ({
      runner,
      plans,
      hold: async () => {},
      apps: async () => [],
      heal: async () => [],
      abandonedEntries: async () => [],
    }),
    abandonedEntries: [],
    perSecond: 20,
  });
  const screen = await openScreen({ size: [170, 60], view: viewOf(snapshot), actions, drills });
  const entries: string[] = [];
  for (const keys of all) {
    screen.type(keys);
    const shown = await screen.until((text) => menu.test(text) && !/loading|looking for|checking which/.test(text));
    const lines =
      menu
        .exec(shown)?.[0]
        .split('\n')
        .filter((line) => !/^│ +│$/.test(line)) ?? [];
    entries.push(`── ${keys}\n${lines.join('\n')}\n`);
    screen.type('\x1b');
    await screen.until((text) => !menu.test(text));
  }
  return entries.join('\n');
}

/**
 * Returns each action's preview for each of its targets, using the first snapshot in which the action is available.
 * Previews that differ only in the target's name are listed once.
 */
export async function previewsOn(snapshots: readonly Snapshot[]): Promise<string> {
  const { access } = await fakePatroni({ config: { ttl: 20, postgresql: { parameters: {} } } });
  const mounts = ['/var/lib/etcd', '/var/lib/postgresql', '/data'].map((destination) => ({
    destination,
    type: 'volume',
    name: 'data',
  }));
  const containers = fullStack().map((details) => ({ ...details, mounts }));
  const stacks = snapshots.map((snapshot) => fakeActionDependencies(snapshot, { access, composeFile, containers }));
  const entries = new Map<string, string>();
  for (const action of catalogue) {
    for (const target of targetsOf(action)) {
      const worked = stacks.find(
        ({ runContext }) => action.unavailable(target, runContext([target]).stackState) === null,
      );
      if (worked === undefined) continue;
      const answer = action.id === 'patroni.edit' ? 'max_connections = 60' : '/a-file';
      const input = action.prompt === null ? '' : answer;
      const previewLines = await action.preview({ ...worked.runContext([target]), input }).then(
        ({ effects, measurements = [], commands, diff, choices, refused }) => [
          ...(refused === null ? [] : [`unavailable: ${refused}`]),
          ...[...effects, ...measurements].map((text) => `- ${text}`),
          ...commands.map((text) => `$ ${text}`),
          ...diff.map(({ sign, text }) => `${sign} ${text}`),
          ...choices.map(({ id, label }) => `› ${id}: ${label}`),
        ],
        (error: Error) => [`unavailable: ${error.message}`],
      );
      const text = [`${action.id} ${target.name}`, ...previewLines].join('\n  ');
      const same = text.replaceAll(target.name, 'NAME');
      if (!entries.has(same)) entries.set(same, text);
    }
  }
  return `${[...entries.values()].join('\n\n')}\n`;
}

function targetsOf({ scope, system }: Action): readonly ActionTarget[] {
  if (scope === 'stack' || scope === 'profile') return [{ name: 'paws', system: null, member: null, container: null }];
  if (scope === 'cluster')
    return system === null
      ? (['etcd', 'patroni', 'redis', 'sentinel'] as const).map(clusterTarget)
      : [clusterTarget(system)];
  return services
    .map(serviceTarget)
    .filter((target) => scope === 'container' || target.system === (system ?? target.system));
}

/** Returns the doctor's findings for all the unhealthy cases in its tests. */
export function diagnoses(): string {
  const { machine, engine } = healthyMachine;
  const when = { at: 0, tookMs: 1_000 };
  const unhealthyFacts = [
    ...stackCases.map(({ facts }) => ({ ...facts, machine, engine })),
    ...machineProblemCases.map(({ facts }) => facts),
  ];
  const found = unhealthyFacts.flatMap((facts) => evaluateChecks(facts, doctorChecks, when).findings);
  const findings = [...new Map(found.map((finding) => [JSON.stringify(finding), finding])).values()];
  const diagnosis = evaluateChecks(healthyMachine, doctorChecks, when);
  const text = formatDoctorOutput({ ...diagnosis, findings }, { color: false, ascii: false, width: 120 });
  return `${text}\n\n${JSON.stringify({ ...diagnosis, findings: findings.slice(0, 2) }, null, 2)}\n`;
}

/** Connects the screen's features, such as drills, actions, consoles and logs, to the code that implements them. */

import { isDeepStrictEqual } from 'node:util';
import { ignoreError } from '../base/debug.ts';
import { StackError } from '../base/errors.ts';
import { enableOptimizingCompiler } from '../base/low-memory.ts';
import type { SystemName } from '../base/topology.ts';
import { includedStackName } from '../base/topology.ts';
import type { ScreenWatch } from '../compose-watch/screen.ts';
import { readComposeFlags, setComposeFlags, startAddressPrefix } from '../config/startup.ts';
import type { StackScope } from '../drills/plan/scope.ts';
import { createServiceReader } from '../evidence/services/reader.ts';
import type { LogPipeline } from '../logs/types.ts';
import type { MemberAccess } from '../model/access.ts';
import type { DrillReason } from '../model/drills/report.ts';
import { createStore } from '../monitor/store.ts';
import { createTimeTravel } from '../monitor/time-travel.ts';
import type { Monitor } from '../monitor/types.ts';
import { platformTraitsAt } from '../platform/address.ts';
import type { AttachController } from '../rehearsal/attach/types.ts';
import { systemNames, systemOfMember } from '../systems/by-system.ts';
import type {
  ConnectionStringSource,
  ConsoleFinder,
  PasswordPrompts,
} from '../systems/contract/actions/console-types.ts';
import type { Action, ActionController } from '../systems/contract/actions/types.ts';
import type { Doctor } from '../systems/contract/diagnosis/check.ts';
import type { DrillController, DrillMonitor, JournalEntry } from '../systems/contract/drills/types.ts';
import type { Checkout, CheckoutStore, StackSwitcher, UiDependencies } from '../ui/dependencies.ts';
import { defaultRate, type ScreenFlags, terminalNotificationKinds } from './flags.ts';
import { createRecordingControls, stopRecordingOnExit } from './recording/recording-controls.ts';

export type ScreenDependenciesOptions = {
  readonly flags: ScreenFlags;
  readonly env: NodeJS.ProcessEnv;
  readonly program: readonly string[];
  readonly version: string;
  readonly monitor: Monitor;
  /** Faults that an earlier run left behind. */
  readonly leftoverFaults: readonly JournalEntry[];
  readonly openDrillMonitor: (flags: ScreenFlags) => Promise<DrillMonitor>;
};

export type ScreenDependencies = {
  readonly dependencies: Partial<UiDependencies>;
  readonly notify: (typeof terminalNotificationKinds)[number] | null;
  readonly mouse: boolean;
  /** Stops background work when the TUI exits, and prints the outcome. */
  readonly close: (print: (line: string) => void) => Promise<void>;
};

const warningEvent = { source: 'paws-top', subject: null, level: 'warning', code: 'monitor.warning' } as const;

/** Creates the TUI's features other than monitoring. Each loads its modules and connects on first use. */
export async function createScreenDependencies(options: ScreenDependenciesOptions): Promise<ScreenDependencies> {
  const { flags, env, monitor, version } = options;
  const project = () => projectNameOf(options);
  const drills = flags.readOnly ? null : await createScreenDrills(options);
  let logs: LogPipeline | null = null;
  const recording = createRecordingControls({ env, store: monitor.store, project, version, now: Date.now });
  // `--notify` names at most one way to notify in the terminal. Its other values are receivers of alerts.
  const notify = terminalNotificationKinds.find((notice) => flags.notify.includes(notice)) ?? null;
  const hasAlertReceivers = flags.notify.some((channel) => channel !== notify);
  const stopAlerts = hasAlertReceivers ? await startAlerts(options) : null;

  // Send warnings to the timeline only from here on, because loading the alert receivers may still prompt the user.
  const { redirectWarnings } = await import('../base/warnings.ts');
  redirectWarnings((text) => monitor.addEvent({ ...warningEvent, at: Date.now(), text }));

  const getFileWatcher = flags.readOnly ? () => null : loadFileWatcherIfDeclared(options);
  schedulePastEventsLoad(options);
  if (flags.host === undefined) suggestAddressesIfNothingIsFound(options);

  return {
    dependencies: {
      drills,
      actions: drills === null ? null : await createScreenActions(options, drills, getFileWatcher),
      attach: flags.readOnly ? null : createLazyAttachController(options),
      ...(await createScreenConsoles(options)),
      doctor: await createScreenDoctor(options),
      passwords: createPasswordPrompts(monitor),
      async logs() {
        enableOptimizingCompiler(); // a flood of log lines is the one job that is limited by CPU
        const { createScreenLogPipeline } = await import('./logs/logs-screen.ts');
        logs ??= createScreenLogPipeline(flags, env, () => project() || null);
        return logs;
      },
      services: createServiceReader(monitor),
      timeTravel: createTimeTravel(monitor),
      recording,
      isByAddress: flags.config !== undefined || flags.host?.startsWith(startAddressPrefix) === true,
      readOtherFolder: monitor.readOtherFolder,
      checkout: followCheckout(options),
      addressTitle: await findAddressTitle(flags.host),
      stacks: platformTraitsAt(flags.host).canListStacks ? createLazyStackSwitcher(options) : null,
    },
    notify,
    mouse: flags.mouse,
    async close(print) {
      logs?.close();
      await Promise.all([stopRecordingOnExit(recording, print), stopAlerts?.(), getFileWatcher()?.close(print)]);
    },
  };
}

/** Looks at the project's folder after each poll, so that a switch of the branch needs no timer of its own. */
function followCheckout({ env, monitor }: ScreenDependenciesOptions): CheckoutStore {
  const store = createStore<Checkout>();
  let git: typeof import('../platform/git.ts') | undefined;
  let lastStamp = '';

  async function update(): Promise<void> {
    const folder = monitor.readFolder();
    if (folder === null) return;
    git ??= await import('../platform/git.ts');
    const stamp = `${folder} ${git.readHeadStamp(env, folder)}`;
    if (stamp === lastStamp) return;

    lastStamp = stamp;
    const next = { folder: git.nameCheckout(env, folder), branch: await git.readBranch(env, folder) };
    if (stamp === lastStamp && !isDeepStrictEqual(next, store.get())) store.publish(next);
  }

  monitor.store.subscribe(() => void update().catch(ignoreError('read the branch')));
  return store;
}

async function startAlerts(options: ScreenDependenciesOptions): Promise<() => Promise<void>> {
  const { startBackgroundNotifiers } = await import('./metrics/notifiers.ts');
  return startBackgroundNotifiers(options.monitor, options);
}

/** Every feature that changes the stack, or reveals its passwords, begins with this. @throws StackError */
async function assertMayChange(options: ScreenDependenciesOptions, action?: Action): Promise<void> {
  const screenStack = await import('./target/screen-stack.ts');
  return screenStack.assertMayChange(options, action);
}

const findRefusal = (options: ScreenDependenciesOptions): Promise<DrillReason | null> =>
  assertMayChange(options).then(
    () => null,
    (error: unknown) => {
      if (!(error instanceof StackError)) throw error;
      return { code: error.code, text: error.message };
    },
  );

/** Creates the controller that traces or rehearses a running container. It loads and connects on first use. */
function createLazyAttachController(options: ScreenDependenciesOptions): AttachController {
  const open = memoizeUnlessFailed(async () => {
    const { openAttachController } = await import('./trace/attach-controller.ts');
    return openAttachController(options, () => projectNameOf(options) || null);
  });
  const openIfAllowed = (): Promise<AttachController> => assertMayChange(options).then(open);
  return {
    plan: async (...args) => (await openIfAllowed()).plan(...args),
    attach: async (...args) => (await openIfAllowed()).attach(...args),
    canRehearse: async () => (await openIfAllowed()).canRehearse(),
    rehearse: async (...args) => (await openIfAllowed()).rehearse(...args),
  };
}

/** Loads the switcher on the first `list`, which always comes before `restartOnExit`. */
function createLazyStackSwitcher(options: ScreenDependenciesOptions): StackSwitcher {
  let switcher: StackSwitcher | undefined;
  return {
    async list() {
      const { createStackSwitcher } = await import('./stack-switcher.ts');
      const offersCurrent = (await findRefusal(options)) !== null;
      switcher = createStackSwitcher(options.flags, options.env, projectNameOf(options), { offersCurrent });
      return switcher.list();
    },
    restartOnExit: (flags) => switcher?.restartOnExit(flags),
  };
}

/** Returns the project name, or '' if no stack has been found yet. */
const projectNameOf = ({ flags, monitor }: ScreenDependenciesOptions): string =>
  flags.project ?? monitor.store.get()?.snapshot.stack ?? '';

/** Returns the options that select the stack for drills and actions. */
function buildStackOptions(options: ScreenDependenciesOptions, project = projectNameOf(options)) {
  const { flags, env, program } = options;

  const openDrillMonitor = async (scope?: StackScope) => {
    const drillMonitor = await options.openDrillMonitor({ ...flags, ...scope, project });
    await drillMonitor.refresh();
    return drillMonitor;
  };

  return { host: flags.host ?? null, env, project, cluster: flags.cluster ?? null, program, openDrillMonitor };
}

/** Time allowed for rendering the first data, in ms. */
const firstRenderMs = 500;

/** Loads past events into the timeline after the first data is shown, since they are not urgent. Errors are ignored. */
function schedulePastEventsLoad({ flags, env, monitor }: ScreenDependenciesOptions): void {
  async function loadPastEvents(): Promise<void> {
    const { backfillLastHourOfEvents } = await import('./events/events-backlog.ts');
    return backfillLastHourOfEvents(monitor, { host: flags.host ?? null, env });
  }

  const unsubscribe = monitor.store.subscribe(() => {
    if ((monitor.store.get()?.events.length ?? 0) === 0) return;
    unsubscribe();
    setTimeout(() => void loadPastEvents().catch(ignoreError('load past events')), firstRenderMs).unref();
  });
}

/** If there is no stack, adds one hint to the timeline on how to start paws-top with the user's database addresses. */
function suggestAddressesIfNothingIsFound({ env, monitor }: ScreenDependenciesOptions): void {
  const unsubscribe = monitor.store.subscribe(async () => {
    const { stack, verdict } = monitor.store.get()?.report ?? {};
    if (stack) return unsubscribe();
    if (verdict?.reasons[0]?.code !== 'engine.nothing-to-watch') return;

    unsubscribe();
    const { suggestAddresses } = await import('../platform/static/env-addresses.ts');
    monitor.addEvent({ ...warningEvent, at: Date.now(), text: await suggestAddresses(env) });
  });
}

/** Returns a getter for the file watcher, which is null until the project is seen to declare `develop.watch`. */
function loadFileWatcherIfDeclared(options: ScreenDependenciesOptions): () => ScreenWatch | null {
  const { flags, env, monitor } = options;
  let watch: ScreenWatch | null = null;
  const unsubscribe = monitor.store.subscribe(async () => {
    if (monitor.store.get()?.snapshot.project?.watchableServices === undefined) return;

    unsubscribe();
    const [{ ScreenWatch }, { connectPlatform }] = await Promise.all([
      import('../compose-watch/screen.ts'),
      import('../platform/connect.ts'),
    ]);
    watch = new ScreenWatch({
      env,
      monitor,
      connect: () => connectPlatform({ host: flags.host ?? null, env }),
      async openDependencies(project) {
        const { openActionDependencies } = await import('./action-dependencies.ts');
        return openActionDependencies({
          ...buildStackOptions(options, project),
          assertMayChange: async () => (await import('./target/screen-stack.ts')).permitPlan(options),
          composeFile: flags.composeFile ?? null,
        });
      },
    });
  });
  return () => watch;
}

async function createScreenDrills(options: ScreenDependenciesOptions): Promise<DrillController> {
  const { monitor, leftoverFaults } = options;
  const { createDrillController } = await import('../drills/controller.ts');
  return createDrillController({
    abandonedEntries: leftoverFaults,
    perSecond: defaultRate,
    open: async () => {
      const [{ openDrillContext }, { createDrillControllerDependencies }] = await Promise.all([
        import('./drill/drill-context.ts'),
        import('./drill/drill-dependencies.ts'),
      ]);
      const stack = { ...buildStackOptions(options), stackState: () => monitor.store.get() };
      const opened = await openDrillContext({ ...stack, findRefusal: () => findRefusal(options) });
      return createDrillControllerDependencies({ ...stack, ...opened });
    },
  });
}

/**
 * Loads the general actions after the first poll, and each system's actions when that system first appears. Returns a
 * function that lists the actions that have loaded so far.
 */
export function followActionCatalogue(store: Monitor['store']): () => readonly Action[] {
  let catalogue: readonly Action[] = [];
  let seenSystems: readonly SystemName[] | null = null;

  async function load(names: readonly SystemName[]): Promise<void> {
    const { loadActionCatalogue } = await import('../actions/catalogue.ts');
    const actions = await loadActionCatalogue(names);
    // Discard the result if another system has appeared meanwhile, because a newer load is then under way.
    if (names === seenSystems) catalogue = actions;
  }

  store.subscribe(() => {
    const snapshot = store.get()?.snapshot;
    const isPresent = (name: SystemName) =>
      snapshot?.[name] != null || snapshot?.containers.some(({ role }) => role === name);
    const names = systemNames.filter((name) => seenSystems?.includes(name) || isPresent(name));
    if (names.length === seenSystems?.length) return;
    seenSystems = names;
    void load(names);
  });
  return () => catalogue;
}

/** Returns a function that lists the actions that have loaded so far and that the platform supports. */
function loadBuiltInActionsLazily(monitor: Monitor): () => readonly Action[] {
  const listCatalogue = followActionCatalogue(monitor.store);
  let memberActions: readonly Action[] = [];

  // Members without containers can be stopped and started only if the user's members file has commands for that.
  const unsubscribeFromFaults = monitor.store.subscribe(() => {
    const { state, faults } = monitor.store.get()?.snapshot.engine ?? {};
    if (state !== 'connected') return;

    unsubscribeFromFaults();
    if (!faults?.usesCommands) return;

    void import('../actions/member-actions.ts').then(({ listMemberActions }) => {
      memberActions = listMemberActions(faults.kinds);
    });
  });

  return () => {
    const catalogue = listCatalogue();
    // `lacks` lists the capabilities that the platform does not have. It is absent if the platform has all of them.
    const lacks = monitor.store.get()?.snapshot.engine.lacks;
    if (lacks === undefined) return catalogue;
    return [...memberActions, ...catalogue.filter(({ needs }) => needs === undefined || !lacks.includes(needs))];
  };
}

async function createScreenActions(
  options: ScreenDependenciesOptions,
  drills: DrillController,
  getFileWatcher: () => ScreenWatch | null,
): Promise<ActionController> {
  const { createActionController } = await import('../actions/actions.ts');
  const { flags, monitor } = options;
  // If no stack was found, use the included stack's name, because the only available action is to start it.
  const currentStack = (): string => projectNameOf(options) || includedStackName(options.env);

  async function selectComposeFile(composeFile: string): Promise<void> {
    setComposeFlags(options.env, { ...readComposeFlags(options.env), composeFile });
    await monitor.refresh({ rediscovers: true });
  }

  const listActions = loadBuiltInActionsLazily(monitor);
  return createActionController({
    currentStack,
    assertMayChange: (action) => assertMayChange(options, action),
    builtInActions: () => getFileWatcher()?.extend(listActions()) ?? listActions(),
    now: Date.now,
    logEvent: (text, subject, level, code, ends) => {
      const system = subject === null ? null : systemOfMember(monitor.store.get()?.snapshot ?? null, subject);
      // Mark the start of an action as the cause of the container events that follow.
      const mark = code === 'action.started' ? ({ mark: 'cause', by: `action ${text}` } as const) : {};
      const details = { code, ...mark, ...(ends === undefined ? {} : { ends }) };
      monitor.addEvent({ at: Date.now(), source: 'paws-top', system, subject, level, text, ...details });
    },
    async open() {
      const { openActionDependencies } = await import('./action-dependencies.ts');
      return openActionDependencies({
        ...buildStackOptions(options, currentStack()),
        assertMayChange: async () => (await import('./target/screen-stack.ts')).permitPlan(options),
        composeFile: flags.composeFile ?? null,
        selectComposeFile: flags.composeFile === undefined ? selectComposeFile : undefined,
      });
    },
    async loadProfileActions(dependencies) {
      // A platform with its own deployer, such as Kubernetes, does not use Compose and so has no profiles.
      if (dependencies.platform.deployer !== undefined) return [];
      const { profileActions } = await import('../actions/changes/profiles.ts');
      return profileActions(await dependencies.composeProject());
    },
    async findBlocker(dependencies) {
      const drill = drills.progress.get();
      if (drill !== null && drill.stage !== 'done')
        return `drill ${drill.plan.drill.id} is running: wait for it to finish`;
      const [pendingChange] = await dependencies.pendingChanges();
      return pendingChange ?? null;
    },
  });
}

async function findAddressTitle(host: string | undefined): Promise<string | null> {
  if (!host?.startsWith(startAddressPrefix)) return null;
  const { describeStartAddress } = await import('../config/start-address.ts');
  return describeStartAddress(host);
}

/** Consoles can change data, so --read-only disables them. Connection strings and sessions only read, and stay enabled. */
async function createScreenConsoles(
  options: ScreenDependenciesOptions,
): Promise<Pick<UiDependencies, 'consoles' | 'connections' | 'sessions'>> {
  const { flags, env, monitor } = options;
  const { createSessionMonitor } = await import('../sessions/sessions.ts');
  const latest = () => monitor.store.get();
  const open = memoizeUnlessFailed(async () => {
    const { openConsoleDependencies } = await import('./console-dependencies.ts');
    return openConsoleDependencies({
      // Skip containers that cannot be inspected. The verdict already reports them.
      omitsUninspected: true,
      host: flags.host ?? null,
      env,
      program: options.program,
      project: () => projectNameOf(options) || null,
    });
  });
  let connections: ConnectionStringSource | undefined;

  const findConsole: ConsoleFinder['find'] = async (...args) => {
    await assertMayChange(options);
    const { createConsoleFinder } = await import('../actions/consoles.ts');
    return createConsoleFinder(
      async () => ({ ...(await open()), readState: latest }),
      async (service) => {
        const { findOneOffShell } = await import('../actions/one-off.ts');
        return findOneOffShell(
          await open(),
          { env, project: projectNameOf(options), composeFile: flags.composeFile ?? null },
          service,
        );
      },
    ).find(...args);
  };

  async function refreshConnections(): Promise<void> {
    await assertMayChange(options).catch((error: unknown) => {
      connections = undefined; // its strings have the passwords
      throw error;
    });
    const { createConnectionStringSource } = await import('../actions/connections.ts');
    connections ??= createConnectionStringSource({
      discover: async () => (await open()).discover(),
      report: () => latest()?.report ?? null,
    });
    return connections.refresh();
  }

  return {
    consoles: flags.readOnly ? null : { find: findConsole, listCommands: monitor.listProjectCommands },
    connections: { list: () => connections?.list() ?? [], refresh: refreshConnections },
    sessions: createSessionMonitor({
      report: () => latest()?.report ?? null,
      discover: async () => {
        const { platform, discover } = await open();
        const { access, containers } = await discover();
        const snapshot = latest()?.snapshot;
        // With --cluster, only some of the members are monitored.
        const isWatched = ({ member: { system, name } }: MemberAccess): boolean =>
          snapshot?.[system]?.some((member) => member.name === name) === true;
        return { access: access.filter(isWatched), containers, platform };
      },
    }),
  };
}

function createPasswordPrompts(monitor: Monitor): PasswordPrompts {
  const load = memoizeUnlessFailed(() => import('../systems/find/typed-passwords.ts'));
  return {
    async list() {
      const { listPasswordQuestions } = await load();
      const state = monitor.store.get();
      return state === null ? [] : listPasswordQuestions(state.snapshot);
    },
    async answer(question, password) {
      const { rememberTypedPassword } = await load();
      rememberTypedPassword(question, password);
      await monitor.refresh({ rediscovers: true });
    },
  };
}

/** Memoizes `make`, but retries after a failure: an unreachable engine may be back on the next call. */
function memoizeUnlessFailed<T>(make: () => Promise<T>): () => Promise<T> {
  let cached: Promise<T> | null = null;
  return () => {
    cached ??= make().catch((error: unknown) => {
      cached = null;
      throw error;
    });
    return cached;
  };
}

/** Creates the doctor for the UI. Its checks change nothing, so it is also available with --read-only. */
async function createScreenDoctor({ flags, env, monitor }: ScreenDependenciesOptions): Promise<Doctor> {
  const { createDoctor } = await import('../doctor/doctor.ts');
  return createDoctor(async () => {
    const { runDoctorChecks } = await import('./doctor/run-checks.ts');
    const state = monitor.store.get();
    const project = (flags.project ?? state?.snapshot.stack) || null;
    return runDoctorChecks({ flags, env, project, stackState: async () => state });
  });
}

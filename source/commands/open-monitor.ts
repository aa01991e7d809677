/** Assembles a monitor for the screen or for a command: it connects the flags to the platform, discovery and probes. */

import { debug, ignoreError } from '../base/debug.ts';
import type { Topology } from '../base/topology.ts';
import { readComposeFlags } from '../config/startup.ts';
import type { StackScope } from '../drills/plan/scope.ts';
import type { CleanupOrigin } from '../journal/cleanups.ts';
import { hasJournalEntries } from '../journal/leftovers.ts';
import type { DiscoveredStack } from '../model/access.ts';
import type { HeartbeatOptions } from '../monitor/heartbeat.ts';
import { createMonitor } from '../monitor/monitor.ts';
import type { Monitor, MonitorOptions } from '../monitor/types.ts';
import type { ContainerDetails } from '../platform/container.ts';
import type { Platform } from '../platform/platform.ts';
import { isPlainStack } from '../stack/linked-containers.ts';
import type { ProjectWatch } from '../systems/find/project/watch.ts';
import type { createOtherFolderFinder } from '../systems/find/select-stack.ts';
import type { GlobalFlags } from './flags.ts';
import { outliveInternalErrors } from './outlive-errors.ts';

/** What a command has just read. A monitor that is given this only polls the members. */
export type KnownStack = { readonly platform: Platform; readonly discovered: DiscoveredStack };

export type OpenMonitorOptions = {
  readonly known?: KnownStack | undefined;
  /** Timeout for one probe of a member, ms. By default it is derived from the poll interval. */
  readonly timeoutMs?: number;
  /** True for continuous monitoring, which also subscribes to the systems' notifications and attributes events to drills. */
  readonly isContinuous?: boolean;
  /** Keeps the metric series for graphs. Defaults to the value of `isContinuous`. */
  readonly keepsMetrics?: boolean;
  /** Polls faster after a failure, to time the recovery. Defaults to the value of `isContinuous`. */
  readonly mayPollFast?: boolean;
  /** Keeps past states, so that the user can go back in time. */
  readonly keepsPast?: boolean;
  /** Leaves unhealed faults out of the verdict, for callers that only wait for the members. */
  readonly ignoresJournal?: boolean;
  /** Leaves an untrusted project file out of the verdict, for callers that only wait for containers. */
  readonly ignoresUntrustedFiles?: boolean;
  /** Tracks a Compose project through `down`, `up` and edits. Otherwise, removed members are reported as missing. */
  readonly followsProject?: boolean;
  /** Finds out whether the project belongs to another folder, and then sends it no test writes. */
  readonly checksFolder?: boolean;
  /** Listens on a socket, so that `status` can have this process check the stack. */
  readonly sharesReports?: boolean;
  /** The command line that starts this program as the heartbeat's watchdog. */
  readonly program?: readonly string[];
};

// Modules are imported on first use throughout this file, so that they do not delay the first frame.
async function loadSubscriptions(): Promise<typeof import('../monitor/subscriptions.ts').openSystemSubscriptions> {
  const { openSystemSubscriptions } = await import('../monitor/subscriptions.ts');
  return openSystemSubscriptions;
}

async function loadHeartbeat(
  env: NodeJS.ProcessEnv,
  program: readonly string[] | undefined,
  readOrigin: () => CleanupOrigin,
): ReturnType<NonNullable<HeartbeatOptions['open']>> {
  const { openHeartbeat } = await import('../heartbeat/heartbeat.ts');
  const { createCleanupRegistry } = await import('../journal/cleanups.ts');
  return (emit) => openHeartbeat(emit, program && createCleanupRegistry(env, program, readOrigin));
}

async function loadTestWrite(): Promise<typeof import('../heartbeat/test-write.ts').sendTestWrite> {
  const { sendTestWrite } = await import('../heartbeat/test-write.ts');
  return sendTestWrite;
}

/**
 * Creates a monitor with the real engine and probes; it connects only once started. The default timeout is shorter than
 * the poll interval, so that one timeout does not delay the next poll.
 */
export function openMonitor({
  flags,
  env,
  timeoutMs = 0.9 * Math.min(1_000, flags.interval),
  isContinuous = false,
  keepsMetrics = isContinuous,
  mayPollFast = isContinuous,
  keepsPast = false,
  ignoresJournal = false,
  ignoresUntrustedFiles = false,
  followsProject = false,
  checksFolder = false,
  sharesReports = false,
  known,
  program,
}: OpenMonitorOptions & {
  readonly flags: Pick<GlobalFlags, 'host' | 'project' | 'cluster' | 'interval' | 'readOnly'> & {
    readonly heartbeat?: boolean;
  } & Partial<Pick<GlobalFlags, 'clientProbes'>> &
    Pick<StackScope, 'containers'>;
  readonly env: NodeJS.ProcessEnv;
}): Monitor {
  // Finds the drill that caused a container's event. It finds none until the drill tracker has loaded, below.
  let findInitiator: NonNullable<MonitorOptions['findInitiator']> = () => null;
  let isChangeRunning = (_at: number): boolean => false;
  const host = flags.host ?? null;
  let engineAddress = '';
  /** Tells a watchdog in which stack and on which engine it must remove the heartbeat's test writes. */
  const readOrigin = (): CleanupOrigin => ({
    project: monitor.store.get()?.snapshot.stack ?? '',
    host,
    engine: engineAddress,
  });
  const open = isContinuous ? () => loadHeartbeat(env, program, readOrigin) : null;
  // The heartbeat sends test writes. Without --heartbeat, it writes only to the stack that is included with paws-top.
  const heartbeat = { open, loadTestWrite, writesToAnyStack: flags.heartbeat === true };
  const discoveryOptions = { isContinuous, followsProject, ignoresUntrustedFiles, checksFolder };
  const { discover, selectStack } = createDiscovery(flags, discoveryOptions);

  const monitor = createMonitor({
    async connect() {
      const { connectPlatform } = await import('../platform/connect.ts');
      const platform = known?.platform ?? (await connectPlatform({ host, env }));
      engineAddress = platform.address;
      return platform;
    },
    discover: known === undefined ? discover : async () => known.discovered,
    followsProject,
    cluster: flags.cluster ?? null,
    keepsMetrics,
    mayPollFast,
    keepsSnapshots: keepsPast,
    ...(isContinuous ? { loadSubscriptions } : {}),
    heartbeat: flags.readOnly ? null : heartbeat,
    inspector: {
      async load({ isReadOnly = flags.readOnly } = {}) {
        const { createInspector } = await import('../evidence/inspector.ts');
        const { createFailoverTracker } = await import('../drills/report/failovers.ts');
        const settings = { ...flags, readOnly: isReadOnly };
        return (options) => createInspector(options, createFailoverTracker({ ...options, env }), settings);
      },
      isContinuous,
    },
    async readUnhealed(stack, engine) {
      if (ignoresJournal || !hasJournalEntries(env, stack)) return [];
      const { readUnhealedFaults } = await import('../journal/unhealed.ts');
      return readUnhealedFaults(env, stack, engine);
    },
    async loadLinkArchive() {
      const { SavedLinks } = await import('../monitor/members/saved-links.ts');
      return new SavedLinks();
    },
    async openProbe(kind, access, probeTimeoutMs) {
      const { openProbe } = await import('../monitor/probes.ts');
      const { withPasswordSources } = await import('../systems/find/password-sources.ts');
      const probe = await openProbe(kind, access, probeTimeoutMs);
      return withPasswordSources(probe, { kind, access, platformAddress: host });
    },
    intervalMs: flags.interval,
    timeoutMs,
    now: Date.now,
    findInitiator: (container, at) => findInitiator(container, at),
    isChangeRunning: (at) => isChangeRunning(at),
  });
  if (debug !== null) logVerdictChanges(monitor);

  // Loaded in the background, so that it does not delay the first frame.
  if (isContinuous) {
    void import('./drill/track-drills.ts').then(({ trackDrillsOnTimeline }) => {
      ({ findInitiator, isChangeRunning } = trackDrillsOnTimeline({ env, monitor, project: flags.project ?? null }));
    });
  }
  // Start to answer `status` once the monitor has published its first state.
  if (sharesReports) {
    const unsubscribe = monitor.store.subscribe(async () => {
      unsubscribe();
      const { shareReports } = await import('./status/share-report.ts');
      await shareReports({ monitor, flags, env, selectStack }).catch(ignoreError('listen for status'));
    });
  }
  return isContinuous ? outliveInternalErrors(monitor) : monitor;
}

/**
 * Creates the monitor's `discover`, which remembers the stack that it has found, so that later calls stay with it.
 * `selectStack` names the stack that a command in another folder would select, for `status`.
 */
function createDiscovery(
  flags: Pick<GlobalFlags, 'project'> & Pick<StackScope, 'containers'>,
  {
    isContinuous,
    followsProject,
    ignoresUntrustedFiles,
    checksFolder,
  }: Required<Pick<OpenMonitorOptions, 'isContinuous' | 'followsProject' | 'ignoresUntrustedFiles' | 'checksFolder'>>,
) {
  /** The containers to watch, if they belong to no Compose project. While it is set, discovery ignores all projects. */
  let plainContainers: StackScope['containers'] | 'all' = flags.containers;
  let hasFoundStack = false;
  let watch: ProjectWatch | undefined;
  let findOtherFolder: ReturnType<typeof createOtherFolderFinder> | undefined;
  /** What the previous discovery was given; null before the first one. */
  let latest: { readonly platform: Platform; readonly details: readonly ContainerDetails[] } | null = null;

  const discover: MonitorOptions['discover'] = async (platform, details, stack, uninspected, isThorough) => {
    // A continuous monitor does not usually wait for Compose to parse the project's files. It does if it has found no
    // stack so far. One that appears then is starting, and only its files show that its servers are not simply down.
    const awaitsStack = latest !== null && !hasFoundStack;
    const skipSlowCompose = isContinuous && !awaitsStack && !isThorough;
    latest = { platform, details };
    const { runStackDiscovery } = await import('../systems/find/stack-discovery.ts');
    if (followsProject && watch === undefined) {
      const { ProjectWatch } = await import('../systems/find/project/watch.ts');
      watch = new ProjectWatch({ remembersStart: isContinuous });
    }

    // Stay with the stack that was found first, unless a Compose file has been chosen on the screen.
    const keptStack = hasFoundStack && readComposeFlags(process.env).composeFile === undefined ? stack : null;
    const options = { project: flags.project ?? keptStack, plainContainers, skipSlowCompose, watch };
    const discovered = await runStackDiscovery(platform, details, { ...options, uninspected });
    await maskPasswordsOf(discovered.topology, details);
    hasFoundStack ||= discovered.topology.containers.length > 0 || discovered.access.length > 0;
    // Containers without a project are named after their network. Once such a stack is found, keep watching it, even if
    // that network is removed. A command that names a project does not: `up` may be about to create one of that name.
    const mayWatchPlainStack = isContinuous || flags.project === undefined;
    if (mayWatchPlainStack && isPlainStack(discovered.topology)) plainContainers ??= 'all';
    if (checksFolder && flags.project === undefined)
      findOtherFolder ??= (await import('../systems/find/select-stack.ts')).createOtherFolderFinder(process.env);
    const otherFolder = (await findOtherFolder?.(details, discovered.topology.stack)) ?? null;
    const topology = ignoresUntrustedFiles ? { ...discovered.topology, untrustedFiles: [] } : discovered.topology;
    return { ...discovered, topology, otherFolder };
  };

  async function selectStack(env: NodeJS.ProcessEnv, cwd: string): Promise<string | null> {
    if (latest === null) return null;
    const { attachProcessLists } = await import('../systems/find/stack-discovery.ts');
    const { selectStack: select } = await import('../systems/find/select-stack.ts');
    const all = await attachProcessLists(latest.platform, latest.details, null);
    // A warning is meant for that command, which then has to make the selection itself.
    const warnings: string[] = [];
    const warn = (text: string): void => void warnings.push(text);
    const { name, isDefault } = await select(all, { purpose: 'watch', project: null, env, cwd, warn });
    if (warnings.length > 0) return null;
    return isDefault ? '' : name;
  }
  return { discover, selectStack };
}

/** Registers the variables of the stack's containers, so that their passwords are masked in every log line. */
async function maskPasswordsOf({ containers }: Topology, all: readonly ContainerDetails[]): Promise<void> {
  const { setStackVariables } = await import('../base/redact/log-redactor.ts');
  const { listProjectWords } = await import('../platform/project-words.ts');
  const ids = new Set(containers.map(({ id }) => id));
  const own = all.filter(({ container }) => ids.has(container.id));
  setStackVariables(
    own.map(({ env }) => env),
    listProjectWords(own),
  );
}

/** Logs each change of the verdict. It compares the reasons' codes, because their texts change with every poll. */
function logVerdictChanges({ store }: Monitor): void {
  let previous = '';
  store.subscribe(() => {
    const { level = 'unknown', reasons = [] } = store.get()?.report.verdict ?? {};
    const current = [level, ...reasons.map(({ code, member, members }) => `${code} ${member ?? members}`)].join();
    if (current === previous) return;
    previous = current;
    debug?.write('verdict', [level, ...reasons.map(({ code, text }) => `${text} [${code}]`)].join('; '));
  });
}

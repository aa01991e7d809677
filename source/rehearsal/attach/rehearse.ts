/** Rehearses containers that are running already. They run afterwards as before, whatever the trials did to them. */
import type { TrialResult } from '../../model/drills/rehearsal.ts';
import type { DrillReport } from '../../model/drills/report.ts';
import type { AppLauncher } from '../launcher.ts';
import { reportRehearsal } from '../report.ts';
import type { RehearsalSettings } from '../state.ts';
import { journalAttachments } from './journal.ts';
import type { AttachContext, AttachTargets } from './plan.ts';
import { RehearsedContainer } from './rehearsed-container.ts';
import { createAttachedRelays } from './relays.ts';
import { listRoutes } from './servers.ts';

export type RehearsalRequest = {
  readonly settings: RehearsalSettings;
  /** For the user's commands, which run on this machine. */
  readonly env: NodeJS.ProcessEnv;
  readonly signal: AbortSignal;
  print(line: string): void;
  formatRepeat(id: string): string;
  onTrials?(trials: readonly TrialResult[], total: number): void;
};

/** @throws StackError if a relay is lost, or cannot be removed */
export async function rehearseAttached(
  context: AttachContext,
  targets: AttachTargets,
  rehearsal: RehearsalRequest,
): Promise<DrillReport> {
  const { settings, env, print } = rehearsal;
  const [{ project, attacher, details, findRowSource }] = targets;
  const failure = new AbortController();
  const finished = new AbortController();
  const signal = AbortSignal.any([rehearsal.signal, failure.signal]);
  await attacher.setUp({ project, env: context.env, onStep: print, signal });

  const facts = await Promise.all(targets.map(({ readFacts }) => readFacts()));
  const routes = targets.flatMap(({ servers }) => listRoutes(servers));
  // If several targets use a system, the facts of the first one count.
  const mergedFacts = Object.assign({}, ...facts.toReversed());
  const attachedRelays = createAttachedRelays(mergedFacts, routes);
  const relays = attachedRelays.all;
  const rowSources = await Promise.all(
    relays.map(async ({ system }) => ({ system, open: await findRowSource(system) })),
  );
  const onRelayLost = (error: unknown): void => failure.abort(error);
  const containers = targets.map(
    (target) => new RehearsedContainer({ context, target, relays: attachedRelays, signal, onRelayLost }),
  );

  async function followEvents(): Promise<void> {
    for await (const event of context.platform.events(finished.signal, () => {})) {
      for (const container of containers) await container.handleEvent(event);
    }
  }

  signal.throwIfAborted();
  const undo = await journalAttachments(context, project, targets, print);
  try {
    followEvents().catch(onRelayLost);
    const launcher = createLauncher(containers, signal);
    const options = {
      ...settings,
      launcher,
      relays,
      rowSources,
      canBypassRelays: false,
      argv: details.argv,
      env,
      signal,
      print,
    };
    const report = await reportRehearsal(options, rehearsal.formatRepeat, rehearsal.onTrials);
    failure.signal.throwIfAborted();
    return report;
  } finally {
    finished.abort();
    for (const relay of relays) relay.close();
    await undo();
  }
}

/** The first `start` attaches to the running containers, and each later one restarts those that have exited, or else all. */
function createLauncher(containers: readonly RehearsedContainer[], signal: AbortSignal): AppLauncher {
  const listExited = () => containers.filter(({ exit }) => exit !== null);
  let starts: readonly Promise<void>[] = [];
  return {
    async start() {
      signal.throwIfAborted();
      // Unless one has exited, any of them may be the one that hangs.
      const failed = listExited().length > 0 ? listExited() : containers;
      const isFirst = starts.length === 0;
      starts = failed.map((container) => (isFirst ? container.attach() : container.restart()));
      await Promise.all(starts);
    },
    async stop() {
      // After an interrupt, a start may still be on its way.
      await Promise.allSettled(starts);
      await Promise.all(containers.map((container) => container.release()));
    },
    describeExit: () => listExited()[0]?.exit?.why ?? null,
    readOutput: () => listExited()[0]?.exit?.output ?? [],
  };
}

/** The steps that keep paws-top's own records in order. */
import type { ComposeProject } from '../../platform/compose/compose.ts';
import type { LaunchedService } from '../../platform/compose/project/launch.ts';
import { undoLeftoverChanges } from '../../systems/contract/actions/rollback.ts';
import { rememberProfiles } from '../compose/remember.ts';
import { saveMemoryUsage } from '../profile/memory.ts';
import { changesNothing, type StepKind } from './step.ts';

/** Stores which profiles are active, and how much memory the services use, from which later plans estimate. */
export type RememberStep = {
  readonly kind: 'remember';
  readonly project: ComposeProject;
  readonly profiles: readonly string[];
  /** The services as they were before a start that has been undone. */
  readonly undone?: readonly LaunchedService[];
};

export const remember: StepKind<RememberStep> = {
  ...changesNothing,
  describe: () => [],
  async run({ project, profiles, undone }, { session: { engine, connection } }) {
    const containers = connection?.stackState()?.report.containers;
    if (containers !== undefined) await saveMemoryUsage(engine.env, project.name, containers);
    await rememberProfiles(engine, project, profiles, undone);
    return undefined;
  },
};

/**
 * Undoes what an interrupted change has left in the journal. It `awaits` either the watchdog of a killed process, which
 * may be undoing that just now, or the members, which may have only just started.
 */
export type HealStep = { readonly kind: 'heal'; readonly awaits: 'watchdog' | 'members' };

export const heal: StepKind<HealStep> = {
  ...changesNothing,
  describe: () => [],
  async run({ awaits }, { session: { connection } }) {
    // Without a connection, it is left to the next switchover, which is the only change that a leftover can mislead.
    if (connection === null) return undefined;
    await (awaits === 'watchdog' ? connection.undoLeftovers({ waits: true }) : undoLeftoverChanges(connection));
    return undefined;
  },
};

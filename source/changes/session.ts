/** What a change needs from whoever asks for it: the stack, the way to its members, and the right to change it. */
import { fallbackOnStackError } from '../base/errors.ts';
import type { StackState } from '../model/view.ts';
import type { ComposeEngine } from '../platform/compose/engine.ts';
import type { ActionDependencies } from '../systems/contract/actions/types.ts';

/** Opens the connections to a project's members. */
export type ActionDependenciesOpener = (
  project: string,
) => Promise<{ readonly dependencies: ActionDependencies; readonly close: () => unknown }>;

/** A readiness check that goes beyond container health. `lines` lists what is still missing, and `isSuspect` asks for a diagnosis. */
export type ReadinessCheck = (
  project: string,
) => Promise<{ readonly done: boolean; readonly lines: readonly string[]; readonly isSuspect?: boolean }>;

export type Session = Pick<ActionDependencies, 'project' | 'engine' | 'compose' | 'assertMayChange'> & {
  /** Null for `up` and `down`, which connect to the members only if they must, because that takes time. */
  readonly connection: ActionDependencies | null;
  readonly openDependencies: ActionDependenciesOpener;
  /** The engine with what builds images and checks the machine, if the caller has opened that already. */
  readonly setup?: ComposeEngine;
  /** The user has allowed the removal of containers that cannot be inspected, so only the others are judged. */
  readonly omitsUninspected?: boolean | undefined;
  /** The user's limit on each wait for services. */
  readonly waitTimeoutMs?: number | undefined;
  /** How `up` proves that the stack works, and how long it tries. By default, healthy containers are the proof. */
  readonly proof?: { readonly ready?: ReadinessCheck | undefined; readonly timeoutMs?: number | undefined };
};

/** A job, a migration or a health check's start period may be long, and the user can cancel the wait. */
export const defaultWaitTimeoutMs = 3_600_000;

export function toSession(connection: ActionDependencies): Session {
  const { project, engine, compose, assertMayChange } = connection;
  return {
    project,
    engine,
    compose,
    assertMayChange,
    connection,
    openDependencies: async () => ({ dependencies: connection, close: () => {} }),
  };
}

type Members = Pick<Session, 'project' | 'openDependencies'>;

export async function withMembers<T>(
  { project, openDependencies }: Members,
  use: (dependencies: ActionDependencies) => Promise<T>,
): Promise<T> {
  const { dependencies, close } = await openDependencies(project);
  return use(dependencies).finally(close);
}

/** Polls the members once. An inspection also reads their logs and counters, as `status` does. @throws StackError */
export const pollMembers = (session: Members, { inspects = false } = {}): Promise<StackState | null> =>
  withMembers(session, async (dependencies) => {
    await dependencies.refresh();
    if (inspects) await dependencies.inspect?.();
    return dependencies.stackState();
  });

/** Returns the state that is known already, or else polls. Null if the members cannot be read. */
export const readState = async (session: Members & Pick<Session, 'connection'>): Promise<StackState | null> =>
  session.connection?.stackState() ?? pollMembers(session).catch(fallbackOnStackError(null));

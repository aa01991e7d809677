/** Runs the actions of a proxy against a real process, with a journal in memory. */

import type { MemberAccess } from '../../source/model/access.ts';
import type { Snapshot } from '../../source/model/snapshot.ts';
import type { StackState } from '../../source/model/view.ts';
import type { ActionDependencies, SystemUndo } from '../../source/systems/contract/actions/types.ts';
import type { System } from '../../source/systems/system.ts';
import { systems } from '../../source/systems/systems.ts';
import { fakeActionDependencies, stateFromSnapshot } from '../actions/fake-dependencies.ts';
import { fakeEngine } from './fake-engine.ts';
import { healthySnapshot, now } from './snapshots.ts';

type Options = { readonly input?: string; readonly signal?: AbortSignal; readonly onJournaled?: () => void };

export function createProxyOperator(access: MemberAccess) {
  const { name, system: kind, container, aliases } = access.member;
  const system: System = systems[kind];
  const target = { name, system: kind, member: name, container };
  const journal = new Set<readonly SystemUndo[]>();

  /** Probes the proxy and returns the state that a new paws-top process would see. */
  async function readState(): Promise<StackState> {
    const open = await (kind === 'haproxy' ? systems.haproxy.probes.haproxy : systems.pgbouncer.probes.pgbouncer)();
    const probe = open(access, 5_000);
    const value = await probe.query().finally(() => probe.close());
    const reading = { status: 'ok', value, at: now, tookMs: 1, problem: null };
    return stateFromSnapshot({
      ...healthySnapshot(),
      [kind]: [{ name, container, aliases, via: 'published', reading }],
    } as Snapshot);
  }

  return {
    readState,
    journal,
    /** Runs an action as the UI does. Rejects if the action is unavailable, is refused, or fails. */
    async act(id: string, { input = '', signal = new AbortController().signal, onJournaled }: Options = {}) {
      const action = (await system.operations()).actions?.occasional?.find((candidate) => candidate.id === id);
      if (action === undefined) throw new Error(`no action ${id}`);
      const stackState = await readState();
      const fake = fakeActionDependencies(stackState.snapshot, { access: [access] });
      const dependencies: ActionDependencies = {
        ...fake.dependencies,
        waitUntil: readState,
        async journalUndo(_what, undo) {
          const steps = undo as readonly SystemUndo[];
          journal.add(steps);
          onJournaled?.();
          return async (how) => void (how?.keepEntry || journal.delete(steps));
        },
      };
      const running = fake.runContext([target], { input, signal, dependencies });
      const refused = action.unavailable(target, stackState) ?? (await action.preview(running)).refused;
      if (refused !== null) throw new Error(`refused: ${refused}`);
      return action.run(running);
    },
    /** Runs the remaining undo steps, as `heal` does. */
    async heal(): Promise<void> {
      for (const steps of journal) {
        for (const step of steps) {
          const undo = await system.undo?.[step.action]?.();
          if (undo === undefined) throw new Error(`no undo step ${step.action}`);
          await undo(JSON.parse(JSON.stringify(step)), { platform: await fakeEngine([]).connect(), access: [access] });
        }
        journal.delete(steps);
      }
    },
  };
}

import { StackError } from '../../base/errors.ts';
import type { Access } from '../../engine/types.ts';
import type { Mend } from './heal.ts';
import { applyUndo } from './undo.ts';

/** Undoes each kind of thing; the members are looked up, and their clients loaded, only where they are needed. */
export function mender(survey: (project: string) => Promise<readonly Access[]>): Mend {
  return (undo, { project }, engine) =>
    applyUndo(undo, {
      engine,
      project,
      settle: async (undo) => {
        const { systemCalled } = await import('../../systems/systems.ts');
        if (undo.op === 'system') {
          const load = systemCalled(undo.system)?.undo?.[undo.action];
          if (load === undefined) {
            throw new StackError('precondition', `unknown undo step "${undo.action}": run heal with a newer paws-top`);
          }
          return (await load())(undo, { engine, access: await survey(project) });
        }
        const settle = systemCalled(undo.op.replace('-settle', ''))?.settle;
        if (settle === undefined) throw new StackError('internal', `nobody here knows how to do ${undo.op}`);
        return settle(undo as never, await survey(project));
      },
      cleanLedger: async ({ system, run, name, database }) => {
        const access = await survey(project);
        // Nothing is broken by it, and else every later command would tell of it.
        if (access.length === 0) return `${name} given up, since the stack is gone`;
        const { cleanLedger } = await import('../ledgers.ts');
        await cleanLedger(system, run, access, database);
        return `${name} removed`;
      },
    });
}

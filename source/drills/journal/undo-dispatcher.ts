import { StackError } from '../../base/errors.ts';
import type { MemberAccess } from '../../model/access.ts';
import type { Platform } from '../../platform/platform.ts';
import type { ApplyUndo } from './heal.ts';
import { applyUndo } from './undo.ts';

/** Creates the handler for every kind of undo step. Members are discovered, and their clients loaded, only when needed. */
export function createUndoHandler(survey: (project: string) => Promise<readonly MemberAccess[]>): ApplyUndo {
  return (undo, { project }, engine) =>
    applyUndo(undo, {
      engine,
      project,
      undoSystemStep: async (undo) => {
        const { systemByName } = await import('../../systems/systems.ts');
        const access = await survey(project);
        if (access.length === 0 && (await isRemoved(engine, project))) return describeSkipped(undo.name);
        if (undo.op === 'system') {
          const load = systemByName(undo.system)?.undo?.[undo.action];
          if (load === undefined) {
            const message = `unknown undo step "${undo.action}"; run heal with a newer paws-top`;
            throw new StackError('precondition.unknown-undo', message);
          }
          return (await load())(undo, { engine, access });
        }
        const cleanUp = systemByName(undo.op.replace('-settle', ''))?.cleanUp;
        if (cleanUp === undefined) throw new StackError('internal', `unknown undo step "${undo.op}"`);
        const done = await cleanUp(undo as never, access);
        // A member may be missing only because its host is down. `hosts.all()` then throws, so the entry is kept.
        const members = undo.op === 'redis-settle' ? undo.priorities.map(({ member }) => member) : [];
        if (members.some((name) => !access.some(({ member }) => member.name === name))) await engine.hosts?.all();
        return done;
      },
      cleanLedger: async ({ system, run, name, database }) => {
        const access = await survey(project);
        // Leftover ledger data is harmless, and keeping the entry would make every later command report it.
        if (access.length === 0) return describeSkipped(name);
        const { deleteTestWrites } = await import('../ledgers.ts');
        await deleteTestWrites(system, run, access, database);
        return `${name} removed`;
      },
    });
}

const describeSkipped = (name: string): string => `${name}: skipped, because the stack no longer exists`;

/** Whether a project has neither containers nor volumes left. @throws StackError if a host does not respond */
async function isRemoved(engine: Platform, project: string): Promise<boolean> {
  if (engine.membersFile !== undefined) return false;
  const engines = (await engine.hosts?.all()) ?? [engine];
  if ((await engine.list()).some(({ container }) => container.project === project)) return false;
  return !(await Promise.all(engines.map((host) => host.hasVolumes?.(project)))).includes(true);
}

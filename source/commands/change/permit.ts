import { StackError } from '../../base/errors.ts';
import { sanitizeLine } from '../../base/format.ts';
import { shell } from '../../base/quoting.ts';
import { rejectIfReadOnly } from '../flags.ts';

/** Returns a command's `assertMayChange`. It selects the stack again, as another checkout may take it over at any time. */
export const createPermit =
  (flags: { readonly readOnly?: boolean | undefined }, project: string, select: () => Promise<string | undefined>) =>
  async (): Promise<void> => {
    rejectIfReadOnly(flags);
    if (((await select()) ?? project) === project) return;
    const message = `this folder no longer selects the project "${project}"; if you mean it, add ${shell`--project ${project}`}`;
    throw new StackError('precondition.foreign-project', sanitizeLine(message));
  };

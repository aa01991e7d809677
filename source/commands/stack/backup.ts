import { checkOutputPath, resolveUserPath } from '../../base/atomic-file.ts';
import { StackError, shellExitCodes } from '../../base/errors.ts';
import { formatBytes } from '../../base/format.ts';
import { loadDumpOperations } from '../../changes/operable-systems.ts';
import { backupScopeNote } from '../../systems/contract/actions/operations.ts';
import type { CommandDependencies } from '../command-dependencies.ts';
import { askToConfirm, hasTerminal } from '../consent.ts';
import type { BackupFlags } from './declaration.ts';
import { createProgressReporter } from './progress.ts';
import { runBackupOrRestore } from './with-project.ts';

/**
 * `paws-top backup FILE`: dumps the PostgreSQL primary, or one database, to FILE, which is written atomically. Exits 0 on
 * success, 1 on failure, 130 if interrupted. @throws StackError `usage`, `no-engine`
 */
export async function backupCommand(context: CommandDependencies<BackupFlags>): Promise<number> {
  const { flags, args, stdout, stderr, env, color } = context;
  const [file] = args;
  if (file === undefined) throw new StackError('usage.missing-argument', 'backup requires a FILE to write');

  const path = resolveUserPath(file);
  const { exists, obstacle } = await checkOutputPath(path);
  if (obstacle !== null) throw new StackError('precondition.cannot-write-file', obstacle);

  // A backup only reads, so --read-only allows it.
  const signal = context.createInterruptSignal();
  if (exists && !flags.yes) {
    if (!hasTerminal()) throw new StackError('usage.file-exists', `${file} already exists; use --yes to overwrite it`);
    if (!(await askToConfirm(`${file} already exists. Overwrite it?`, signal))) {
      stderr.write('cancelled; nothing was changed\n');
      return signal.aborted ? shellExitCodes.interrupted : 1;
    }
  }

  return runBackupOrRestore(context, signal, async (dependencies) => {
    const operations = await loadDumpOperations(dependencies.stackState(), flags.cluster);
    const { member, write } = await operations.selectSource(dependencies, flags.database);
    const progress = createProgressReporter({ output: stderr, env, color });
    progress.step('backup');
    progress.detail(`from ${member}`);

    try {
      const onBytes = (size: number) => progress.detail(`from ${member}, ${formatBytes(size)}`);
      const written = await write(path, { signal, onBytes });
      progress.done(`from ${member}`);
      progress.close('done');
      await stdout.write(`${written}\n`);
      stderr.write(`${backupScopeNote}\n`);
      return 0;
    } catch (error) {
      progress.close('failed');
      throw error;
    }
  });
}

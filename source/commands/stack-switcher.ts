import process from 'node:process';
import { fallbackOnStackError, StackError } from '../base/errors.ts';
import { replaceProcess } from '../base/process/interactive.ts';
import { isEntryOnEngine, openJournal } from '../journal/journal.ts';
import { isLedgerCleanupEntry } from '../journal/journal-entry.ts';
import { connectPlatform } from '../platform/connect.ts';
import { selectStack } from '../systems/find/select-stack.ts';
import { attachProcessLists } from '../systems/find/stack-discovery.ts';
import type { StackSwitcher } from '../ui/dependencies.ts';
import { toKebabCase } from './declare.ts';
import type { GlobalFlags } from './flags.ts';
import { splitLine } from './split-line.ts';
import { listStackChoices } from './target/stack-choices.ts';

/** The flags that select a stack. They are removed when switching to another stack. */
const selectingFlags: readonly string[] = [
  'kubeContext',
  'namespace',
  'kubeconfig',
  'project',
  'composeFile',
  'varsFile',
  'cluster',
  'config',
];

export function withoutSelectingFlags(argv: readonly string[]): readonly string[] {
  const { words, values } = splitLine(argv);
  const kept = Object.entries(values).filter(([name]) => !selectingFlags.includes(name));
  return [...words, ...kept.flatMap(([name, texts]) => texts.map((text) => `--${toKebabCase(name)}=${text}`))];
}

/** Refuses to switch away from a stack while any process has a fault injected into it. */
async function rejectIfFaultIsInPlace(env: NodeJS.ProcessEnv, project: string): Promise<void> {
  const { entries } = await openJournal({ env, project }).list();
  const fault = entries.find((entry) => isEntryOnEngine(env, entry) && !isLedgerCleanupEntry(entry));
  if (fault === undefined) return;
  throw new StackError('precondition.busy', `a fault is in place (${fault.what}); end it, or run paws-top heal`);
}

/**
 * Switches by starting paws-top anew, so that no history, alert or connection of one stack carries over to another.
 * `offersCurrent` lists the stack on the screen too, because choosing it is like naming it with `--project`.
 */
export function createStackSwitcher(
  { host, cluster }: GlobalFlags,
  env: NodeJS.ProcessEnv,
  project: string,
  { offersCurrent = false } = {},
): StackSwitcher {
  return {
    async list() {
      await rejectIfFaultIsInPlace(env, project);
      const platform = await connectPlatform({ host: host ?? null, env });
      try {
        if (platform.listStacks !== undefined) return await platform.listStacks();
        const all = await attachProcessLists(platform, await platform.list([]), null);
        const here = await selectStack(all, { purpose: 'watch', project: null, env }).catch(fallbackOnStackError(null));
        const current = { project: offersCurrent ? '' : project, cluster };
        return listStackChoices(all, current, here?.folder ? here.name : null);
      } finally {
        platform.close();
      }
    },
    restartOnExit(flags) {
      // `process.argv[1]` is the path of this program, which is kept as the first word.
      const args = [...process.execArgv, '--', ...withoutSelectingFlags(process.argv.slice(1)), ...flags];
      process.once('exit', () => replaceProcess(process.execPath, args, env));
    },
  };
}

/** Computes what the shell offers when the user presses Tab. The shells' own scripts are in completion-scripts.ts. */

import { StackError } from '../base/errors.ts';
import { withTimeout } from '../base/wait.ts';
import { isAddress } from '../config/address-forms.ts';
import { listTopics } from '../manual/manual.ts';
import { commands, flagsTopic, listFlags } from './command-table.ts';
import { type CompletionSource, type LookupKind, spellFlag } from './declare.ts';
import { globalFlags } from './flags.ts';
import { type SplitLine, splitLine } from './split-line.ts';

type Candidate = readonly [value: string, description: string];
/** The flags typed so far. They select the engine, project and compose file in which names are looked up. */
type TypedFlags = Readonly<Record<string, string | undefined>>;
/** Looks up names that depend on the stack, such as services and profiles. */
export type CompletionLookup = (kind: LookupKind, typedFlags: TypedFlags) => Promise<readonly string[]>;

/**
 * Returns the completions for the last argument, one `candidate<TAB>description` per line; or `:file` or `:directory`
 * to make the shell complete paths.
 */
export async function completeArguments(typed: readonly string[], lookup: CompletionLookup): Promise<string> {
  // Bash splits `--level=error` into three words; other shells pass it as one.
  const words = typed.filter((word) => word !== '=');
  const [, flagWord, current = ''] = /^(?:(--[^=]+)=)?(.*)$/s.exec(words.pop() ?? '') ?? [];
  const line = splitLine([...words, ...(flagWord === undefined ? [] : [flagWord]), cursor]);
  const typedFlags = Object.fromEntries(
    Object.entries(line.values).map(([name, [value]]) => [name, value === cursor ? undefined : value]),
  );
  const flag = line.typed.at(-1);
  const mayTakeValue = flag?.flag?.implied !== undefined && words.at(-1) === flag.spelling;
  const isValue = line.values[flag?.name ?? '']?.at(-1) === cursor || flagWord !== undefined || mayTakeValue;

  const isFlag = line.rest === null && current.startsWith(isValue ? '--' : '-');
  const source = isValue ? flag?.flag?.completion : findArgumentSource(line);
  const candidates = isFlag ? flagCandidates(line) : await candidatesFor(source, typedFlags, lookup);
  if (typeof candidates === 'string') return `:${candidates}\n`;

  return candidates
    .filter(([value]) => value.startsWith(current) && (isValue || !line.words.includes(value)))
    .map(([value, description]) => `${value}\t${description}\n`)
    .join('');
}

/** Stands for the word that is being typed, to see what the parser takes it for. No argument can contain it. */
const cursor = '\0';

function findArgumentSource({ name, command, words, rest }: SplitLine): CompletionSource | undefined {
  const args = [...words, ...(command.userCommand === undefined ? (rest ?? []) : [])].filter(
    (word) => !isAddress(word),
  );
  if (name === null) return args.length === 1 ? 'command' : undefined;
  return args.includes(cursor) && args.length <= (command.maxArgs ?? 0) ? command.completion : undefined;
}

function flagCandidates({ command, values }: SplitLine): readonly Candidate[] {
  return [...listFlags(command.flags), ...listFlags(globalFlags)]
    .filter(([name, { isRepeatable }]) => isRepeatable || !(name in values))
    .map(([name, flag]) => [spellFlag(name, flag), flag.description]);
}

/** Returns the candidates from a source, or else `file` or `directory` if the shell is to complete a path itself. */
async function candidatesFor(
  source: CompletionSource | undefined,
  typedFlags: TypedFlags,
  lookup: CompletionLookup,
): Promise<readonly Candidate[] | string> {
  if (source === undefined) return [];
  if (source === 'file' || source === 'directory') return source;

  const commandCandidates = Object.entries(commands).map(([name, { description }]): Candidate => [name, description]);
  if (source === 'command') return commandCandidates;
  if (source === 'topic') {
    const topics = [flagsTopic, ...listTopics()];
    return [...commandCandidates, ...topics.map((name): Candidate => [name, ''])];
  }

  const names = typeof source === 'string' ? await lookup(source, typedFlags) : source;
  return names.map((name) => [name, '']);
}

/** The longest that a user should have to wait for a completion. */
const lookupTimeoutMs = 2_000;

/** Creates a lookup that reads names from the engine or the compose file. It returns no names on an error or timeout. */
export function createCompletionLookup(env: NodeJS.ProcessEnv, timeoutMs: number = lookupTimeoutMs): CompletionLookup {
  return async (kind, typedFlags) => {
    const names = await withTimeout(lookups[kind](typedFlags, env), timeoutMs, () => []).catch((error: unknown) => {
      if (error instanceof StackError) return [];
      throw error;
    });
    // Names are untrusted and get inserted into a shell, so allow only safe characters.
    return [...new Set(names)].filter((name) => /^\w[\w.-]*$/.test(name)).sort();
  };
}

const lookups: Record<LookupKind, (typedFlags: TypedFlags, env: NodeJS.ProcessEnv) => Promise<readonly string[]>> = {
  async service(typedFlags, env) {
    const { findStack } = await import('../systems/find/stacks.ts');
    const { selectStack } = await import('../systems/find/select-stack.ts');
    const all = await listContainers(typedFlags, env);
    const { name } = await selectStack(all, { purpose: 'watch', project: typedFlags.project ?? null, env });
    const { containers } = findStack(all, name);
    const { assignReplicaNames } = await import('../platform/replicas.ts');
    return assignReplicaNames(containers.map(({ details }) => details)).flatMap(({ container }) => [
      container.service ?? container.name,
      ...(container.replica === undefined ? [] : [container.replica]),
    ]);
  },
  async project(typedFlags, env) {
    const containers = await listContainers(typedFlags, env);
    return containers.map(({ container }) => container.project).filter((project) => project != null);
  },
  async profile(typedFlags, env) {
    const [{ loadComposeProject }, { listComposeProfiles }] = await Promise.all([
      import('../platform/compose/compose.ts'),
      import('../platform/compose/compose-file.ts'),
    ]);
    const { file } = await loadComposeProject({ project: null, composeFile: typedFlags.composeFile ?? null, env });
    return listComposeProfiles(file);
  },
  async drill() {
    const { drillCatalogue } = await import('../drills/plan/catalogue.ts');
    return [...drillCatalogue.map(({ id }) => id), 'random', 'suite'];
  },
};

async function listContainers({ host, kubeContext, namespace, kubeconfig }: TypedFlags, env: NodeJS.ProcessEnv) {
  // Complete nothing on Kubernetes: connecting may run a credential plugin, which may open a browser.
  if ((kubeContext ?? namespace ?? kubeconfig) !== undefined) return [];
  const { connectPlatform } = await import('../platform/connect.ts');
  const platform = await connectPlatform({ host: host ?? null, env });
  return platform.list([]);
}

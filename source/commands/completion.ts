/** Computes what the shell offers when the user presses Tab. The shells' own scripts are in completion-scripts.ts. */
import { StackError } from '../base/errors.ts';
import { withTimeout } from '../base/wait.ts';
import { listTopics } from '../manual/manual.ts';
import { commands, findCommand, flagsTopic } from './command-table.ts';
import { flagHelpLine, formatFlagName, resolveFlagSpec, toKebabCase } from './flag-line.ts';
import { type CompletionSource, flagTable, type LookupKind } from './flag-table.ts';
import { type Flags, globalFlagNames, screenFlagNames } from './flags.ts';

type FlagName = keyof typeof flagTable;
type Candidate = readonly [value: string, description: string];
/** The flags typed so far. They select the engine, project and compose file in which names are looked up. */
type TypedFlags = Partial<Record<FlagName, string>>;
/** Looks up names that depend on the stack, such as services and profiles. */
export type CompletionLookup = (kind: LookupKind, typedFlags: TypedFlags) => Promise<readonly string[]>;

/**
 * Returns the completions for the last argument, one `candidate<TAB>description` per line; or `:file` or `:directory`
 * to make the shell complete paths.
 */
export async function completeArguments(typed: readonly string[], lookup: CompletionLookup): Promise<string> {
  const { command, args, typedFlags, flagAwaitingValue, current } = parseTyped(typed);

  async function listCandidates(): Promise<readonly Candidate[] | string> {
    if (flagAwaitingValue !== null && !current.startsWith('--'))
      return candidatesFor(resolveFlagSpec(flagAwaitingValue, command).completion, typedFlags, lookup);
    if (current.startsWith('-')) return flagCandidates(command, typedFlags);
    if (command === null) return candidatesFor('command', typedFlags, lookup);

    const spec = findCommand(command);
    return spec !== null && args.length < spec.maxArgs ? candidatesFor(spec.completion, typedFlags, lookup) : [];
  }

  const candidates = await listCandidates();
  if (typeof candidates === 'string') return `:${candidates}\n`;

  return candidates
    .filter(([value]) => value.startsWith(current) && !args.includes(value))
    .map(([value, description]) => `${value}\t${description}\n`)
    .join('');
}

const flagNamesBySpelling = new Map(
  (Object.keys(flagTable) as FlagName[]).flatMap((name) => [
    [`--${toKebabCase(name)}`, name],
    [`--no-${toKebabCase(name)}`, name],
  ]),
);

const splitFlagAndValue = (token: string): readonly string[] => /^(--[^=]+)=(.*)$/s.exec(token)?.slice(1) ?? [token];

/** Parses the typed arguments. Bash splits `--level=error` into three tokens; other shells pass it as one. */
function parseTyped(typed: readonly string[]) {
  const tokens = typed.filter((token) => token !== '=').flatMap(splitFlagAndValue);
  const current = tokens.pop() ?? '';
  const kubectlSpellings = new Map<string, FlagName>([['-n', 'namespace']]);
  // In `logs`, `--context` counts the lines around a match instead.
  if (!tokens.includes('logs')) kubectlSpellings.set('--context', 'kubeContext');
  const typedFlags: TypedFlags = {};
  const positionals: string[] = [];
  let flagAwaitingValue: FlagName | null = null;

  for (const token of tokens) {
    const flag = kubectlSpellings.get(token) ?? flagNamesBySpelling.get(token);
    if (flagAwaitingValue !== null && !token.startsWith('--')) {
      typedFlags[flagAwaitingValue] = token;
      flagAwaitingValue = null;
    } else if (flag !== undefined) {
      typedFlags[flag] = ''; // marks the flag as typed; its value may follow
      flagAwaitingValue = flagTable[flag].type === 'boolean' ? null : flag;
    } else if (!token.startsWith('-')) positionals.push(token);
  }

  const [command = null, ...args] = positionals;
  return { command, args, typedFlags, flagAwaitingValue, current };
}

function flagCandidates(command: string | null, typedFlags: TypedFlags): readonly Candidate[] {
  const commandFlags: readonly (keyof Flags)[] =
    command === null ? screenFlagNames : (findCommand(command)?.flags ?? []);
  return [...commandFlags, ...globalFlagNames, 'version' as const, 'help' as const]
    .filter((name) => typedFlags[name] === undefined)
    .map((name) => [formatFlagName(name, command), flagHelpLine(name, command).description]);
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

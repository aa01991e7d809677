/** Decides at startup whether the stack is on Kubernetes, and in which context and namespace. Flags override the file. */
import { resolve } from 'node:path';
import { fallbackOnStackError, StackError } from '../base/errors.ts';
import { warnOnce } from '../base/warnings.ts';
import type { ProjectFile } from '../config/project-file.ts';
import { startupEnvVarNames } from '../config/startup.ts';
import { readText } from '../config/text-file.ts';
import { selectNamespace } from '../platform/providers.ts';
import { selectedEngineEnvVar } from '../platform/state-dir.ts';
import { requireTrustedUses } from '../trust/found-file.ts';
import { conflictingFlagsError, findSelectingFile, type StartFlags } from './flags.ts';

/** Returns the `kubernetes` section of the project file. A file that was found, and not named, must be trusted first. */
async function readFileSelection(flags: StartFlags, env: NodeJS.ProcessEnv): Promise<ProjectFile['kubernetes']> {
  const path = findSelectingFile(flags);
  if (path === undefined) return undefined;
  const { parseProjectFile } = await import('../config/project-file.ts');
  const file = parseProjectFile(await readText(path), resolve(path), env);
  if (flags.config === undefined && isFileUsed(file.kubernetes, flags))
    await requireTrustedUses(file, ['kubernetes'], env);
  return file.kubernetes;
}

/** Whether the file's `kubernetes` section decides a context or namespace that the flags leave open. */
function isFileUsed(selection: ProjectFile['kubernetes'], { kubeContext, namespace, kubeconfig }: StartFlags): boolean {
  if ((kubeContext ?? namespace ?? kubeconfig) === undefined) return true;
  if (kubeContext === undefined && selection?.context !== undefined) return true;
  const isSameContext = (selection?.context ?? kubeContext) === kubeContext;
  return isSameContext && namespace === undefined && selection?.namespace !== undefined;
}

/** Selects the namespace that the flags or the project file ask for; null if neither does. @throws StackError `usage` */
export async function selectKubernetes(
  flags: StartFlags,
  command: string | null,
  env: NodeJS.ProcessEnv,
): Promise<StartFlags | null> {
  const { kubeContext, namespace, kubeconfig } = flags;
  // Each journal entry names its own platform, so an invalid file must not stop `heal`.
  const fileSelection = await readFileSelection(flags, env).catch(
    command === 'heal' ? fallbackOnStackError(undefined) : undefined,
  );
  const hasFlag = (kubeContext ?? namespace ?? kubeconfig) !== undefined;
  if (fileSelection === undefined && !hasFlag) return null;

  const { project, composeFile, swarm, observe, install, config } = flags;
  const incompatibleFlags = {
    project,
    'compose-file': composeFile,
    swarm,
    observe,
    install,
    // --config conflicts only if its file has no `kubernetes` section.
    config: fileSelection === undefined && config,
  };
  const [conflict] = Object.entries(incompatibleFlags).find(([, value]) => value) ?? [];
  if (conflict !== undefined)
    throw conflictingFlagsError(`cannot use --${conflict} with Kubernetes, where a stack is a --namespace`);
  if (command === 'profile') throw new StackError('usage.unexpected-argument', 'there are no profiles on Kubernetes');

  // Ignore the file's namespace if --context selects another context than the file does.
  const isSameContext =
    kubeContext === undefined || fileSelection?.context == null || kubeContext === fileSelection.context;
  const fileNamespace = isSameContext ? fileSelection?.namespace : undefined;
  const selection = {
    context: kubeContext ?? fileSelection?.context,
    namespace: namespace ?? fileNamespace,
    kubeconfig,
  };
  const target = await selectNamespace(selection, env).catch((error: unknown) => {
    // As above, `heal` goes on if only the project file is at fault.
    if (command !== 'heal' || hasFlag || !(error instanceof StackError)) throw error;
    warnOnce(`${error.message}; ignoring the project file's kubernetes setting and continuing to heal`);
    return null;
  });
  if (target === null) return null;

  // Log in now, while a credential plugin can still prompt on the terminal. The first request reports any failure.
  if (process.stdin.isTTY) await target.logIn().catch(fallbackOnStackError(null));
  // From here on, the namespace is treated like an engine with one project, and `--config` like a trusted project file.
  const host = target.address;
  env[selectedEngineEnvVar] = host;
  if (config !== undefined) {
    env[startupEnvVarNames.hostsFile] = resolve(config);
    env[startupEnvVarNames.configFile] = resolve(config);
  }
  return { ...flags, host, project: target.name, config: undefined };
}

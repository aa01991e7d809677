/**
 * Selects the implementations of the contracts that are not part of an open `Platform`. Like `connect.ts`, this file
 * names platforms so that its callers need not. Each implementation is loaded on first use.
 */
import type { RunSubprocess } from '../base/process/run.ts';
import type { ComposeProject } from './compose/compose.ts';
import type { EngineInstaller, EngineInstallerOptions, EngineInventory, ResourceRemover } from './compose/engine.ts';
import type { Deployer } from './deployment.ts';
import type { EngineDiagnostics } from './diagnostics.ts';
import type { Platform } from './platform.ts';

export async function openEngineInstaller(options: EngineInstallerOptions): Promise<EngineInstaller> {
  return (await import('./docker/deploy/installer.ts')).createEngineInstaller(options);
}

export async function openEngineInventory(cli: RunSubprocess): Promise<EngineInventory> {
  return (await import('./docker/deploy/resources.ts')).createEngineInventory(cli);
}

export async function openResourceRemover(platform: Platform, cli: RunSubprocess): Promise<ResourceRemover> {
  return (await import('./docker/deploy/resources.ts')).createResourceRemover(platform, cli);
}

export async function loadEngineDiagnostics(): Promise<EngineDiagnostics> {
  return (await import('./docker/diagnostics.ts')).dockerDiagnostics;
}

/** Returns the deployer of the swarm that `platform` belongs to, and the manager's CLI. @throws StackError `precondition` */
export async function openSwarmDeployer(
  platform: Platform,
  options: {
    readonly project: ComposeProject;
    readonly host: string | null;
    readonly env: NodeJS.ProcessEnv;
    readonly install: boolean;
    readonly signal: AbortSignal;
  },
): Promise<{ readonly deployer: Deployer; readonly cli: RunSubprocess }> {
  return (await import('./docker/swarm/deployer.ts')).createSwarmDeployer(platform, options);
}

export type SelectedNamespace = {
  readonly address: string;
  readonly name: string;
  /** Lets the user's credential plugin prompt on the terminal, if there is one. @throws StackError */
  logIn(): Promise<void>;
};

/** Resolves what the user selected with the kubeconfig's defaults, without connecting. @throws StackError */
export async function selectNamespace(
  selection: Readonly<Record<'context' | 'namespace' | 'kubeconfig', string | undefined>>,
  env: NodeJS.ProcessEnv,
): Promise<SelectedNamespace> {
  const { addressOf, selectTarget } = await import('./kubernetes/client/kubeconfig.ts');
  const target = await selectTarget(selection, env);
  return {
    address: addressOf(target),
    name: target.namespace,
    async logIn() {
      if (!('exec' in target.user.values)) return;
      const { logInInteractively } = await import('./kubernetes/client/api.ts');
      await logInInteractively(target, env);
    },
  };
}

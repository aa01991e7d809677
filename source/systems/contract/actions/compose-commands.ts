import { requireZeroExitCode } from '../../../platform/compose/compose.ts';
import { listComposeProfiles } from '../../../platform/compose/compose-file.ts';
import { createInputRunner } from '../../../platform/compose/project/config.ts';
import type { ActionDependencies } from './types.ts';

const composeTimeoutMs = 180_000;
const cliTimeoutMs = 30_000;

type CommandOptions = { readonly what: string; readonly signal?: AbortSignal };

/** Runs Compose with all of the file's profiles enabled. @throws StackError `rejected`, with Compose's output */
export async function runComposeCommand(
  dependencies: ActionDependencies,
  args: readonly string[],
  { what, ...options }: CommandOptions,
): Promise<void> {
  const { project } = await dependencies.compose();
  const run = createInputRunner(dependencies.engine, { project, values: {} }, listComposeProfiles(project.file));
  requireZeroExitCode(await run(args, { timeoutMs: composeTimeoutMs, ...options }), what);
}

/** Runs the engine's CLI (`docker` or `podman`). @throws StackError `rejected`, with the CLI's output */
export async function runEngineCli(
  dependencies: ActionDependencies,
  args: readonly string[],
  { what, ...options }: CommandOptions,
): Promise<void> {
  requireZeroExitCode(await dependencies.cli(args, { timeoutMs: cliTimeoutMs, ...options }), what);
}

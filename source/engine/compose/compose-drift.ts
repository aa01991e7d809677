import { StackError } from '../../base/errors.ts';
import { lastOutputLines } from '../run.ts';
import type { RunCompose } from './compose.ts';

/**
 * Returns the containers of these services that the next `up` would recreate, using a Compose dry run. `config --hash`
 * is unreliable for services with `env_file` or another service's network. @throws StackError `rejected`
 */
export async function findContainersToRecreate(
  compose: RunCompose,
  services: readonly string[],
): Promise<readonly string[]> {
  if (services.length === 0) return [];
  const steps = await dryRun(compose, ['create', '--no-build', '--pull', 'never', ...services]);
  return steps.flatMap(({ container, step }) => (step === 'Recreate' ? [container] : []));
}

/** Whether the command would also start or recreate other containers, such as this container's dependencies. */
export async function affectsOtherContainers(
  compose: RunCompose,
  args: readonly string[],
  container: string,
): Promise<boolean> {
  const steps = await dryRun(compose, args);
  // While a container is being recreated, it has a temporary name that ends with its real name.
  return steps.some(
    (each) => ['Recreate', 'Creating', 'Starting'].includes(each.step) && !each.container.endsWith(container),
  );
}

async function dryRun(compose: RunCompose, args: readonly string[]): Promise<{ container: string; step: string }[]> {
  const result = await compose(['--dry-run', ...args]);
  if (result.exitCode !== 0)
    throw new StackError('rejected.command-failed', `the Compose dry run failed: ${lastOutputLines(result, 1)}`);
  const lines = [...`${result.stdout}\n${result.stderr}`.matchAll(/Container (\S+)\s+(\w+)\s*$/gm)];
  return lines.map(([, container = '', step = '']) => ({ container, step }));
}

import { StackError } from '../../base/errors.ts';
import { lastLines } from '../run.ts';
import type { Compose } from './compose.ts';

/**
 * Returns the containers of these services that the next `up` would recreate, using a Compose dry run. `config --hash`
 * is unreliable for services with `env_file` or another service's network. @throws StackError `rejected`
 */
export async function wouldRecreate(compose: Compose, services: readonly string[]): Promise<readonly string[]> {
  if (services.length === 0) return [];
  const steps = await foreseen(compose, ['create', '--no-build', '--pull', 'never', ...services]);
  return steps.flatMap(({ container, step }) => (step === 'Recreate' ? [container] : []));
}

/** Whether the command would also start or recreate other containers, such as this container's dependencies. */
export async function touchesOthers(compose: Compose, words: readonly string[], container: string): Promise<boolean> {
  const steps = await foreseen(compose, words);
  // While a container is being recreated, it has a temporary name that ends with its real name.
  return steps.some(
    (each) => ['Recreate', 'Creating', 'Starting'].includes(each.step) && !each.container.endsWith(container),
  );
}

async function foreseen(
  compose: Compose,
  words: readonly string[],
): Promise<readonly { readonly container: string; readonly step: string }[]> {
  const said = await compose(['--dry-run', ...words]);
  if (said.exitCode !== 0) throw new StackError('rejected', `Compose can't tell: ${lastLines(said, 1)}`);
  const lines = [...`${said.stdout}\n${said.stderr}`.matchAll(/Container (\S+)\s+(\w+)\s*$/gm)];
  return lines.map(([, container = '', step = '']) => ({ container, step }));
}

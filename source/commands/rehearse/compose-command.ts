/** Rejects `rehearse -- docker compose up web`. That service would bypass the relay, and be stopped at the end. */

import { basename } from 'node:path';
import { fallbackOnStackError, StackError } from '../../base/errors.ts';
import { shell } from '../../base/quoting.ts';
import type { ContainerDetails } from '../../platform/container.ts';
import type { CommandDependencies } from '../command-dependencies.ts';
import type { RehearseFlags } from './declaration.ts';

/** With `--listen`, the command is allowed, since containers may then reach the relay. @throws StackError `usage` */
export async function rejectComposeUp(dependencies: CommandDependencies<RehearseFlags>): Promise<void> {
  const { userCommand, flags, env } = dependencies;
  const words = parseComposeUp(userCommand);
  if (words === null || flags.listen !== '127.0.0.1') return;

  const { listEngine, selectStackName } = await import('../target/select.ts');
  const { recogniseContainerRole } = await import('../../systems/find/recognise.ts');
  // If the user gave a database address, `flags.host` holds that address, so use the default engine instead.
  const host = flags.typedAddresses === undefined ? flags.host : undefined;
  const engine = { flags: { ...flags, host }, env };
  const { all } = await listEngine(engine).catch(fallbackOnStackError({ all: [] }));
  const project = await selectStackName(engine, 'change').catch(fallbackOnStackError(undefined));
  const clients = all
    .filter(({ container }) => container.project === project)
    .filter((details) => (recogniseContainerRole(details) ?? 'backend') === 'backend');
  rejectRunningServices(words, clients);
}

/** For `compose up`, `start` or `restart`, returns the arguments that may name services. Null for other commands. */
export function parseComposeUp(argv: readonly string[]): readonly string[] | null {
  const composeAt = argv.findIndex((word) => /^((docker|podman)-)?compose$/.test(basename(word)));
  // `run` and `exec` are matched too, so that the `start` in `compose run web npm start` is not taken for the verb.
  const verbAt = argv.findIndex((word, index) => index > composeAt && /^(up|start|restart|run|exec)$/.test(word));
  if (composeAt < 0 || !/^(up|start|restart)$/.test(argv[verbAt] ?? '')) return null;
  return argv.slice(verbAt + 1).filter((word) => !word.startsWith('-'));
}

/** Rejects services that run outside the host's network, as they cannot reach a relay on loopback. */
export function rejectRunningServices(words: readonly string[], clients: readonly ContainerDetails[]): void {
  const services = clients
    .filter(({ container }) => container.state === 'running' && container.network !== 'host')
    .map(({ container }) => container.service)
    .filter((service) => service !== null)
    .filter((service) => words.length === 0 || words.includes(service));
  if (services.length === 0) return;

  const flags = [...new Set(services)].sort().map((service) => shell`--attach ${service}`);
  const why = 'a service that Compose starts would bypass the relay';
  throw new StackError(
    'usage.attach-required',
    `${why}; leave it running, and replace the command with ${flags.join(' ')}`,
  );
}

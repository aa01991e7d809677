/** Recognises `rehearse -- docker compose up web`, which bypasses the relay, and stops the service when it ends. */
import { basename } from 'node:path';
import { StackError } from '../../base/errors.ts';
import type { ContainerDetails } from '../../platform/container.ts';

/** Returns the words that may name services; null for any other command. */
export function parseComposeUp(argv: readonly string[]): readonly string[] | null {
  const composeAt = argv.findIndex((word) => /^((docker|podman)-)?compose$/.test(basename(word)));
  const verbAt = argv.findIndex((word, index) => index > composeAt && /^(up|start|restart|run|exec)$/.test(word));
  if (composeAt < 0 || !/^(up|start|restart)$/.test(argv[verbAt] ?? '')) return null;
  return argv.slice(verbAt + 1).filter((word) => !word.startsWith('-'));
}

/** Only a container on the host's network can reach a relay on its loopback. @throws StackError `usage` */
export function rejectRunningServices(words: readonly string[], clients: readonly ContainerDetails[]): void {
  const services = clients
    .filter(({ container }) => container.state === 'running' && container.network !== 'host')
    .map(({ container }) => container.service)
    .filter((service) => service !== null && (words.length === 0 || words.includes(service)));
  if (services.length === 0) return;

  const flags = [...new Set(services)].sort().map((service) => `--attach ${service}`);
  const why = 'a service that Compose starts would bypass the relay';
  throw new StackError('usage.attach-required', `${why}; leave it running, and replace the command with ${flags.join(' ')}`);
}

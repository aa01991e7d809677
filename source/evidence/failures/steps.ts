/** The commands with which a fix ends. A container that Compose did not create has no `up`. */
import { shell } from '../../base/quoting.ts';
import type { FailingService } from './types.ts';

export const isFromCompose = ({ details }: FailingService): boolean => details.origin.folder !== undefined;

export const thenApply = (step: string, service: FailingService): string =>
  isFromCompose(service) ? `${step}, then run: ${service.upCommand}` : `${step}, then create the container again.`;

/** The included stack builds its changed images by itself, and has no `--build`. */
export const thenBuild = (step: string, service: FailingService): string =>
  service.hasBuild && !service.isShipped ? `${thenApply(step, service)} --build` : thenApply(step, service);

/** `up` also starts what waits for a stopped container, but it leaves a running one alone. */
export function formatRestart(service: FailingService): string {
  const { name, state } = service.details.container;
  const isStopped = state === 'exited' || state === 'created';
  return isStopped && isFromCompose(service) ? service.upCommand : shell`docker restart ${name}`;
}

/** `up` alone only starts a container whose definition has not changed, even if it is asked for new volumes. */
export function formatRecreate({ details, name, upCommand, isShipped }: FailingService): string {
  // The included stack has no `--service`, and `down` takes no profile.
  if (isShipped) return `${upCommand.replace(/ up .*(?=--project )/, ' down ')} && ${upCommand}`;

  const service = shell`--service ${details.container.service ?? name}`;
  return `${upCommand.replace(' up ', ' down ')} ${service} && ${upCommand}`;
}

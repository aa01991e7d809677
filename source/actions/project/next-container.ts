/** Predicts where the container that Compose creates for a service will look for its data. Pure. */
import { findDataDirectory, type Startup } from '../../guard/directories.ts';
import type { ContainerChange } from '../../model/guard.ts';
import { declaredSystemOf } from '../../platform/compose/compose-file.ts';
import type { ResolvedLaunchService } from '../../platform/compose/project/compare.ts';
import { unescapeDollars } from '../../platform/compose/project/config.ts';
import {
  findPlace,
  isSamePlace,
  listMounts,
  listNextMounts,
  listRemounts,
} from '../../platform/compose/project/mounts.ts';
import type { ContainerDetails } from '../../platform/container.ts';

/** Until the image is pulled, `current` stands in for it. */
export function predictStartup(
  { resolved, declared, image, imageName }: ResolvedLaunchService,
  current?: ContainerDetails,
): Startup {
  const env = { ...(image ?? current)?.env };
  for (const [name, value] of Object.entries(resolved.environment ?? {})) {
    if (value !== null) env[name] = unescapeDollars(value);
  }

  // Another entry point discards the image's command (docs.docker.com/reference/compose-file/services).
  const defaultCommand = resolved.entrypoint ? [] : (image?.command ?? []);
  const entrypoint = resolved.entrypoint?.map(unescapeDollars) ?? image?.entrypoint ?? current?.argv ?? [];
  const command = resolved.command?.map(unescapeDollars) ?? defaultCommand;
  return {
    argv: [...entrypoint, ...command],
    env,
    workingDirectory: resolved.working_dir ?? image?.workingDirectory ?? current?.workingDirectory ?? '/',
    origin: { system: declaredSystemOf(declared) },
    ports: declared.ports,
    container: { image: resolved.image === undefined ? declared.name : imageName },
  };
}

export function describeReplacement(
  service: ResolvedLaunchService,
  current: ContainerDetails,
  { renewsVolumes = false }: { readonly renewsVolumes?: boolean | undefined },
): Pick<ContainerChange, 'remounts' | 'move'> {
  const mounts = listMounts(current);
  const imageVolumes = service.image?.volumes ?? null;
  const nextMounts = listNextMounts(service.resolved, service.config, mounts, { imageVolumes, renewsVolumes });
  const remounts = current.mounts === undefined ? [] : listRemounts(mounts, nextMounts);

  const from = findDataDirectory(current);
  const to = findDataDirectory(predictStartup(service, current), current);
  if (from === to) return { remounts };

  const place = findPlace(from, mounts);
  const nextPlace = findPlace(to, nextMounts);
  if (!isSamePlace(place, nextPlace)) return { remounts, move: { from, to } };
  // The mount and the directory have changed together, so the server finds the same files.
  return { remounts: remounts.filter(({ path }) => path !== place?.target && path !== nextPlace?.target) };
}

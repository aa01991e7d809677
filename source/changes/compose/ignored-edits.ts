/** Finds the edits that cannot take effect, because a server reads those settings only while it creates its data. */
import { fallbackOnStackError } from '../../base/errors.ts';
import { formatFullList, sanitizeLine } from '../../base/format.ts';
import type { ResolvedLaunchService } from '../../platform/compose/project/compare.ts';
import { digestInitVariables, initRules } from '../../platform/compose/project/init-variables.ts';
import { findPlace, listMounts, listNextMounts, type Place } from '../../platform/compose/project/mounts.ts';
import type { Platform } from '../../platform/platform.ts';
import { isWithinFolder } from '../../platform/storage.ts';
import { makesContainer } from './changes.ts';
import { predictStartup } from './next-container.ts';
import type { PlannedChange, ProjectRequest } from './types.ts';

/** The images of all `initRules` run the scripts in this folder, but only on new data. */
const scriptFolder = '/docker-entrypoint-initdb.d';

export async function describeIgnoredEdits(
  platform: Platform,
  services: readonly ResolvedLaunchService[],
  changes: readonly PlannedChange[],
  request: ProjectRequest,
): Promise<readonly string[]> {
  const warnings: string[] = [];
  for (const service of services) {
    const change = changes.find((other) => other.service === service.declared.name && makesContainer(other));
    for (const { settings, marker } of change ? listInitEdits(service, change, request) : []) {
      const hasData = await exists(platform, service, marker);
      if (hasData === false) continue;
      warnings.push(
        `Warning: the edit of ${formatFullList(settings)} has no effect on ${hasData ? 'the' : 'any'} data in ${marker.source}, because ${service.declared.name} reads that only while it creates a new database. Make the same change in the database, or undo the edit.`,
      );
    }
  }
  return warnings.map(sanitizeLine);
}

/** Lists the edited settings, with the place in the new container's mounts that shows whether they come too late. */
function listInitEdits(
  service: ResolvedLaunchService,
  { differences }: PlannedChange,
  { renewsVolumes = false }: ProjectRequest,
): readonly { readonly settings: readonly string[]; readonly marker: Place }[] {
  const { resolved, config, containers, remembered, image } = service;
  const [current] = containers;
  const before = current ? digestInitVariables(current.env) : remembered?.initDigests;
  if (before === undefined) return [];

  const { env } = predictStartup(service, current);
  const after = digestInitVariables(env);
  const edited = Object.keys({ ...before, ...after }).filter((name) => before[name] !== after[name]);
  const scripts = differences.flatMap((difference) =>
    difference.kind === 'mount' && difference.to !== null && isWithinFolder(difference.path, scriptFolder)
      ? [difference.path]
      : [],
  );
  const options = { imageVolumes: image?.volumes ?? null, renewsVolumes };
  const mounts = listNextMounts(resolved, config, current ? listMounts(current) : new Map(), options);
  return initRules.flatMap((rule) => {
    const settings = [...edited.filter((name) => rule.variables.test(name)).sort(), ...scripts];
    const marker = findPlace(rule.marker(env), mounts);
    return settings.length > 0 && marker !== null ? [{ settings, marker }] : [];
  });
}

/** Returns null if that cannot be read. Until the service's image is pulled, its previous one serves to look. */
async function exists(
  platform: Platform,
  { image, containers }: ResolvedLaunchService,
  place: Place,
): Promise<boolean | null> {
  const previousId = containers[0]?.imageId;
  const helper = image ?? (previousId === undefined ? null : await platform.inspectImage?.(previousId));
  const files = await platform.openFiles?.();
  const entries = helper && (await files?.readInStorage(helper, [place], 4_096).catch(fallbackOnStackError(null)));
  return entries ? entries[0] !== null : null;
}

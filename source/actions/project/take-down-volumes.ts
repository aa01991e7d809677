/**
 * Chooses the volumes that `down --volumes` deletes if the Compose files are broken or gone. Compose then deletes all that
 * have the project's label (pkg/compose/down.go). So does paws-top, but it spares those that seem to be external, or to
 * belong to another project of the same name.
 */

import { fallbackOnStackError } from '../../base/errors.ts';
import { isRecord, parseYamlMapping } from '../../config/yaml.ts';
import { readTextOrNull } from '../../platform/address.ts';
import { listComposePaths } from '../../platform/compose/compose-files.ts';
import { readLastStart } from '../../platform/compose/project/last-start.ts';
import { selectProject } from '../../platform/compose/project/select.ts';
import { openEngineInventory } from '../../platform/providers.ts';
import { nameIncludedVolumes, type Stack } from './included/take-down.ts';

/**
 * For a project without containers, narrows the volumes with its label to those of its last start, or else to those of
 * the included stack, if it has the `core` volumes that every profile of that stack creates. @throws StackError
 */
export async function selectOwnVolumes(stack: Stack, labelled: readonly string[]): Promise<readonly string[]> {
  const lastStart = readLastStart(stack.engine.env, stack.name);
  if (lastStart !== null)
    return labelled.filter((volume) => lastStart.services.some(({ volumes }) => volumes.includes(volume)));

  const { all, core } = await nameIncludedVolumes(stack);
  const hasIncludedStack = core.every((volume) => labelled.includes(volume));
  return hasIncludedStack ? labelled.filter((volume) => all.includes(volume)) : labelled;
}

/** A top-level key with its indented lines, which can be parsed despite a syntax error elsewhere. */
const volumesSection = /^volumes:.*(?:[\r\n]+[ \t#].*)*/m;
const networksSection = /^networks:.*(?:[\r\n]+[ \t#].*)*/m;
/** The word `external` outside a comment. Within the section of volumes, any such use counts. */
const externalWord = /^[^#\n]*\bexternal\b(?!-)/m;
/** `external` where it looks like a key. In the rest of the file, the word does not count in a value or a longer name. */
const externalKey = /^(?:[^#\n]*[{,])?[ \t"'-]*external\b(?!-)|^[^#\n]*(?<![\w/-])external["']?(?:\s*[:=]|\s+true)/m;

/** Returns a broken file's volumes by key, or null if they are illegible and one may be external. */
function readDeclarations(text: string): readonly (readonly [string, unknown])[] | null {
  const section = volumesSection.exec(text)?.[0] ?? text;
  const file = parseYamlMapping(text) ?? parseYamlMapping(section);
  const entries = Object.entries(file?.volumes ?? {});
  // A wrongly indented `external: true` is valid YAML, and an anchor may be defined outside the section.
  const isDeclaration = ([key, volume]: [string, unknown]): boolean => key !== 'external' && isRecord(volume ?? {});
  const isLegible = entries.length > 0 && entries.every(isDeclaration) && !/^external\s*:/m.test(text);
  // An external network does not matter, unless its section has an anchor or has swallowed the volumes.
  const relevant = text.replace(networksSection, (networks) => (/&|\bvolumes:/.test(networks) ? networks : ''));
  const mayHaveExternal = externalKey.test(relevant) || externalWord.test(volumesSection.exec(text)?.[0] ?? '');
  return isLegible || !mayHaveExternal ? entries : null;
}

/** Leaves out the volumes that the broken files mark as external, or all if that part is illegible. @throws StackError */
export async function omitExternalVolumes(
  { engine: { env, cli }, name, containers }: Stack,
  volumes: readonly string[],
): Promise<readonly string[]> {
  if (volumes.length === 0) return [];
  const selection = await selectProject({ project: name, containers, env }).catch(fallbackOnStackError(null));
  if (!selection?.files) return volumes;

  const inventory = await openEngineInventory(cli);
  const namesByKey = await inventory.listVolumes(name);
  const externalNames: unknown[] = [];
  for (const path of listComposePaths(selection.files)) {
    const declarations = readDeclarations(readTextOrNull(path) ?? '');
    if (declarations === null) return [];

    for (const [key, volume] of declarations) {
      if (!isRecord(volume) || !volume.external) continue;
      // `external.name` is the older syntax. The key finds a volume whose name has variables.
      const declaredName = isRecord(volume.external) ? volume.external.name : volume.name;
      externalNames.push(declaredName ?? key, namesByKey.get(key));
    }
  }
  return volumes.filter((volume) => !externalNames.includes(volume));
}

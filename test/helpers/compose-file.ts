import { isUnknownRecord } from '../../source/base/fields.ts';
import { parseYamlMapping } from '../../source/config/yaml.ts';
import type { ComposeFile } from '../../source/platform/compose/compose-file.ts';
import type { ComposeVariables } from '../../source/platform/compose/compose-variables.ts';
import { toComposeFile } from '../../source/platform/compose/parse-compose-file.ts';

/** Reads a Compose file without Compose and without the cache, as the included stack's is read. Null if it is invalid. */
export function parseComposeFile(text: string, variables: ComposeVariables): ComposeFile | null {
  const raw = parseYamlMapping(text, { maxAliasCount: 10_000 });
  return isUnknownRecord(raw?.services) ? toComposeFile(raw, variables, [text]) : null;
}

import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

/**
 * Returns the environment for one build's runs of `status`. Two builds that share a cache folder replace each other's
 * compiled code, so that their runs would start without it.
 */
export function createOwnCache(): NodeJS.ProcessEnv {
  const folder = mkdtempSync(join(tmpdir(), 'paws-bench-cache-'));
  process.once('exit', () => rmSync(folder, { recursive: true, force: true }));
  return { XDG_CACHE_HOME: folder };
}

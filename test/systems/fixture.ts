import { readFileSync } from 'node:fs';

/**
 * Loads a recorded response from `test/fixtures/<system>/<situation>.json`. All were captured from running systems,
 * except those named `after-…`, which are based on the documentation or the source code.
 */
export function fixture<T>(system: string, situation: string): T {
  const path = new URL(`../fixtures/${system}/${situation}.json`, import.meta.url);
  return JSON.parse(readFileSync(path, 'utf8')) as T;
}

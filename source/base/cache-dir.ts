import { homedir } from 'node:os';
import { join } from 'node:path';

/** Returns the folder for what may be deleted at any time: `$XDG_CACHE_HOME/paws-top` (XDG base directories). */
export const cacheDir = (env: NodeJS.ProcessEnv): string =>
  join(env.XDG_CACHE_HOME || join(env.HOME || homedir(), '.cache'), 'paws-top');

/** Each open screen and `metrics` process has a socket here, at which `status` can ask it. */
export const screenSocketDir = (env: NodeJS.ProcessEnv): string => join(cacheDir(env), 'screens');

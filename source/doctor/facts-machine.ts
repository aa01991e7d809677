import { totalmem } from 'node:os';
import { join } from 'node:path';
import process from 'node:process';
import { readTextOrNull } from '../engine/search-context.ts';
import { numberOrNull } from '../systems/kit/fields.ts';
import type { MachineFacts } from './facts-types.ts';

/** Reads this machine's memory and inotify limits. Tests can point `root` at a fake file system. Never throws. */
export function readMachineFacts(root = '/'): MachineFacts {
  const inotify = (name: string) => numberOrNull(readTextOrNull(join(root, 'proc/sys/fs/inotify', name)));
  return {
    platform: process.platform,
    memoryBytes: totalmem(),
    availableBytes: process.availableMemory() || null,
    inotifyInstances: inotify('max_user_instances'),
    inotifyWatches: inotify('max_user_watches'),
  };
}

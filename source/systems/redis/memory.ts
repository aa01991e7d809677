/** Gets a server's keys from its memory into its files, and keeps such a file from a server that must not load one. */
import { posix } from 'node:path';
import { StackError } from '../../base/errors.ts';
import { sanitizeLine } from '../../base/format.ts';
import { waitUntil } from '../../base/wait.ts';
import type { MemberAccess } from '../../model/access.ts';
import { type Platform, requireCapability } from '../../platform/platform.ts';
import type { SystemUndo } from '../contract/actions/types.ts';
import type { FileAside, SaveMemoryOptions } from '../contract/data-rules.ts';
import type { RunUndo } from '../system.ts';
import { withRedisSession } from './inspection/client-probe.ts';
import { openRedisSession } from './probes/session.ts';

/** Long enough to write tens of gigabytes. */
const saveTimeoutMs = 600_000;

async function readPersistence(access: MemberAccess): Promise<readonly string[]> {
  const [info] = await withRedisSession(access, (session) => session.send(['info', 'persistence']));
  return String(info).split(/\r?\n/);
}

const unchangedLine = 'rdb_changes_since_last_save:0';

export const isMemorySaved = async (access: MemberAccess): Promise<boolean> =>
  (await readPersistence(access)).includes(unchangedLine);

/** Decides from the lines of INFO what must happen until the files have every write. @throws StackError if they cannot */
export function findNextStep(lines: readonly string[], options: SaveMemoryOptions): 'none' | 'wait' | 'save' {
  // Only an append-only file is in a folder of its own.
  const { loads = '/', isForced = false } = options;
  const has = (line: string): boolean => lines.includes(line);
  // A server that is loading has nothing that its files lack.
  if (has('loading:1')) return isForced ? 'wait' : 'none';
  if (has('aof_enabled:1') && loads.includes('/')) {
    if (has('aof_last_write_status:err')) throw new StackError('rejected', 'it cannot write its append-only file');
    // With `everysec`, acknowledged writes stay in the buffer for up to 2 s during an fsync (redis src/aof.c).
    return lines.some((line) => /^aof_buffer_length:[1-9]/.test(line)) ? 'wait' : 'none';
  }
  if (has(unchangedLine) && !isForced) return 'none';
  // SAVE is refused while a BGSAVE runs (redis.io, "SAVE").
  return has('rdb_bgsave_in_progress:1') ? 'wait' : 'save';
}

export async function saveMemory(access: MemberAccess, options: SaveMemoryOptions): Promise<void> {
  const session = openRedisSession(access, saveTimeoutMs);
  async function trySaving(): Promise<boolean> {
    const step = findNextStep(await readPersistence(access), options);
    if (step === 'save') await session.send(['save']);
    return step !== 'wait';
  }
  const isSaved = await waitUntil(trySaving, { intervalMs: 20, timeoutMs: saveTimeoutMs }).finally(session.close);
  if (!isSaved) throw new StackError('timeout.condition', 'it does not finish writing its files');
}

// "$1" is the file, and "$2" holds it meanwhile, or is empty if there was none. So both scripts can be repeated.
const setAsideScript = 'if [ -e "$2" ]; then rm -f "$1"; elif [ -e "$1" ]; then mv "$1" "$2"; else : >"$2"; fi';
const putBackScript =
  'if [ -s "$2" ]; then mv -f "$2" "$1"; elif [ -e "$2" ]; then rm -f "$1" "$2"; else echo none; fi';

async function runScript(platform: Platform, container: string, path: string, script: string): Promise<string> {
  // The official entry point repairs no permissions if it finds a name that does not end in .rdb.
  const aside = posix.join(posix.dirname(path), `paws-top-${posix.basename(path)}`);
  const argv = ['sh', '-c', script, 'sh', path, aside];
  const { exitCode, output } = await requireCapability(platform, 'control').command(container, argv, { user: '0' });
  if (exitCode !== 0) throw new StackError('rejected.command-failed', sanitizeLine(output.trim()));
  return output.trim();
}

export const setFileAside = (platform: Platform, { member }: MemberAccess, path: string): FileAside => {
  const undo: SystemUndo = {
    op: 'system',
    system: 'redis',
    action: 'put-back-file',
    name: `temporary ${posix.basename(path)} of ${member.name}`,
    data: { container: member.container, path },
  };
  return { undo, run: async () => void (await runScript(platform, member.container, path, setAsideScript)) };
};

/** Removes the temporary file, which the server would otherwise load at every start, even with `save ""`. */
export const putFileBack: RunUndo = async ({ name, data }, { platform, access }) => {
  const container = String(data.container);
  if ((await platform.inspect(container)) === null) return null;
  const own = access.find(({ member }) => member.container === container && member.system === 'redis');
  // A server answers only once a SAVE has ended, and once it has opened the file that it loads.
  const answers = async (): Promise<boolean> =>
    own !== undefined &&
    readPersistence(own).then(
      () => true,
      (error: unknown) => error instanceof StackError && ['rejected', 'unauthorized'].includes(error.kind),
    );
  await waitUntil(answers, { intervalMs: 50, timeoutMs: 10_000 });
  return (await runScript(platform, container, String(data.path), putBackScript)) === 'none' ? null : `${name} removed`;
};

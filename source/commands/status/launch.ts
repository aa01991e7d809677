/**
 * Runs `status` and the other daily commands from a single bundled script (build/status-script.mjs), with a
 * cache of V8's compiled code. The cache is written on exit, so it includes the functions that V8 compiles lazily. That
 * saves a fifth to a third of the CPU time, compared with Node's compile cache.
 */
import { hash } from 'node:crypto';
import { existsSync, mkdirSync, readdirSync, readFileSync, renameSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { dirname, join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { setFlagsFromString } from 'node:v8';
import { Script } from 'node:vm';
import { cacheDir, screenSocketDir } from '../../base/cache-dir.ts';

/** Set by the build, to detect a stale cache. V8 compares only the source's length (src/snapshot/code-serializer.cc). */
declare const STATUS_SCRIPT_HASH: string;

/** The cache is rewritten at this age, to add functions that earlier runs did not need. That costs the run about 0.1 s. */
const refreshAfterMs = 86_400_000;
const command = process.argv[2];
/** Those of `status` mean ok, degraded and down. Other runs may compile too little code to be worth caching. */
const cachedExitCodes = command === 'status' ? [0, 1, 2] : [0];

/** A screen usually does the work then, which leaves a tenth of the code to load. */
const asksScreen = command === 'status' && tryFileAccess(() => readdirSync(screenSocketDir(process.env)).length > 0);
const findCachePath = (): string => join(cacheDir(process.env), asksScreen ? 'status-ask.code' : `${command}.code`);
const headerLength = 160;

/** The header includes a checksum, because V8 accepts damaged code, and then aborts the process. */
function createHeader(code: Buffer): Buffer {
  const text = `${STATUS_SCRIPT_HASH} ${process.version} ${process.arch} ${hash('sha1', code)}`;
  return Buffer.from(text.padEnd(headerLength));
}

/** The cache is optional, so a missing, full or read-only folder is no error. */
function tryFileAccess<T>(access: () => T): T | undefined {
  try {
    return access();
  } catch (error) {
    if (error instanceof Error && 'syscall' in error) return undefined;
    throw error;
  }
}

/**
 * Whether this user owns the path, or its nearest existing parent. Under sudo, HOME may be another user's, and root
 * must neither run code from there nor leave files there.
 */
function isOwnPath(path: string): boolean {
  if (!existsSync(path) && dirname(path) !== path) return isOwnPath(dirname(path));
  return statSync(path).uid === process.getuid?.();
}

function readCache(): { readonly code: Buffer; readonly isRecent: boolean } | undefined {
  const path = findCachePath();
  if (!isOwnPath(dirname(path)) || !isOwnPath(path)) return undefined;

  const bytes = readFileSync(path);
  const code = bytes.subarray(headerLength);
  if (!bytes.subarray(0, headerLength).equals(createHeader(code))) return undefined;
  return { code, isRecent: Date.now() - statSync(path).mtimeMs < refreshAfterMs };
}

function writeCache(script: Script): void {
  const path = findCachePath();
  if (!isOwnPath(dirname(path))) return;

  const code = script.createCachedData();
  const partial = `${path}.${process.pid}.new`;
  mkdirSync(dirname(path), { recursive: true, mode: 0o700 });
  try {
    writeFileSync(partial, Buffer.concat([createHeader(code), code]), { mode: 0o600, flush: true });
    renameSync(partial, path);
  } finally {
    rmSync(partial, { force: true });
  }
}

const filename = join(import.meta.dirname, 'status-script.cjs');
const load = createRequire(filename);

// Load Node's own modules before changing V8's flags, because V8 then rejects their precompiled code.
const commonModules = ['net', 'fs/promises', 'timers/promises'];
const pollingModules = ['http', 'https', 'dns/promises', 'zlib', 'child_process', 'stream/promises', 'assert', 'tty'];
for (const name of asksScreen ? commonModules : [...commonModules, ...pollingModules]) load(`node:${name}`);
// build/launcher.mjs explains these flags.
setFlagsFromString('--no-maglev --no-concurrent-sparkplug');

const cache = tryFileAccess(readCache);
// The build has made the script ASCII, which needs no decoding.
const script = new Script(readFileSync(filename, 'latin1'), { filename, cachedData: cache?.code });
process.once('exit', (code) => {
  const isCurrent = cache?.isRecent === true && !script.cachedDataRejected;
  if (!isCurrent && cachedExitCodes.includes(code)) tryFileAccess(() => writeCache(script));
});

const importMeta = { url: pathToFileURL(filename).href, dirname: import.meta.dirname };
// The script evaluates to a function of `require`, `import.meta` and `__dirname`, whose body is cli.ts.
const runCli = script.runInThisContext();
runCli(load, importMeta, import.meta.dirname);

/** Real servers and clients for tests that run them as plain processes. Each is installed on first use. */
import { execFile } from 'node:child_process';
import { existsSync } from 'node:fs';
import { mkdir } from 'node:fs/promises';
import { createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';

/** Outside the home directory, so that servers which drop root can still read their own files. */
const cache = join(tmpdir(), 'paws-top-test-programs');

/** Takes a lock, because test files run in parallel and package managers cannot. */
export async function runExclusively(script: string, ...args: readonly string[]): Promise<void> {
  await mkdir(cache, { recursive: true });
  await promisify(execFile)('flock', [join(cache, 'lock'), 'sh', '-ec', script, 'sh', ...args], {
    env: { ...process.env, DEBIAN_FRONTEND: 'noninteractive' },
    maxBuffer: 64 * 1024 * 1024,
  });
}

/** Installs the missing ones of these Debian packages without starting their services. Installing requires root. */
export async function ensureDebianPackages(...packages: readonly string[]): Promise<void> {
  const script = `
    [ "$(dpkg-query -W -f '\${db:Status-Status}\\n' "$@" 2>/dev/null | grep -cx installed)" -ge $# ] && exit 0
    if [ ! -e /usr/sbin/policy-rc.d ]; then
      trap 'rm /usr/sbin/policy-rc.d' EXIT
      printf '#!/bin/sh\\nexit 101\\n' > /usr/sbin/policy-rc.d
      chmod +x /usr/sbin/policy-rc.d
    fi
    apt-get update -q
    apt-get install -y -q --no-install-recommends -o DPkg::Lock::Timeout=300 "$@"`;
  await runExclusively(script, ...packages);
}

/** Installs a conda-forge package, such as `valkey-server=9`, and returns the directory of its programs. */
export async function ensureCondaPackage(spec: string): Promise<string> {
  const prefix = join(cache, spec.replace(/[^\w.]+/g, '-'));
  if (!existsSync(join(prefix, 'complete'))) {
    const script = `
      [ -e "$1/complete" ] && exit 0
      command -v micromamba > /dev/null || { echo "micromamba is required to install $2" >&2; exit 1; }
      rm -rf "$1"
      micromamba create -y -q -r "$1.root" -p "$1" --override-channels -c conda-forge "$2"
      touch "$1/complete"`;
    await runExclusively(script, prefix, spec);
  }
  return join(prefix, 'bin');
}

/** A loopback port that is free at this moment. */
export function freePort(): Promise<number> {
  return new Promise((resolve, reject) => {
    const server = createServer().once('error', reject);
    server.listen(0, '127.0.0.1', () => {
      const { port } = server.address() as { port: number };
      server.close(() => resolve(port));
    });
  });
}

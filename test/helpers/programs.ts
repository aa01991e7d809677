/** Real servers and clients for tests that run them as plain processes. Each is installed on first use. */
import { execFile } from 'node:child_process';
import { randomInt } from 'node:crypto';
import { once } from 'node:events';
import { existsSync, readdirSync } from 'node:fs';
import { mkdir } from 'node:fs/promises';
import { createServer, type ListenOptions, type Server } from 'node:net';
import { machine, tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import { promisify } from 'node:util';

/** Outside the home directory, so that servers which drop root can still read their own files. */
export const programCache = join(tmpdir(), 'paws-top-test-programs');

/** Takes a lock, because test files run in parallel and package managers cannot. */
export async function runExclusively(script: string, ...args: readonly string[]): Promise<void> {
  await mkdir(programCache, { recursive: true });
  await promisify(execFile)('flock', [join(programCache, 'lock'), 'nice', 'sh', '-ec', script, 'sh', ...args], {
    env: { ...process.env, DEBIAN_FRONTEND: 'noninteractive' },
    maxBuffer: 64 * 1024 * 1024,
  });
}

/** Installs the missing ones of these Debian packages without starting their services. Installing requires root. */
export async function ensureDebianPackages(...packages: readonly string[]): Promise<void> {
  const areInstalled = `[ "$(dpkg-query -W -f '\${db:Status-Status}\\n' "$@" 2>/dev/null | grep -cx installed)" -ge $# ]`;
  // Check without the lock first: another file may hold it for minutes, and tests start servers in the middle of a fault.
  const [code] = await once(execFile('sh', ['-c', areInstalled, 'sh', ...packages]), 'exit');
  if (code === 0) return;

  const script = `
    ${areInstalled} && exit 0
    if [ ! -e /usr/sbin/policy-rc.d ]; then
      trap 'rm /usr/sbin/policy-rc.d' EXIT
      printf '#!/bin/sh\\nexit 101\\n' > /usr/sbin/policy-rc.d
      chmod +x /usr/sbin/policy-rc.d
    fi
    apt-get update -q
    apt-get install -y -q --no-install-recommends -o DPkg::Lock::Timeout=300 "$@"`;
  await runExclusively(script, ...packages);
}

/** Runs a script that fills the folder `$1`, unless it has completed before. Returns the folder. */
async function installOnce(name: string, script: string, ...args: readonly string[]): Promise<string> {
  const folder = join(programCache, name.replace(/[^\w.]+/g, '-'));
  if (!existsSync(join(folder, 'complete'))) {
    const guarded = `[ -e "$1/complete" ] && exit 0; rm -rf "$1"; (${script}); touch "$1/complete"`;
    await runExclusively(guarded, folder, ...args);
  }
  return folder;
}

/** Installs conda-forge packages, such as `valkey-server=9`, and returns the directory of their programs. */
export async function ensureCondaPackage(...specs: readonly string[]): Promise<string> {
  const script = `
    prefix=$1 root=$2; shift 2
    command -v micromamba > /dev/null || { echo "micromamba is required to install $*" >&2; exit 1; }
    micromamba create -y -q -r "$root" -p "$prefix" --override-channels -c conda-forge "$@"`;
  return join(await installOnce(specs.join('-'), script, join(programCache, 'micromamba'), ...specs), 'bin');
}

/** Installs npm packages, and returns the folder from which they can be imported. */
export function ensureNpmPackages(...packages: readonly string[]): Promise<string> {
  const script = 'mkdir "$1"; npm install --ignore-scripts --no-audit --no-fund --prefix "$@"';
  return installOnce(['npm', ...packages].join('-'), script, ...packages);
}

/** Installs the newest Node.js release that matches `version`, such as `26.0`, from npm. Returns the program. */
export async function ensureNode(version: string): Promise<string> {
  const name = `node-${process.platform}-${process.arch}`;
  const script = 'mkdir "$1"; npm install --prefix "$1" --ignore-scripts --no-audit --no-fund "$2"';
  return join(await installOnce(`node-${version}`, script, `${name}@${version}`), 'node_modules', name, 'bin/node');
}

/**
 * Unpacks packages of any Debian release, with their libraries, from this machine's mirror. APT gets a state of its own,
 * so the machine's packages and sources do not change. Returns the root folder; `commandInRoot` runs its programs.
 */
export function ensureDebianRoot(release: string, packages: readonly string[]): Promise<string> {
  const script = `
    root=$1 release=$2; shift 2
    mirror() { apt-get indextargets --format '$(REPO_URI)' 'Label: Debian' | head -n 1; }
    [ -n "$(mirror)" ] || apt-get update -q
    mkdir -p "$root/apt/lists/partial" "$root/apt/none"; cd "$root/apt"; touch status
    echo "deb [signed-by=/usr/share/keyrings/debian-archive-keyring.gpg] $(mirror) $release main" > sources.list
    apt() {
      apt-get -q -o Dir::State="$PWD" -o Dir::State::status="$PWD/status" -o Dir::Cache="$PWD" -o Acquire::Languages=none \\
        -o Dir::Etc::SourceList="$PWD/sources.list" -o Dir::Etc::SourceParts="$PWD/none" \\
        -o Dir::Etc::PreferencesParts="$PWD/none" "$@"
    }
    apt update --error-on=any
    apt install --simulate --no-install-recommends "$@" > plan
    apt download "$@" $(awk '$1 == "Inst" && $2 ~ /^z?lib/ && $2 !~ /perl|python/ { print $2 }' plan)
    for package in *.deb; do dpkg-deb --extract "$package" "$root"; done
    rm -r "$root/apt"
    # Servers run as a user who cannot write Python's bytecode here, and would compile their modules at every start.
    if [ -x /usr/bin/python3 ]; then /usr/bin/python3 -m compileall -q "$root/usr/lib/python3"; fi`;
  return installOnce([release, ...packages].join('-'), script, release, ...packages);
}

/** The command line for a program of `ensureDebianRoot`. It uses the release's own C library, through its loader (ld.so(8)). */
export function commandInRoot(root: string, program: string): readonly string[] {
  const triplet = `${machine()}-linux-gnu`;
  const libraries = ['lib', 'usr/lib'].map((folder) => join(root, folder, triplet)).filter(existsSync);
  const files = libraries.flatMap((folder) => readdirSync(folder).map((name) => join(folder, name)));
  const loader = files.find((file) => basename(file).startsWith('ld-linux'));
  if (loader === undefined) throw new Error(`${root} has no dynamic loader`);
  return [loader, '--library-path', libraries.join(':'), join(root, program)];
}

/** Below Linux's ephemeral range (ip_local_port_range), so no outgoing connection takes a port before its server binds it. */
const ports = { first: 16_500, count: 3_400 };

const tryListen = (options: ListenOptions): Promise<Server | null> =>
  new Promise((resolve) => {
    const server = createServer().once('error', () => resolve(null));
    server.listen(options, () => resolve(server));
  });

/** A free loopback port. No other test gets it while this process lives: an abstract socket (unix(7)) reserves it. */
export async function freePort(): Promise<number> {
  const offset = randomInt(ports.count);
  for (let index = 0; index < ports.count; index++) {
    const port = ports.first + ((offset + index) % ports.count);
    const reservation = await tryListen({ path: `\0paws-top-test-port-${port}` });
    if (reservation === null) continue;
    reservation.unref();
    const server = await tryListen({ port, host: '127.0.0.1' });
    if (server === null) continue;
    await once(server.close(), 'close');
    return port;
  }
  throw new Error(`all ${ports.count} ports from ${ports.first} are in use`);
}

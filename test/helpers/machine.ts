import { type ChildProcess, spawn } from 'node:child_process';
import { hash } from 'node:crypto';
import { once } from 'node:events';
import { chmodSync, existsSync, mkdtempSync, readFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { projectStateDir } from '../../source/platform/state-dir.ts';
import { type CliOptions, type CliResult, runCli } from './cli.ts';
import { programCache, runExclusively } from './programs.ts';
import { cli, plainEnvironment } from './pty.ts';
import { stopProcess } from './stop-process.ts';

/**
 * A disposable machine on this host (requires root on Debian) with its own network, host name, processes and cgroups,
 * and a copy-on-write file system. Only /tmp and the project are shared. It ends with its creator, even if that is
 * killed.
 */
export type Machine = {
  readonly name: string;
  /** The host PID of the machine's first process. */
  readonly pid: number;
  /** Returns the command line that runs `argv` inside the machine. */
  readonly inside: (...argv: readonly string[]) => [string, ...string[]];
  /** Runs a program and returns its output. Throws if it fails. */
  readonly run: (...argv: readonly string[]) => Promise<string>;
  readonly sh: (script: string) => Promise<string>;
  /** Starts a server in the background, with its output in the machine's /var/log/PROGRAM.log. */
  readonly start: (...argv: readonly string[]) => Promise<void>;
  /** Waits until a shell command succeeds. */
  readonly until: (script: string, withinS?: number) => Promise<void>;
  /** Runs the built paws-top inside the machine. */
  readonly cli: (args: readonly string[], options?: CliOptions) => Promise<CliResult>;
  /** Installs packages with `apt-get install`. */
  readonly install: (...packages: readonly string[]) => Promise<void>;
  /** Gives the machine outbound network access through the host, so that it can build images. */
  readonly uplink: () => Promise<void>;
  /** Starts dockerd with copies of these host images. */
  readonly dockerd: (images?: readonly string[], flags?: readonly string[]) => Promise<void>;
  readonly end: () => Promise<void>;
};

/** An isolated network switch that connects machines and the host, which is at PREFIX.1. */
export type Lan = {
  readonly hostAddress: string;
  /** Gives the machine an `eth0` with the next free address from PREFIX.2 on, and returns the address. */
  readonly join: (machine: Machine) => Promise<string>;
  readonly end: () => Promise<void>;
};

const script = join(import.meta.dirname, 'machine.sh');
const project = join(import.meta.dirname, '../..');

async function output([command = '', ...args]: readonly string[]): Promise<string> {
  const { code, stdout, stderr } = await runCli(args, { command, timeoutMs: 900_000 });
  if (code !== 0) throw new Error(`${command} ${args.join(' ')}: ${stdout}${stderr}`);
  return stdout.trim();
}

/** Starts a program that prints when it is ready and runs until its stdin is closed. */
async function spawnUntilStdinCloses(
  command: string,
  args: readonly string[],
): Promise<[ChildProcess, () => Promise<void>]> {
  const child = spawn(command, args, { stdio: ['pipe', 'pipe', 'inherit'], detached: true, env: plainEnvironment() });
  const exited = once(child, 'exit');
  const ready = await Promise.race([once(child.stdout, 'data').then(() => true), exited.then(() => false)]);
  if (!ready) throw new Error(`${command} ${args.join(' ')} exited immediately: test machines require root on Linux`);
  const end = async (): Promise<void> => {
    child.stdin.end();
    // A machine deletes its images and containers before it exits.
    await stopProcess(child, { signal: null, graceMs: 120_000 });
  };
  return [child, end];
}

/** `layer` is a folder from `ensurePackageLayer`. */
export async function createMachine(name: string, layer = ''): Promise<Machine> {
  const machineDir = mkdtempSync(join(tmpdir(), `paws-machine-${name}-`));
  chmodSync(machineDir, 0o755);
  const [, end] = await spawnUntilStdinCloses('bash', [
    script,
    'run',
    machineDir,
    name,
    project,
    process.execPath,
    layer,
  ]);
  const inside: Machine['inside'] = (...argv) => ['bash', script, 'in', machineDir, ...argv];
  const run: Machine['run'] = (...argv) => output(inside(...argv));
  // The host's passwords, locks and fault journals belong to other stacks.
  await run('mount', '--mkdir', '-t', 'tmpfs', '-o', 'mode=700', 'tmpfs', projectStateDir(process.env, ''));
  const machine: Machine = {
    name,
    pid: Number(readFileSync(join(machineDir, 'pid'), 'utf8')),
    inside,
    run,
    end,
    sh: (text) => run('bash', '-ec', text),
    async start(...argv) {
      await run('sh', '-c', 'setsid --fork "$@" >>"/var/log/$(basename "$1").log" 2>&1', '-', ...argv);
    },
    async until(text, withinS = 120) {
      await machine.sh(`until { ${text}; } &>/dev/null; do [ $SECONDS -lt ${withinS} ]; sleep 0.5; done`);
    },
    cli(args, options) {
      const [command, ...rest] = inside(process.execPath, cli, ...args);
      return runCli(rest, { ...options, command });
    },
    async install(...packages) {
      // The host's files show through, and another test may be installing packages there.
      await runExclusively('bash "$1" copy-packages "$2"', script, machineDir);
      // This uses the host's network, so prevent packages from starting servers that would listen there.
      const text = `printf '#!/bin/sh\\nexit 101\\n' >/usr/sbin/policy-rc.d; chmod +x /usr/sbin/policy-rc.d
        export DEBIAN_FRONTEND=noninteractive
        rm -f /var/lib/man-db/auto-update; : >/etc/locale.gen
        printf '%s\\n' force-unsafe-io 'path-exclude=/usr/share/doc/*' 'path-exclude=/usr/share/locale/*' >/etc/dpkg/dpkg.cfg.d/fast
        get() { apt-get install -qy --no-install-recommends "$@"; }
        get "$@" || { apt-get update -q; get "$@"; }`;
      await output(['bash', script, 'online', machineDir, 'sh', '-c', text, '-', ...packages]);
    },
    async uplink() {
      if ((await machine.sh('command -v slirp4netns || true')) === '') await machine.install('slirp4netns');
      const slirp =
        'setsid --fork slirp4netns --configure --mtu 65520 --cidr 10.0.9.0/24 --disable-host-loopback 1 uplink';
      await output(['bash', script, 'online', machineDir, 'sh', '-c', `${slirp} >/dev/null 2>&1`]);
      await machine.until('ip route | grep default');
    },
    async dockerd(names = [], flags = []) {
      // The included stack runs some images under a second tag.
      const listTags = ['docker', 'image', 'inspect', '--format', '{{join .RepoTags " "}}', ...names];
      const images = names.length === 0 ? [] : (await output(listTags)).split(/\s+/);
      // Copying layers is much faster than `docker save` and `load`, which archive and hash them.
      const canCopyLayers =
        images.length > 0 && (await output(['docker', 'info', '--format', '{{.Driver}}'])) === 'overlay2';
      if (canCopyLayers) await output(['bash', script, 'copy-images', machineDir, ...images]);
      await machine.start('dockerd', ...flags);
      await machine.until('docker version');
      if (!canCopyLayers) return loadImages(inside('docker', 'load'), images);
      const ids = (await output(['docker', 'image', 'inspect', '--format', '{{.Id}}', ...images])).split('\n');
      await machine.sh(images.map((image, index) => `docker tag ${ids[index]} ${image}`).join('\n'));
    },
  };
  return machine;
}

/** Returns a folder with the files that `apt-get install` changes in a machine. It is reused until the host's packages change. */
export async function ensurePackageLayer(name: string, aptArgs: readonly string[]): Promise<string> {
  const versions = join(programCache, `layer-${name}`);
  const layer = join(versions, hash('sha256', `${aptArgs} ${readFileSync('/var/lib/dpkg/status')}`));
  if (existsSync(layer)) return layer;
  const machine = await createMachine(name);
  try {
    await machine.install(...aptArgs);
    const save = 'rm -rf "$1"; mkdir -m 700 "$1"; cp --archive /run/changes "$1/partial"; mv "$1/partial" "$2"';
    await machine.run('sh', '-ec', save, '-', versions, layer);
  } finally {
    await machine.end();
  }
  return layer;
}

/** Returns the command line for a user's shell in a machine: no variables from the test run, and `paws-top` on the PATH. */
export function plainShell(text: string, user = 'root'): string[] {
  const runtime = user === 'root' ? '' : `export XDG_RUNTIME_DIR=/run/user/${user}`;
  const as = ['setpriv', '--reuid', user, '--regid', user, '--init-groups', '--reset-env'];
  return [...as, 'bash', '-ec', `cd; export LANG=C.UTF-8; ${runtime}\n${text}`];
}

/** Pipes host images into a command line such as `machine.inside('podman', 'load')`. */
export async function loadImages(loader: readonly string[], images: readonly string[]): Promise<void> {
  if (images.length > 0) await output(['sh', '-c', `docker save ${images.join(' ')} | "$@"`, '-', ...loader]);
}

/** `prefix` is the first three octets of an unused /24, such as one from `reserveAddresses()`. */
export async function createLan(prefix: string): Promise<Lan> {
  // Use a separate namespace, because Docker's firewall on the host would drop the bridged packets.
  const bridge = 'ip link add name lan up type bridge; echo ready; exec cat';
  const [{ pid }, end] = await spawnUntilStdinCloses('unshare', ['--net', 'sh', '-ec', bridge]);
  const inNetwork = (of: number | undefined, text: string): Promise<string> =>
    output(['nsenter', '--target', `${of}`, '--net', 'sh', '-ec', text]);
  let plugged = 0;
  const plug = async (owner: number, device: string): Promise<string> => {
    const port = ++plugged;
    await inNetwork(pid, `ip link add name port${port} up master lan type veth peer name ${device} netns ${owner}`);
    await inNetwork(owner, `ip address add ${prefix}.${port}/24 dev ${device}; ip link set ${device} up`);
    return `${prefix}.${port}`;
  };
  return {
    hostAddress: await plug(process.pid, `paws${pid}`),
    join: (machine) => plug(machine.pid, 'eth0'),
    async end() {
      // The kernel would delete the link too, but not before the next test needs the subnet.
      await output(['ip', 'link', 'delete', `paws${pid}`]);
      await end();
    },
  };
}

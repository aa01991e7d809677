import { accessSync, constants, existsSync, readdirSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import { parseEnv } from 'node:util';
import { readTextOrNull } from '../../address.ts';

/** The properties of this machine that determine how an engine is set up. */
export type MachineInfo = {
  readonly platform: NodeJS.Platform;
  readonly root: boolean;
  readonly wsl: boolean;
  readonly systemd: boolean;
  /** From os-release; empty strings if the file is missing. `codename` is, for example, `bookworm` or `noble`. */
  readonly os: Readonly<{ id: string; like: readonly string[]; version: string; codename: string }>;
  readonly has: Readonly<Record<'dockerd' | 'docker' | 'podman' | 'apt', boolean>>;
  /** True if Docker was installed from Docker's own packages, where the Compose package has a different name. */
  readonly dockerCe: boolean;
  readonly aptSources: readonly { readonly path: string; readonly text: string }[];
};

/** Appends the system folders to PATH, since a user's PATH may lack those with daemons and package tools. */
export function appendSystemDirsToPath(env: NodeJS.ProcessEnv): NodeJS.ProcessEnv {
  const folders = (env.PATH ?? '').split(delimiter).filter(Boolean);
  const system =
    process.platform === 'win32' ? [] : ['/usr/local/sbin', '/usr/local/bin', '/usr/sbin', '/usr/bin', '/sbin', '/bin'];
  return { ...env, PATH: [...new Set([...folders, ...system])].join(delimiter) };
}

/** Inspects this machine. `root` is the filesystem root, which tests can replace. */
export function readMachineInfo(env: NodeJS.ProcessEnv, root = '/'): MachineInfo {
  const text = (path: string) => readTextOrNull(join(root, path)) ?? '';
  const os = parseEnv(text('etc/os-release') || text('usr/lib/os-release'));
  const has = (name: string) => isInstalled(name, env, root);
  return {
    platform: process.platform,
    root: process.getuid?.() === 0,
    wsl: /microsoft/i.test(text('proc/sys/kernel/osrelease')),
    systemd: existsSync(join(root, 'run/systemd/system')),
    os: {
      id: os.ID ?? '',
      like: (os.ID_LIKE ?? '').split(' ').filter(Boolean),
      version: os.VERSION_ID ?? '',
      codename: os.UBUNTU_CODENAME ?? os.VERSION_CODENAME ?? '',
    },
    has: { dockerd: has('dockerd'), docker: has('docker'), podman: has('podman'), apt: has('apt-get') },
    dockerCe: existsSync(join(root, 'var/lib/dpkg/info/docker-ce.list')),
    aptSources: aptFiles(root).map((path) => ({ path: `/${path}`, text: text(path) })),
  };
}

function isInstalled(name: string, env: NodeJS.ProcessEnv, root: string): boolean {
  const folders = (appendSystemDirsToPath(env).PATH ?? '').split(delimiter);
  const suffixes = process.platform === 'win32' ? ['.exe'] : [''];
  return folders.some((folder) => suffixes.some((suffix) => isProgram(join(root, folder, name + suffix))));
}

function isProgram(path: string): boolean {
  try {
    accessSync(path, constants.X_OK);
    return true;
  } catch {
    return false;
  }
}

function aptFiles(root: string): string[] {
  const folder = 'etc/apt/sources.list.d';
  const listed = existsSync(join(root, folder)) ? readdirSync(join(root, folder)).sort() : [];
  return [
    ...(existsSync(join(root, 'etc/apt/sources.list')) ? ['etc/apt/sources.list'] : []),
    ...listed.filter((name) => /\.(list|sources)$/.test(name)).map((name) => join(folder, name)),
  ];
}

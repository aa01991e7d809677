import { joinShellWords, shell } from '../../../base/quoting.ts';
import { deriveTrixieAptSource } from './setup-apt.ts';
import type { MachineInfo } from './setup-machine.ts';

type SetupCommand = {
  readonly run: readonly string[];
  readonly env?: Readonly<Record<string, string>>;
  /** True for a preparatory command: later commands may succeed even if it fails. */
  readonly mayFail?: boolean;
};

/** One change to a machine, represented as data so that it can be executed, printed as a command, and tested. */
export type SetupAction = { readonly write: string; readonly text: string } | SetupCommand;

export type SetupStep = { readonly title: string; readonly actions: readonly SetupAction[] };

export type MissingComponents = { readonly engine: boolean; readonly compose: boolean };

/**
 * Plans the installation of the missing components from Debian or Ubuntu packages; null on other systems. Does not check
 * permissions. `earlyPackages` are installed in a step of their own, so that work that needs them can start early.
 */
export function planInstall(
  machine: MachineInfo,
  missing: MissingComponents,
  earlyPackages: readonly string[] = [],
): readonly SetupStep[] | null {
  if (machine.platform !== 'linux' || !machine.has.apt || detectOsFamily(machine) === null) return null;

  const compose = missing.compose ? selectComposePackage(machine) : { packages: [], actions: [] };
  if (compose === null) return null;

  const engine = missing.engine && !machine.has.dockerd ? enginePackages(machine) : [];
  const cli = !machine.has.docker && engine.length === 0 ? cliPackages(machine) : [];
  const packages = [...engine, ...cli, ...compose.packages];
  if (packages.length === 0) return [];

  const title = formatInstallTitle(packages);
  const commands = aptInstallCommands(packages);
  if (earlyPackages.length === 0) return [{ title, actions: [...compose.actions, ...commands] }];

  // The early packages are optional; only a failure to install the missing components is fatal.
  const earlyCommands = aptInstallCommands(earlyPackages).map((command) => ({ ...command, mayFail: true }));
  return [
    { title: formatInstallTitle(earlyPackages), actions: [...compose.actions, ...earlyCommands] },
    // The first step has prepared apt, so only `apt-get install` remains.
    { title, actions: commands.slice(-1) },
  ];
}

function formatInstallTitle(packages: readonly string[]): string {
  const namesWithoutRelease = packages.map((name) => name.replace(/\/.*/, ''));
  return `installing ${namesWithoutRelease.join(' and ')} with apt-get`;
}

const env = { DEBIAN_FRONTEND: 'noninteractive' };

/** Completes an interrupted dpkg run; does nothing if there was none. */
export const finishInterruptedDpkgCommand: SetupCommand = { run: ['dpkg', '--configure', '-a'], env, mayFail: true };

/**
 * Returns the commands that install packages with apt-get. Only the last one must succeed: an unrelated package that
 * fails to configure, or an unreachable source, need not block the installation.
 */
export function aptInstallCommands(packages: readonly string[]): SetupCommand[] {
  const lockTimeoutOption = '-oDPkg::Lock::Timeout=120'; // wait for another apt-get, such as the nightly run
  return [
    finishInterruptedDpkgCommand, // an interrupted run blocks all later ones
    { run: ['apt-get', 'update', '-q', lockTimeoutOption], mayFail: true },
    { run: ['apt-get', 'install', '-q', '-y', lockTimeoutOption, '--no-install-recommends', ...packages], env },
  ];
}

function detectOsFamily({ os }: MachineInfo): 'debian' | 'ubuntu' | null {
  if (os.id === 'ubuntu' || os.like.includes('ubuntu')) return 'ubuntu';
  return os.id === 'debian' || os.like.includes('debian') ? 'debian' : null;
}

function enginePackages(machine: MachineInfo): string[] {
  // docker.io only recommends ca-certificates, but pulling an image requires them.
  return ['docker.io', 'ca-certificates', ...(machine.has.docker ? [] : cliPackages(machine))];
}

/** Since Debian 13, the docker CLI is a separate package. */
function cliPackages(machine: MachineInfo): string[] {
  return detectOsFamily(machine) === 'debian' && detectDebianVersion(machine) >= 13 ? ['docker-cli'] : [];
}

/**
 * Selects the Compose v2 package. Debian has it since 13; on Debian 12, only that package is installed from
 * Debian 13. Returns null on older Debian versions, where the package is incompatible.
 */
function selectComposePackage(
  machine: MachineInfo,
): { packages: readonly string[]; actions: readonly SetupAction[] } | null {
  if (machine.dockerCe) return { packages: ['docker-compose-plugin'], actions: [] };
  if (detectOsFamily(machine) === 'ubuntu') return { packages: ['docker-compose-v2'], actions: [] };
  if (detectDebianVersion(machine) >= 13) return { packages: ['docker-compose'], actions: [] };
  if (detectDebianVersion(machine) < 12) return null;

  const source = deriveTrixieAptSource(machine.aptSources);
  if (source === null) return null;

  // A priority below the default of 500 keeps apt from upgrading other packages to Debian 13 (apt_preferences(5)).
  const pin = 'Package: *\nPin: release n=trixie\nPin-Priority: 100\n';
  // `known` means that the machine already has a source for Debian 13 (trixie).
  const writes = source === 'known' ? [] : [{ write: source.path, text: source.text }];
  return {
    packages: ['docker-compose/trixie'],
    actions: [{ write: '/etc/apt/preferences.d/paws-top-trixie', text: pin }, ...writes],
  };
}

/** Returns the Debian major version. Testing and unstable have none and count as newest. */
function detectDebianVersion({ os }: MachineInfo): number {
  if (os.id !== 'debian') return debianVersionsByCodename[os.codename] ?? Number.POSITIVE_INFINITY;
  return Number.parseInt(os.version, 10) || Number.POSITIVE_INFINITY;
}

const debianVersionsByCodename: Readonly<Record<string, number>> = { bullseye: 11, bookworm: 12, trixie: 13 };

/** Formats the steps as sudo commands that a user can type. */
export function formatSetupCommands(steps: readonly SetupStep[]): string[] {
  return steps
    .flatMap(({ actions }) => actions)
    .map((action) => {
      if ('run' in action) return joinShellWords(['sudo', ...action.run]);
      const lines = action.text.trimEnd().split('\n');
      return shell`printf '%s\\n' ${lines} | sudo tee ${action.write}`;
    });
}

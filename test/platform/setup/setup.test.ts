import { existsSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:net';
import { dirname, join } from 'node:path';
import { beforeEach, expect, test, vi } from 'vitest';
import { StackError } from '../../../source/base/errors.ts';
import { isProcessRunning } from '../../../source/base/process/is-running.ts';
import { createSubprocessRunner, type RunSubprocess } from '../../../source/base/process/run.ts';
import { dockerCliEnvironment } from '../../../source/platform/docker/client.ts';
import { ensureEngine } from '../../../source/platform/docker/setup/setup.ts';
import { formatInstallInstructions } from '../../../source/platform/docker/setup/setup-advice.ts';
import { debianMirror, deriveTrixieAptSource } from '../../../source/platform/docker/setup/setup-apt.ts';
import { startDockerd } from '../../../source/platform/docker/setup/setup-daemon.ts';
import { removeStaleDaemonFiles } from '../../../source/platform/docker/setup/setup-leftovers.ts';
import { type MachineInfo, readMachineInfo } from '../../../source/platform/docker/setup/setup-machine.ts';
import { planInstall } from '../../../source/platform/docker/setup/setup-plan.ts';
import type { Platform } from '../../../source/platform/platform.ts';
import { appendSystemDirsToPath } from '../../../source/platform/programs.ts';
import { createTestFolder } from '../../helpers/temporary-folder.ts';
import { expectWithinMs } from '../../helpers/time-limits.ts';
import { errorWith } from '../error-with.ts';

const sources = `Types: deb
URIs: http://mirror.example/debian
Suites: bookworm bookworm-updates
Components: main
Signed-By: /usr/share/keyrings/debian-archive-keyring.gpg

Types: deb
URIs: http://mirror.example/debian-security
Suites: bookworm-security
Components: main
`;

const bookworm: MachineInfo = {
  platform: 'linux',
  root: true,
  wsl: false,
  systemd: false,
  os: { id: 'debian', like: [], version: '12', codename: 'bookworm' },
  has: { dockerd: false, docker: false, podman: false, apt: true },
  dockerCe: false,
  aptSources: [{ path: '/etc/apt/sources.list.d/debian.sources', text: sources }],
};
const os = (id: string, version: string, codename: string, like: string[] = []) => ({ id, like, version, codename });
const everything = { engine: true, compose: true };
const onlyCompose = { engine: false, compose: true };

/** The packages that a plan installs. */
function packagesOf(machine: MachineInfo, missing = everything): readonly string[] | undefined {
  const actions = planInstall(machine, missing)?.flatMap((step) => step.actions) ?? [];
  const install = actions.find((action) => 'run' in action && action.run[1] === 'install');
  return install !== undefined && 'run' in install
    ? install.run.filter((argument) => !argument.startsWith('-')).slice(2)
    : undefined;
}

let root: string;
beforeEach(() => {
  root = createTestFolder();
});

function put(path: string, text: string, mode = 0o644): string {
  const full = join(root, path);
  mkdirSync(dirname(full), { recursive: true });
  writeFileSync(full, text, { mode });
  return full;
}

test('Debian 12 gets its own Docker package and only Compose from trixie, pinned at low priority', () => {
  expect(packagesOf(bookworm)).toEqual(['docker.io', 'ca-certificates', 'docker-compose/trixie']);
  const writes = planInstall(bookworm, everything)?.flatMap((step) =>
    step.actions.filter((action) => 'write' in action),
  );
  expect(writes).toEqual([
    { write: '/etc/apt/preferences.d/paws-top-trixie', text: 'Package: *\nPin: release n=trixie\nPin-Priority: 100\n' },
    {
      write: '/etc/apt/sources.list.d/paws-top-trixie.sources',
      text: 'Types: deb\nURIs: http://mirror.example/debian\nSuites: trixie\nComponents: main\nSigned-By: /usr/share/keyrings/debian-archive-keyring.gpg\n',
    },
  ]);
});

test('early packages are installed first, after a single update, and may fail', () => {
  const steps = planInstall(bookworm, everything, ['debootstrap']) ?? [];
  const commands = steps.map(({ actions }) => actions.flatMap((action) => ('run' in action ? [action] : [])));
  expect(commands.map((some) => some.map(({ run }) => run[1]))).toEqual([
    ['--configure', 'update', 'install'],
    ['install'],
  ]);
  expect(commands.map((some) => some.at(-1)?.run.at(-1))).toEqual(['debootstrap', 'docker-compose/trixie']);
  expect(commands.map((some) => some.at(-1)?.mayFail === true)).toEqual([true, false]);
});

test('Debian 13 and later provide all packages, with the CLI as a separate one', () => {
  const expected = ['docker.io', 'ca-certificates', 'docker-cli', 'docker-compose'];
  expect(packagesOf({ ...bookworm, os: os('debian', '13', 'trixie') })).toEqual(expected);
  expect(packagesOf({ ...bookworm, os: os('debian', '', 'forky') })).toEqual(expected);
});

test("Ubuntu and its derivatives use Ubuntu's package name for Compose", () => {
  const expected = ['docker.io', 'ca-certificates', 'docker-compose-v2'];
  expect(packagesOf({ ...bookworm, os: os('ubuntu', '24.04', 'noble', ['debian']) })).toEqual(expected);
  expect(packagesOf({ ...bookworm, os: os('linuxmint', '22', 'noble', ['ubuntu', 'debian']) })).toEqual(expected);
});

test('an existing Docker gets only Compose, as the plugin package for Docker CE', () => {
  const docker = { ...bookworm, has: { ...bookworm.has, dockerd: true, docker: true } };
  expect(packagesOf(docker, onlyCompose)).toEqual(['docker-compose/trixie']);
  expect(packagesOf({ ...docker, dockerCe: true }, onlyCompose)).toEqual(['docker-compose-plugin']);
});

test('an existing trixie source is reused', () => {
  const trixie = { path: '/etc/apt/sources.list', text: 'deb http://mirror.example/debian trixie main contrib\n' };
  const plan = planInstall({ ...bookworm, aptSources: [...bookworm.aptSources, trixie] }, onlyCompose);
  const written = plan?.flatMap((step) => step.actions.flatMap((action) => ('write' in action ? action.write : [])));
  expect(written).toEqual(['/etc/apt/preferences.d/paws-top-trixie']);
});

test.each([
  ['Debian 11, whose C library is too old', { ...bookworm, os: os('debian', '11', 'bullseye') }],
  ['Debian 12 without an apt source', { ...bookworm, aptSources: [] }],
  ['Fedora', { ...bookworm, os: os('fedora', '42', ''), has: { ...bookworm.has, apt: false } }],
  ['macOS', { ...bookworm, platform: 'darwin' as const }],
])('no plan is made for %s', (_, machine) => {
  expect(planInstall(machine, everything)).toBeNull();
});

test('one-line sources are parsed, and disabled or deb-src entries are not used as the template', () => {
  const text = `# deb http://old.example/debian bookworm main
deb-src http://mirror.example/debian bookworm main
deb [signed-by=/k.gpg] https://mirror.example/debian bookworm main non-free # ours
`;
  expect(deriveTrixieAptSource([{ path: '/etc/apt/sources.list', text }])).toEqual({
    path: '/etc/apt/sources.list.d/paws-top-trixie.list',
    text: 'deb [signed-by=/k.gpg] https://mirror.example/debian trixie main\n',
  });
  const disabled = { path: '/etc/apt/sources.list.d/a.sources', text: `Enabled: no\n${sources.split('\n\n')[0]}` };
  expect(deriveTrixieAptSource([disabled])).toBeNull();
});

test('the mirror is taken from the main archive, not from security updates', () => {
  const [main = '', security = ''] = sources.split('\n\n');
  expect(debianMirror([{ path: 'a.sources', text: `${security}\n\n${main}` }])).toBe('http://mirror.example/debian');
  expect(debianMirror([{ path: 'a.sources', text: security }])).toBeNull();
});

test.each([
  [
    'a non-root user on Debian',
    { ...bookworm, root: false, systemd: true },
    ['sudo apt-get install', 'sudo systemctl enable --now docker', 'usermod'],
  ],
  ['a stopped Docker', { ...bookworm, root: false, has: { ...bookworm.has, dockerd: true } }, ['sudo dockerd']],
  [
    'Fedora',
    { ...bookworm, os: os('fedora', '42', ''), has: { ...bookworm.has, apt: false } },
    ['sudo dnf install podman docker-compose', 'podman.socket'],
  ],
  [
    'Podman without its socket',
    { ...bookworm, root: false, has: { ...bookworm.has, podman: true } },
    ['systemctl --user enable --now podman.socket'],
  ],
  ['macOS', { ...bookworm, platform: 'darwin' as const }, ['brew install --cask docker']],
  ['Windows', { ...bookworm, platform: 'win32' as const }, ['wsl --install']],
  ['an unknown Linux', { ...bookworm, os: os('nixos', '', ''), has: { ...bookworm.has, apt: false } }, ['--host']],
])('%s gets the exact commands to run', (_, machine, commands) => {
  const text = formatInstallInstructions(machine, everything);
  for (const command of commands) expect(text).toContain(command);
});

test("the machine's properties are read from its files", () => {
  put('etc/os-release', 'ID=debian\nVERSION_ID="12"\nVERSION_CODENAME=bookworm\n');
  put('etc/apt/sources.list.d/debian.sources', sources);
  put('etc/apt/sources.list.d/notes.txt', 'no source');
  put('usr/sbin/dockerd', '', 0o755);
  put('proc/sys/kernel/osrelease', '5.15.90.1-microsoft-standard-WSL2\n');
  const machine = readMachineInfo({ PATH: '/opt' }, root);
  expect(machine).toMatchObject({ os: bookworm.os, wsl: true, systemd: false, has: { dockerd: true, docker: false } });
  expect(machine.aptSources).toEqual([{ path: '/etc/apt/sources.list.d/debian.sources', text: sources }]);
});

test('files left by a killed engine are removed, but those of a running process are kept', async () => {
  put('proc/41/stat', '41 (bash) S 1 41 41 0 -1\n');
  put('proc/42/stat', '42 (containerd) S 1 42 42 0 -1\n');
  const foreign = put('var/run/docker.pid', '41');
  const living = put('var/run/docker/containerd/containerd.pid', '42');
  expect(await removeStaleDaemonFiles(root)).toEqual([foreign]);
  expect(existsSync(living)).toBe(true);
});

test('a zombie dockerd does not count as running', async () => {
  put('proc/42/stat', '42 (dockerd) Z 1 42 42 0 -1\n');
  const path = put('var/run/docker.pid', '42');
  expect(await removeStaleDaemonFiles(root)).toEqual([path]);
});

test('a containerd socket is removed only if nothing listens on it', async () => {
  const path = join(root, 'run/containerd/containerd.sock');
  mkdirSync(dirname(path), { recursive: true });
  const server = createServer().listen(path);
  await new Promise((resolve) => server.once('listening', resolve));
  expect(await removeStaleDaemonFiles(root)).toEqual([]);
  await new Promise((resolve) => server.close(resolve));
  put('run/containerd/containerd.sock', '');
  expect(await removeStaleDaemonFiles(root)).toEqual([path]);
});

test('only the task folder of a container that had no process yet is removed', async () => {
  const tasks = 'var/run/docker/containerd/daemon/io.containerd.runtime.v2.task/moby';
  put(`${tasks}/starting/config.json`, '{}');
  mkdirSync(join(root, tasks, 'starting/rootfs'));
  put(`${tasks}/running/init.pid`, '77');
  put(`${tasks}/ending/runtime`, 'runc');
  put(`${tasks}/mounted/rootfs/data`, '');
  expect(await removeStaleDaemonFiles(root)).toEqual([join(root, tasks, 'starting')]);
  expect(readdirSync(join(root, tasks))).toEqual(['ending', 'mounted', 'running']);
});

const daemon = (script: string) => {
  put('bin/dockerd', `#!/bin/sh\n${script}\n`, 0o755);
  mkdirSync(join(root, 'var/log'), { recursive: true });
  const env = { ...process.env, PATH: `${join(root, 'bin')}:${process.env.PATH}` };
  return { run: createSubprocessRunner(env), env, systemd: false, root, log: () => {} };
};

/** The shell creates the file before it writes to it. An empty text would be the PID 0, which stands for our own group. */
const readPids = (path: string): number[] =>
  existsSync(path) ? (readFileSync(path, 'utf8').match(/\d+/g) ?? []).map(Number) : [];

test('dockerd is spawned directly and awaited', async () => {
  const mark = join(root, 'started');
  await startDockerd({ ...daemon(`touch ${mark}`), isResponding: async () => existsSync(mark) });
  expect(existsSync(mark)).toBe(true);
});

test('a dockerd that holds the ports of a stale container is restarted exactly once', async () => {
  const started = join(root, 'started');
  const pids = () => readPids(started);
  const options = daemon(`echo "msg=\\"Removing stale endpoint x\\""; echo $$ >> ${started}; exec sleep 60`);
  await startDockerd({ ...options, isResponding: async () => pids().some(isProcessRunning) });
  const [first = 0, second = 0, ...more] = pids();
  expect([isProcessRunning(first), isProcessRunning(second), more]).toEqual([false, true, []]);
  process.kill(second);
});

test('the restart times out if dockerd does not exit', async () => {
  const started = join(root, 'started');
  const options = daemon(
    `trap '' TERM; echo "Removing stale endpoint x"; echo $$ > ${started}; while :; do sleep 0.1; done`,
  );
  // The short limit is for the exit, so the start must not count against it.
  const isResponding = () => vi.waitUntil(() => readPids(started).length > 0, 10_000);
  try {
    await expect(startDockerd({ ...options, isResponding, timeoutMs: 1_000 })).rejects.toThrow(
      errorWith('no-engine.start-failed', /exit.* 1 s/),
    );
  } finally {
    for (const pid of readPids(started)) process.kill(pid, 'SIGKILL');
  }
});

test('if dockerd exits immediately, the error includes its last log lines', async () => {
  const options = daemon('echo "no space left on device" >&2; exit 1');
  const failure = await startDockerd({ ...options, isResponding: async () => false }).catch((error: unknown) => error);
  expect(failure).toEqual(errorWith('no-engine.start-failed', /not start.*\n.*no space left on device/));
});

test('waiting for a dockerd that never responds times out', async () => {
  put('proc/77/stat', '77 (dockerd) S 1 77 77 0 -1\n');
  const printed: string[] = [];
  const options = { ...daemon('exit 0'), log: (line: string) => printed.push(line), timeoutMs: 50 };
  await expect(startDockerd({ ...options, isResponding: async () => false })).rejects.toThrow(
    errorWith('no-engine.start-failed', /did not answer/),
  );
  expect(printed).toEqual([expect.stringContaining('already starting')]);
});

const candidate = { address: 'unix:///x.sock', source: 'default', certificates: null };
const engine = { clientEnvironment: () => dockerCliEnvironment(candidate, null), close: () => {} } as Platform;
const unanswered = async (): Promise<Platform> => {
  throw new StackError('no-engine', 'connection refused');
};
/** Fake programs that all succeed. Compose is available only after an installation. */
function programs(): { run: RunSubprocess; ran: string[] } {
  const ran: string[] = [];
  const run: RunSubprocess = async (argv) => {
    ran.push(argv.join(' '));
    const installed = ran.some((line) => line.includes('install -q'));
    const isCompose = argv.includes('version');
    return { exitCode: isCompose && !installed ? 127 : 0, stdout: isCompose && installed ? '2.26.1' : '', stderr: '' };
  };
  return { run, ran };
}
const trixie: MachineInfo = { ...bookworm, os: os('debian', '13', 'trixie') };

test('on a machine without an engine, packages are installed, the daemon is started, and progress is printed', async () => {
  const { run, ran } = programs();
  let started = false;
  const printed: string[] = [];
  const setup = await ensureEngine({
    host: null,
    env: { HOME: root },
    log: (line) => printed.push(line),
    install: true,
    machine: trixie,
    run,
    connect: async () => (started ? engine : unanswered()),
    start: async () => {
      started = true;
    },
  });
  expect(setup.compose).toEqual({ command: ['docker', 'compose'], version: '2.26.1' });
  expect(ran).toContain(
    'apt-get install -q -y -oDPkg::Lock::Timeout=120 --no-install-recommends docker.io ca-certificates docker-cli docker-compose',
  );
  expect(printed[0]).toContain('installing docker.io');
});

test.each([
  ['dpkg --configure -a', false],
  ['apt-get update', false],
  ['apt-get install', true],
])('if `%s` fails, setup fails only if that was the installation itself', async (failing, isFatal) => {
  const { run, ran } = programs();
  const printed: string[] = [];
  const setup = ensureEngine({
    host: null,
    env: { HOME: root },
    log: (line) => printed.push(line),
    install: true,
    machine: trixie,
    run: async (argv) => {
      const result = await run(argv);
      return argv.join(' ').startsWith(failing) ? { exitCode: 100, stdout: '', stderr: 'locked' } : result;
    },
    connect: async () => (ran.some((line) => line.startsWith('apt-get install')) ? engine : unanswered()),
  });
  if (isFatal) await expect(setup).rejects.toThrow(errorWith('no-engine.setup-failed', /`apt-get install .*\nlocked$/));
  else expect((await setup).platform).toBe(engine);
  expect(printed.filter((line) => line.includes('locked'))).toHaveLength(isFatal ? 0 : 1);
});

test.each([
  ['without --install', { install: false }, 'no-engine.setup-required', /sudo apt-get install/],
  ['for a non-root user', { machine: { ...trixie, root: false } }, 'no-engine.setup-required', /sudo apt-get install/],
  ['with --host', { host: 'unix:///named.sock' }, 'no-engine', /^connection refused$/],
  ['with DOCKER_HOST', { env: { DOCKER_HOST: 'tcp://far:2375' } }, 'no-engine', /^connection refused$/],
] as const)('%s, nothing is installed or started', async (_, change, code, message) => {
  const { run, ran } = programs();
  const start = async () => {
    ran.push('started');
  };
  const base = { host: null, env: { HOME: root }, log: () => {}, install: true, machine: trixie, run, start };
  const failure = await ensureEngine({ ...base, connect: unanswered, ...change }).catch((error: unknown) => error);
  expect(failure).toEqual(errorWith(code, message));
  expect(ran.filter((line) => !line.includes('version'))).toEqual([]);
});

test('subprocesses are pointed at the engine that was found', async () => {
  const calls: unknown[] = [];
  const run: RunSubprocess = async (argv, options) => {
    calls.push([argv[0], options?.env?.DOCKER_HOST]);
    return { exitCode: 0, stdout: '2.26.1', stderr: '' };
  };
  const options = { host: null, env: { HOME: root }, log: () => {}, install: false, machine: trixie, run };
  const setup = await ensureEngine({ ...options, connect: async () => engine });
  await setup.cli(['ps']);
  expect(calls).toEqual([
    ['docker', 'unix:///x.sock'],
    ['docker', 'unix:///x.sock'],
  ]);
});

test('system folders are added to PATH without duplicates', () => {
  const path = appendSystemDirsToPath({ PATH: '/usr/sbin:/mine' }).PATH?.split(':') ?? [];
  expect(path.slice(0, 2)).toEqual(['/usr/sbin', '/mine']);
  expect(path.filter((folder) => folder === '/usr/sbin')).toHaveLength(1);
});

test('output, a missing program and a timeout are all returned as results', async () => {
  const run = createSubprocessRunner({ PATH: process.env.PATH, WORD: 'seen' });
  const lines: string[] = [];
  const result = await run(['sh', '-c', 'echo $WORD $EXTRA; echo two >&2; exit 3'], {
    env: { EXTRA: 'too' },
    onLine: (line) => lines.push(line),
  });
  expect(result).toMatchObject({ exitCode: 3, stdout: 'seen too', stderr: 'two' });
  expect(lines.sort()).toEqual(['seen too', 'two']);
  expect((await run(['no-such-program-here'])).exitCode).toBe(127);
  expect((await run(['sleep', '5'], { timeoutMs: 50 })).exitCode).toBe(124);
});

test('a grandchild process that keeps the output open does not block the call', async () => {
  const stays = ['sh', '-c', 'echo up; sleep 30 & wait'];
  const began = performance.now();
  expect(await createSubprocessRunner(process.env)(stays, { timeoutMs: 1_000 })).toMatchObject({
    exitCode: 124,
    stdout: 'up',
  });
  const controller = new AbortController();
  const onLine = () => controller.abort(new Error('interrupted'));
  const aborted = createSubprocessRunner(process.env)(stays, { signal: controller.signal, onLine });
  await expect(aborted).rejects.toThrow('interrupted');
  expectWithinMs(performance.now() - began, 15_000);
});

test('aborting terminates the program and makes the call throw', async () => {
  const controller = new AbortController();
  const pidFile = join(root, 'pid');
  const running = createSubprocessRunner(process.env)(['sh', '-c', `echo $$ > ${pidFile}; echo up; exec sleep 30`], {
    signal: controller.signal,
    onLine: () => controller.abort(new Error('interrupted')),
  });
  await expect(running).rejects.toThrow('interrupted');
  expect(isProcessRunning(Number(readFileSync(pidFile, 'utf8')))).toBe(false);
});

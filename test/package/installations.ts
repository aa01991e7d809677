/** Runs the documented installation commands. npm links, unpacks and builds a package differently for each of them. */
import { execFileSync } from 'node:child_process';
import {
  cpSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  realpathSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { afterAll, beforeAll, expect } from 'vitest';
import { type CliResult, runCli } from '../helpers/cli.ts';
import { ensureNpmPackages } from '../helpers/programs.ts';
import { plainEnvironment } from '../helpers/pty.ts';
import { startAuditRegistry } from './audit-registry.ts';

export type Workspace = {
  readonly scratch: string;
  /** A clone of the working tree, made with a strict umask and Git's usual setting on Windows. */
  readonly clone: string;
  /** Runs a script with the chosen npm. `prefix` is npm's global folder. */
  run(script: string, cwd: string, prefix?: string): Promise<CliResult>;
};

/** npm may have to download packages. */
export const installTimeout = { timeout: 600_000 };

const root = join(import.meta.dirname, '..', '..');
const testTools = /^(@(biomejs|grafana|lydell|types|xterm)\/|(dejavu-fonts-ttf|knip|typescript|vitest)$)/;

const git = (cwd: string, ...args: string[]): string => execFileSync('git', args, { cwd, encoding: 'utf8' });

/** Prepares a clone and an npm of this major version for the tests of the current file or suite. */
export function prepareWorkspace(npmVersion: string): Workspace {
  const scratch = realpathSync(mkdtempSync(join(tmpdir(), 'paws-top-install-')));
  const clone = join(scratch, 'my clone');
  const cache = join(scratch, 'cache');
  let npmFolder = '';

  function run(script: string, cwd: string, prefix = scratch): Promise<CliResult> {
    const env = {
      PATH: [join(prefix, 'bin'), npmFolder, dirname(process.execPath), process.env.PATH].join(':'),
      npm_config_prefix: prefix,
      npm_config_cache: cache,
      npm_config_prefer_offline: 'true',
      npm_config_audit: 'false',
      npm_config_update_notifier: 'false',
      // The compilers fail, because no installation may need one.
      CC: 'false',
      CXX: 'false',
    };
    mkdirSync(join(prefix, 'lib'), { recursive: true });
    return runCli(['-ec', script], { command: 'sh', cwd, env, timeoutMs: installTimeout.timeout });
  }

  beforeAll(async () => {
    npmFolder = join(await ensureNpmPackages(`npm@${npmVersion}`), 'node_modules', '.bin');
    shareDownloadCache(cache);
    commitWorkingTree(join(scratch, 'repository'));
    const settings = '-c core.autocrlf=true -c core.compression=0 -c pack.window=0';
    expectSuccess(await run(`umask 077; git clone ${settings} repository '${clone}'`, scratch));
    // Only the commit lacks the test tools.
    cpSync(join(root, 'package.json'), join(clone, 'package.json'));
    const { stdout } = await run('npm --version', scratch);
    expect(stdout.split('.')[0]).toBe(npmVersion);
  });
  afterAll(() => rmSync(scratch, { recursive: true, force: true }));
  return { scratch, clone, run };
}

/** Creates a repository from the working tree, including uncommitted changes. */
function commitWorkingTree(repository: string): void {
  for (const file of git(root, 'ls-files', '--cached', '--others', '--exclude-standard', '-z').split('\0')) {
    if (file !== '' && existsSync(join(root, file))) cpSync(join(root, file), join(repository, file));
  }
  // npm would install the test tools for every build, although it uses none of them.
  const manifest = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8'));
  for (const name of Object.keys(manifest.devDependencies))
    if (testTools.test(name)) delete manifest.devDependencies[name];
  writeFileSync(join(repository, 'package.json'), JSON.stringify(manifest));
  git(repository, 'init', '--quiet');
  // Every installation clones the repository, and Git would compress it again each time.
  git(repository, 'config', 'core.compression', '0');
  git(repository, 'config', 'pack.window', '0');
  git(repository, 'add', '--all');
  git(repository, '-c', 'user.name=test', '-c', 'user.email=test@localhost', 'commit', '--quiet', '--message=tree');
}

/** Shares npm's downloads, but keeps the npx cache in the test's folder so that it is removed. */
function shareDownloadCache(cache: string): void {
  const userCache = execFileSync('npm', ['config', 'get', 'cache'], { env: plainEnvironment(), encoding: 'utf8' });
  const downloads = join(userCache.trim(), '_cacache');
  mkdirSync(downloads, { recursive: true });
  mkdirSync(cache);
  symlinkSync(downloads, join(cache, '_cacache'));
}

/** Returns the first `sh` block after a heading. */
function readCommands(heading: string, file = 'source/manual/quick-start.md'): string {
  const section = readFileSync(join(root, file), 'utf8').split(`# ${heading}\n`)[1] ?? '';
  const commands = /^```sh\n(.*?)\n```/ms.exec(section)?.[1];
  if (commands === undefined) throw new Error(`${file} has no commands under "${heading}"`);
  // An interactive zsh would pass a comment's words to npm (zshoptions(1), INTERACTIVE_COMMENTS).
  expect(commands).not.toMatch(/^np[mx] .*#/m);
  return commands;
}

function expectSuccess({ code, stderr }: CliResult): void {
  expect(code, stderr).toBe(0);
}

function expectDemoReport(result: CliResult): void {
  expectSuccess(result);
  expect(result.stdout).toMatch(/^OK +paws\b/m);
}

function createProject({ scratch }: Workspace): string {
  const project = mkdtempSync(join(scratch, 'project-'));
  writeFileSync(join(project, 'package.json'), '{}');
  return project;
}

export async function checkReadmeInstallation({ scratch, clone, run }: Workspace): Promise<void> {
  const prefix = join(scratch, 'from-git');
  const [install = ''] = readCommands('Open your project', 'README.md').split('\n');
  expect(install).toBe(readCommands('From a clone'));
  expectSuccess(await run(install, clone, prefix));

  const demo = await run('paws-top replay demo', tmpdir(), prefix);
  expectDemoReport(demo);
  expect(demo.stderr).toBe('');
  const version = await run('paws-top --version', tmpdir(), prefix);
  expect(version.stderr).toBe(`commit ${git(clone, 'rev-parse', 'HEAD').slice(0, 12)}\n`);
  const status = await run('paws-top status --json --project nonexistent', tmpdir(), prefix);
  expect(status).toMatchObject({ code: 3, stderr: '' });
}

/** Runs the commands of a section that has `git+URL`, in an empty project. */
export async function checkGitCommands(workspace: Workspace, heading: string): Promise<void> {
  const commands = readCommands(heading).replace('git+URL', `git+file://${workspace.scratch}/repository`);
  expectDemoReport(await workspace.run(commands, createProject(workspace)));
}

export async function checkTarball(workspace: Workspace): Promise<void> {
  const { scratch, clone, run } = workspace;
  const prefix = join(scratch, 'from-tarball');
  expectSuccess(await run(`umask 077\n${readCommands('From a tarball')}`, clone, prefix));
  expectDemoReport(await run('paws-top replay demo', tmpdir(), prefix));

  const registry = await startAuditRegistry();
  const audit = await run(`${readCommands('Audit')} --json --registry ${registry.url}`, scratch, prefix);
  expect(JSON.parse(audit.stdout)).toHaveProperty('vulnerabilities.pg-protocol');

  const project = createProject(workspace);
  const install = readCommands('From a tarball, in a project');
  expectDemoReport(await run(`umask 022\ncp '${clone}'/*.tgz .\n${install}`, project));
  expectNoTraceOfClone(join(project, 'node_modules', 'paws-top'));
  const exported = ['paws-top/test', 'paws-top/package.json'];
  expectSuccess(await run(`node -e 'for (const name of ${JSON.stringify(exported)}) require.resolve(name)'`, project));
}

/** Neither the umask nor the line ends of the machine that packed the tarball may reach those who install it. */
function expectNoTraceOfClone(installed: string): void {
  const paths = readdirSync(installed, { recursive: true, encoding: 'utf8' });
  const privatePaths = paths.filter((path) => (statSync(join(installed, path)).mode & 0o004) === 0);
  expect(privatePaths).toEqual([]);
  const script = join(installed, 'compose/patroni/start');
  expect(readFileSync(script, 'utf8')).not.toContain('\r');
  expect(statSync(script).mode & 0o100).not.toBe(0);
}

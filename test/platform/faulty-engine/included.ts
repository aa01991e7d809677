/** The included stack, whose passwords and addresses are saved settings. */
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import Docker from 'dockerode';
import { stackStateDir } from '../../../source/platform/state-dir.ts';
import { reserveAddresses, stackEnvironment } from '../../helpers/addresses.ts';
import { startFaultyEngine } from '../../helpers/faulty-engine.ts';
import type { Run, Scenario } from './matrix.ts';
import { failureCodes } from './scenarios.ts';
import { listSettingsFiles, readProjectState } from './state.ts';
import { runCommand } from './user.ts';

const docker = new Docker();

export type IncludedStack = Awaited<ReturnType<typeof openIncludedStack>>;

function writeFile(path: string, content: string): void {
  mkdirSync(dirname(path), { recursive: true });
  writeFileSync(path, content, { mode: 0o600 });
}

/** Starts the profile `minimal`. Its addresses are saved instead of set, so that `up` is free to choose others. */
export async function openIncludedStack() {
  const block = await reserveAddresses();
  const name = block.project;
  const { PAWS_PROJECT: _, ...addresses } = stackEnvironment(block);
  const engine = await startFaultyEngine({ project: name });
  const folder = mkdtempSync(join(tmpdir(), 'paws-top-included-'));
  const stateHome = join(folder, 'state');
  const unset = Object.fromEntries(Object.keys(addresses).map((variable) => [variable, undefined]));
  const env = { ...unset, PAWS_PROJECT: name, DOCKER_HOST: engine.address, XDG_STATE_HOME: stateHome };
  const shell = { cwd: folder, env };
  const filters = { label: [`com.docker.compose.project=${name}`] };

  async function run(line: string): Promise<void> {
    const { code, output } = await runCommand(line, shell);
    if (code !== 0) throw new Error(`paws-top ${line} exited with ${code}:\n${output}`);
  }

  /** The data is discarded, so the seconds that a clean shutdown takes would be wasted. */
  async function removeContainers(): Promise<void> {
    const containers = await docker.listContainers({ all: true, filters });
    await Promise.all(containers.map(({ Id }) => docker.getContainer(Id).remove({ force: true })));
    for (const { Id } of await docker.listNetworks({ filters })) await docker.getNetwork(Id).remove();
  }

  async function remove(): Promise<void> {
    await engine.close();
    await removeContainers();
    const { Volumes } = await docker.listVolumes({ filters });
    for (const { Name } of Volumes ?? []) await docker.getVolume(Name).remove();
    rmSync(folder, { recursive: true });
  }

  const addressesPath = join(stackStateDir(env, name, engine.address), 'addresses.json');
  writeFile(addressesPath, `${JSON.stringify({ version: 1, variables: addresses }, null, 2)}\n`);
  await run('up minimal --yes').catch(async (error: unknown) => {
    await remove();
    throw error;
  });
  const settings = new Map(listSettingsFiles(stateHome).map((path) => [path, readFileSync(path, 'utf8')]));
  const { Volumes: volumes } = await docker.listVolumes({ filters });

  return {
    name,
    engine,
    shell,
    stateHome,
    removeContainers,
    remove,
    restoreSettings(): void {
      for (const [path, content] of settings) writeFile(path, content);
    },
    async createVolumes(): Promise<void> {
      for (const { Name, Labels } of volumes) await docker.createVolume({ Name, Labels });
    },
    readState: () => readProjectState({ name, folder, stateHome }),
  };
}

const repeatedUp: Scenario<IncludedStack> = {
  name: 'up of the running included stack',
  arrange: async (stack) => stack.restoreSettings(),
  run: ({ shell }, requests) => runCommand('up minimal --yes', shell, requests),
  healthyCode: 0,
  failureCodes,
  isAtomic: true,
};

const downWithVolumes: Scenario<IncludedStack> = {
  name: 'down --volumes of the stopped included stack',
  async arrange(stack) {
    await stack.removeContainers();
    await stack.createVolumes();
    stack.restoreSettings();
  },
  run: ({ shell }, requests) => runCommand('down --volumes --yes', shell, requests),
  healthyCode: 0,
  failureCodes,
  isAtomic: false,
  findOtherProblems({ after }: Run): readonly string[] {
    const hasData = Object.keys(after.conditions).some((object) => object.startsWith('volume '));
    return hasData && after.settings['secrets.env'] === undefined
      ? ['removed the passwords of a remaining volume']
      : [];
  },
};

/** The second removes the containers that the first needs. */
export const includedScenarios = [repeatedUp, downWithVolumes];

/** The shop's cases have the other faults, and the requests of a new connection. */
export const isIncludedCase = (description: string): boolean =>
  /, 500 from /.test(description) && !/\/(_ping|info|version)|to connect/.test(description);

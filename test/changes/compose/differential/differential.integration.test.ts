// @module-tag slow
/**
 * Twin projects get the same generated day of edits and commands. paws-top drives one, and Compose alone the other.
 *
 * PAWS_TEST_STEPS  the number of commands, ten to a day
 * PAWS_TEST_SEED   other days
 * PAWS_TEST_DAYS   only these days, such as 3,17
 * PAWS_TEST_CLI    the absolute path of another build's cli.js
 */
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { reserveAddresses } from '../../../helpers/addresses.ts';
import { runCli } from '../../../helpers/cli.ts';
import { cli } from '../../../helpers/pty.ts';
import { runsLongScenarios } from '../../../setup/long-scenarios.ts';
import { createProject, isSupported, server } from '../own-project.ts';
import { type Registry, releaseDockerfile, startRegistry } from '../registry.ts';
import {
  brokenHooksFile,
  createRandom,
  type Design,
  generateDesign,
  hookSettings,
  withDependencies,
} from './design.ts';
import { Reference, type Variables } from './reference.ts';
import { type Command, chooseCommand, makeEdits } from './steps.ts';
import {
  containersOf,
  createTwin,
  describeStep,
  inspectProject,
  labelOf,
  type Observation,
  type Twin,
} from './twin.ts';

const stepsPerDay = 10;
const seed = process.env.PAWS_TEST_SEED ?? '1';
const totalSteps = Number(process.env.PAWS_TEST_STEPS ?? (runsLongScenarios() ? 30 : 4));
const days =
  process.env.PAWS_TEST_DAYS?.split(',').map((day) => ({ day: Number(day), steps: stepsPerDay })) ??
  Array.from({ length: Math.ceil(totalSteps / stepsPerDay) }, (_, index) => ({
    day: index + 1,
    steps: Math.min(stepsPerDay, totalSteps - index * stepsPerDay),
  }));

const bystander = createProject({
  'compose.yaml': {
    services: { web: { ...server, network_mode: 'none', volumes: ['data:/data'] } },
    volumes: { data: null },
  },
});
const readBystander = async () => (await inspectProject(bystander.name)).map(({ Id, State }) => ({ Id, State }));
let registry: Registry;
let hashesDependencies: boolean;
let hasHooks: boolean;
let firstPort: number;

/** Compose has had hooks since 2.30, but not every build tells its version, and Debian's 2.26 accepts and ignores them. */
async function runsHooks(): Promise<boolean> {
  const definition = { services: { a: { ...server, ...hookSettings, network_mode: 'none' } } };
  if (!(await isSupported(definition))) return false;

  const probe = createProject({ 'compose.yaml': definition, [brokenHooksFile]: '' });
  try {
    await probe.compose('up -d');
    return false;
  } catch (error) {
    expect(String(error)).toContain('hook exited with status');
    return true;
  } finally {
    await probe.remove();
  }
}

beforeAll(async () => {
  registry = await startRegistry();
  ({ firstPort } = await reserveAddresses());
  await bystander.compose('up -d');
  bystander.write('dependent.yaml', { services: { a: server, b: { ...server, depends_on: ['a'] } } });
  bystander.write('independent.yaml', { services: { a: server, b: server } });
  const readHashes = async (file: string) => (await bystander.compose(`--file ${file} config --hash *`)).stdout;
  hashesDependencies = (await readHashes('dependent.yaml')) !== (await readHashes('independent.yaml'));
  hasHooks = await runsHooks();
});
afterAll(async () => {
  await bystander.remove();
  await registry.stop();
});

/**
 * Compose 2.26 hashes the `depends_on` that `--no-deps` leaves (pkg/compose/hash.go), so its next `up` replaces such a
 * container and all that depend on it. Returns those services, for the twins in which Compose itself is about to run.
 */
function listNeedlesslyReplaced(design: Design, twins: readonly Observation[]): string[] {
  if (!hashesDependencies) return [];
  const all = twins.flatMap(({ containers }) => containers);
  const trimmed = design.services.filter(({ name, needs }) =>
    containersOf(all, name).some((container) => needs.some((need) => !labelOf(container, 'depends_on').includes(need))),
  );
  const affected = design.services.filter((service) =>
    withDependencies(design, [service]).some((need) => trimmed.includes(need)),
  );
  return affected.map(({ name }) => name);
}

async function runPawsTop({ folder }: Twin, { line, shell }: Command, log: (line: string) => void): Promise<void> {
  const args = [process.env.PAWS_TEST_CLI ?? cli, ...line.split(' '), '--yes'];
  const env = { PAWS_PROJECT: undefined, ...shell };
  const { code, stdout, stderr } = await runCli(args, {
    command: process.execPath,
    cwd: folder,
    env,
    timeoutMs: 180_000,
  });
  log(stdout + stderr);
  if (code !== 0) throw new Error(`paws-top exited with ${code}: ${stdout}${stderr}`);
}

async function runCompose(twin: Twin, { line, shell, breaksJobs }: Command): Promise<void> {
  if (breaksJobs) twin.write('journal/broken', '');
  await twin.compose(line, shell);
  if (!breaksJobs) return;
  await twin.waitForExit('migrate');
  rmSync(join(twin.folder, 'journal/broken'));
}

/** Those of paws-top and of the reference. The words are Compose's (pkg/compose/hook.go). */
const hookFailures = [
  expect.stringMatching(/paws-top exited with 1:.*hook\s+exited\s+with\s+status/s),
  expect.stringContaining('hook exited with status'),
];

/** Returns the lines that `others` lacks, or has less often. */
const subtract = (lines: readonly string[], others: readonly string[]): string[] =>
  lines.filter((line, index) => index - lines.indexOf(line) >= others.filter((other) => other === line).length);

function formatCommand({ line, request, shell = {}, breaksJobs, breaksHooks }: Command): string {
  const variables = Object.entries(shell).map((entry) => entry.join('='));
  const words = [...variables, request ? 'paws-top' : 'docker compose', line];
  if (breaksJobs) words.push('(the job fails)');
  if (breaksHooks) words.push('(the hook fails)');
  return words.join(' ');
}

test.each(days)(
  'day $day: paws-top and Compose agree after each of $steps steps',
  { timeout: 900_000 },
  async ({ day, steps }) => {
    const random = createRandom(`${seed} ${day}`);
    const design = generateDesign(random, { hasLink: day % 3 === 0, hasHooks });
    const ours = createTwin(design, registry.address, firstPort);
    const theirs = createTwin(design, registry.address, firstPort + 1);
    const twins = [ours, theirs];
    for (const twin of twins) onTestFinished(twin.remove, 120_000);

    const shape = design.services.map(
      ({ name, needs, follows }) => `${name}(${needs}${follows ? `; ${follows}` : ''})`,
    );
    const diary = [`PAWS_TEST_SEED=${seed} PAWS_TEST_DAYS=${day}`, `services and their needs: ${shape.join(' ')}`];
    const output: string[] = [];
    const log = (line: string) => output.push(line);
    const reference = new Reference(design, theirs, log);
    let release = 0;
    async function publish(tag: string): Promise<void> {
      release += 1;
      for (const { name } of twins) await registry.publish(name, tag, releaseDockerfile(release));
    }
    const observe = async () => ({ ours: await ours.observe(), theirs: await theirs.observe() });

    await publish('v0');
    const untouched = await readBystander();
    let before = await observe();
    let isSeen = false;
    let exported: Variables = {};
    for (let number = 1; number <= steps; number++) {
      const situation = { design, random, number, isSeen, publish, containers: before.theirs.containers };
      const chosen = chooseCommand(situation);
      exported = chosen.exported ?? exported;
      const command: Command = { ...chosen, shell: { ...exported, ...chosen.shell } };
      const { request, shell = {} } = command;
      const edits = await makeEdits(situation, command);
      diary.push(...edits.map((edit) => `   edit: ${edit}`), `${number}. ${formatCommand(command)}`);
      for (const twin of twins) twin.save();

      output.length = 0;
      if (command.breaksHooks) for (const twin of twins) twin.write(brokenHooksFile, '');
      const results = await Promise.allSettled(
        request
          ? [runPawsTop(ours, command, log), reference.perform(request, shell)]
          : twins.map((twin) => runCompose(twin, command)),
      );
      for (const { folder } of twins) rmSync(join(folder, brokenHooksFile), { force: true });
      const story = [...diary, '', ...output, ''].join('\n');
      const failures = results.filter((result) => result.status === 'rejected').map(({ reason }) => String(reason));
      expect(failures, story).toEqual(command.breaksHooks ? hookFailures : []);

      const after = await observe();
      const exempt = listNeedlesslyReplaced(design, request ? [before.theirs] : [before.ours, before.theirs]);
      const actual = describeStep(before.ours, after.ours, exempt);
      const expected = describeStep(before.theirs, after.theirs, exempt);
      const differences = [
        ...subtract(actual, expected).map((line) => `only with paws-top: ${line}`),
        ...subtract(expected, actual).map((line) => `only with Compose: ${line}`),
      ];
      expect(differences, story + differences.join('\n')).toEqual([]);
      expect(await readBystander(), story).toEqual(untouched);
      before = after;
      isSeen = request !== undefined;
    }
  },
);

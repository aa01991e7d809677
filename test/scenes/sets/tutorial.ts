/** Runs the commands of the tutorial as its page prints them. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { reserveAddresses, stackEnvironment } from '../../helpers/addresses.ts';
import { resolveImage } from '../../platform/images/stand-ins.ts';
import { manualFolder, writeScene } from '../pages.ts';
import { assertUnusedProject, type Defer, type SceneSet, withCleanUp } from '../scene-set.ts';
import { openShell, type Shell } from '../shell.ts';
import { excerpt, field, formatCode, formatConsole, paragraph, passedTable } from '../transcripts.ts';

/** A block of commands. If a scene follows it, that shows the output of its last command. */
type Step = { readonly commands: readonly string[]; readonly scene: string };
type Result = { readonly exitCode: number; readonly shown: readonly RegExp[]; readonly language?: string };

/** The single server with which the tutorial begins. */
const serverContainer = 'showroom-db';
const serverImage = 'postgres:17';

const results: Readonly<Record<string, Result>> = {
  'tutorial-server': { exitCode: 0, shown: [paragraph('OK')] },
  'tutorial-bugs': {
    exitCode: 1,
    shown: [paragraph('FAILED'), paragraph('STATEMENT'), paragraph('SERVER'), /STORED TWICE/, /EXITS/],
  },
  'tutorial-fix': { exitCode: 1, shown: [/.*/s], language: 'diff' },
  'tutorial-fixed': { exitCode: 0, shown: [paragraph('PASSED'), paragraph('STATEMENT'), paragraph('SERVER')] },
  'tutorial-start': { exitCode: 1, shown: [paragraph('showroom-web-1 has logged'), /haproxy:5000/] },
  'tutorial-broken': { exitCode: 1, shown: [paragraph('DEGRADED'), /haproxy:5000/] },
  'tutorial-linked': { exitCode: 0, shown: [paragraph('OK')] },
  'tutorial-kill': { exitCode: 0, shown: [passedTable, field('leader'), field('app')] },
};

/** The scenes of other pages that show a step of the tutorial, with its command. */
const copies: Readonly<Record<string, string>> = {
  'tutorial-broken': 'links',
  'tutorial-bugs': 'rehearsing',
  'tutorial-kill': 'app-failover',
};

/** Returns the steps of the sections whose heading matches. */
function readSteps(heading: RegExp): readonly Step[] {
  const sections = readFileSync(join(manualFolder, 'tutorial.md'), 'utf8').split(/^## /m);
  const text = sections.filter((section) => heading.test(section)).join('');
  const blocks = [...text.matchAll(/^```sh\n(.*?)\n```(?:\s+<!-- scene (\S+) -->)?/gms)];
  if (blocks.length === 0) throw new Error(`the tutorial has no commands under ${heading}`);
  return blocks.map(([, code = '', scene = '']) => ({ commands: code.split(/(?<!\\)\n/), scene }));
}

async function runStep(shell: Shell, { commands, scene }: Step): Promise<void> {
  const result = results[scene];
  for (const command of commands.slice(0, -1)) await shell.run(command);
  const transcript = await shell.run(commands.at(-1) ?? '', result?.exitCode);
  if (result === undefined) return;

  const shown = excerpt(transcript, ...result.shown);
  writeScene(scene, formatCode(result.language ?? 'text', shown.output));
  const copy = copies[scene];
  if (copy !== undefined) writeScene(copy, formatConsole(shown));
}

/** Opens a shell in which the tutorial's stack may be started. */
export async function openTutorialShell(defer: Defer): Promise<Shell> {
  await assertUnusedProject('showroom');
  const shell = openShell(defer);
  defer(() => shell.run('docker compose --project-name showroom down --volumes --rmi local --timeout 0'));
  return shell;
}

/** This step of the tutorial shows nothing, but builds the images that the other sets use. */
export const images: SceneSet = {
  scenes: ['images'],
  record: () =>
    withCleanUp(async (defer) => {
      const shell = openShell(defer, stackEnvironment(await reserveAddresses()));
      defer(() => shell.run('paws-top down --volumes --yes --allow-data-loss --project "$PAWS_PROJECT" < /dev/null'));
      // The developer's own included stack must stay as it is.
      for (const command of readSteps(/^\d\. Build/).flatMap(({ commands }) => commands))
        await shell.run(command.replace('--project paws', '--project "$PAWS_PROJECT"'));
    }),
};

export const tutorial: SceneSet = {
  scenes: [...Object.keys(results), ...Object.values(copies)],
  record: () =>
    withCleanUp(async (defer) => {
      const shell = await openTutorialShell(defer);
      // The clean-up must not remove a container of the developer.
      await shell.run(`docker container inspect ${serverContainer}`, 1);
      defer(() => shell.run(`docker rm --force --volumes ${serverContainer}`));

      const image = await resolveImage(serverImage);
      for (const step of readSteps(/^\d\. (?!Build)/)) {
        const commands = step.commands.map((command) => command.replace(serverImage, image));
        await runStep(shell, { ...step, commands });
      }
    }),
};

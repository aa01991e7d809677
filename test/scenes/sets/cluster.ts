/** Scenes on the tutorial's Patroni cluster, with its application repaired. */
import { takePicture } from '../pictures.ts';
import { type Defer, defineSet } from '../scene-set.ts';
import type { Shell } from '../shell.ts';
import { excerpt, field, formatConsole, passedTable } from '../transcripts.ts';
import { openTutorialShell } from './tutorial.ts';

const project = 'showroom';

async function start(defer: Defer): Promise<Shell> {
  const shell = await openTutorialShell(defer);
  await shell.run(`cp -R "$(npm root --global)/paws-top/compose/tutorial" ${project} && cd ${project}`);
  await shell.run("cp orders.fixed.js orders.js && sed -i 's/@localhost:/@haproxy:/' compose.yaml");
  await shell.run('npm install && docker compose up --detach --build');
  await shell.run('paws-top status --wait && eval "$(paws-top env)"');
  return shell;
}

export const cluster = defineSet(start, {
  operations: (shell) =>
    takePicture(shell, {
      name: 'operations',
      project,
      rows: 26,
      description:
        'After x, a menu lists the actions for the selected Patroni member, such as a switchover or a restart.',
      async play({ press, watch }) {
        await press('3', /Patroni/);
        await watch(2);
        await press('x', /switch ?over/i);
        await watch(2);
      },
    }),

  async drills({ run }) {
    const report = await run('paws-top drill patroni-leader-kill --yes');
    await run('paws-top status --wait');
    return formatConsole(excerpt(report, passedTable, field('leader'), field('phases'), /^ +▲ [\s\S]*█ acknowledged/m));
  },

  async measuring({ run }) {
    const switchover = 'docker compose exec -T patroni1 patronictl switchover --force';
    const report = await run(`paws-top measure "$DATABASE_URL" --expect-failover -- \\\n  ${switchover}`);
    await run('paws-top status --wait');
    return formatConsole(excerpt(report, /^PASSED/m, /^PostgreSQL .*?█ acknowledged/ms));
  },

  async ci({ run }) {
    const report = await run('paws-top drill patroni-switchover --yes --max-downtime 30s --junit drill.xml');
    await run('paws-top status --wait');
    return formatConsole(excerpt(report, passedTable));
  },

  timeline: (shell) =>
    takePicture(shell, {
      name: 'timeline',
      project,
      rows: 26,
      description: 'After v, the timeline lists the events of a Patroni switchover, each with its time and its member.',
      async play({ press, watch, waitFor }) {
        await press('v', /Events ── /);
        await shell.run('paws-top drill patroni-switchover --yes');
        await waitFor(/ ● OK /, 60_000);
        await watch(3);
      },
    }),
});

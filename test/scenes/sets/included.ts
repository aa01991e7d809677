/** Scenes on the included stack, under a name and with addresses that leave the developer's own alone. */
import { reserveAddresses, stackEnvironment } from '../../helpers/addresses.ts';
import { takePicture } from '../pictures.ts';
import { assertUnusedProject, type Defer, defineSet } from '../scene-set.ts';
import { openShell, type Shell } from '../shell.ts';
import { formatConsole } from '../transcripts.ts';

const project = 'showcase';

async function start(defer: Defer): Promise<Shell> {
  await assertUnusedProject(project);
  const block = await reserveAddresses();
  const shell = openShell(defer, stackEnvironment({ ...block, project }));
  defer(() => shell.run(`paws-top down --volumes --yes --project ${project} < /dev/null`));
  await shell.run(`paws-top up --project ${project}`);
  await shell.run(`echo 'project: ${project}' > .paws-top.yaml && paws-top status --wait`);
  return shell;
}

export const included = defineSet(start, {
  'quick-start': (shell) =>
    takePicture(shell, {
      name: 'quick-start',
      project,
      rows: 28,
      description:
        'The screen shows the included stack: the verdict OK, the containers, the members of etcd, Patroni and Redis with their roles, the log, and the timeline.',
      async play({ watch, waitFor }) {
        await watch(15);
        await waitFor(/ ● OK /);
      },
    }),

  topology: (shell) =>
    takePicture(shell, {
      name: 'topology',
      project,
      rows: 32,
      description:
        'After T, a diagram shows that the application is connected to the Patroni leader and the Redis master, and that two replicas follow each.',
      async play({ press, watch }) {
        await press('T', /Topology.*connected/s);
        await watch(3);
      },
    }),

  'included-stack': async ({ run }) => formatConsole(await run('paws-top status')),
});

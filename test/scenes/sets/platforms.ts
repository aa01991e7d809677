import { createCluster, shippedImages } from '../../platform/kubernetes/cluster.ts';
import { type Defer, defineSet } from '../scene-set.ts';
import { openShell, type Shell } from '../shell.ts';
import { formatConsole } from '../transcripts.ts';

async function startKubernetes(defer: Defer): Promise<Shell> {
  const cluster = await createCluster();
  defer(cluster.end);
  await cluster.loadImages(shippedImages);

  const shell = openShell(defer, { KUBECONFIG: cluster.kubeconfig }, cluster.workstation);
  await shell.run('paws-top up --context test -n paws && paws-top status --wait --context test -n paws');
  return shell;
}

export const kubernetes = defineSet(startKubernetes, {
  kubernetes: async ({ run }) => formatConsole(await run('paws-top status --context test -n paws')),
});

/** Scenes on the tests' disposable machines, which require root on Debian. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { createMachine } from '../../helpers/machine.ts';
import { resolveImage } from '../../platform/images/stand-ins.ts';
import { createCluster, shippedImages } from '../../platform/kubernetes/cluster.ts';
import { type Defer, defineSet } from '../scene-set.ts';
import { openShell, type Shell } from '../shell.ts';
import { excerpt, formatConsole, paragraph } from '../transcripts.ts';

async function startSwarm(defer: Defer): Promise<Shell> {
  const db = { image: await resolveImage('postgres:17'), environment: { POSTGRES_PASSWORD: 'shop-secret' } };
  const cache = { image: await resolveImage('redis:7.4') };
  const machine = await createMachine('manager');
  defer(machine.end);
  await machine.dockerd([db.image, cache.image]);

  const shell = openShell(defer, { DOCKER_HOST: undefined }, machine);
  writeFileSync(join(shell.folder, 'stack.yaml'), JSON.stringify({ version: '3.8', services: { db, cache } }));
  await machine.sh('docker swarm init --advertise-addr 127.0.0.1');
  await machine.sh(`docker stack deploy --resolve-image never --compose-file ${shell.folder}/stack.yaml shop`);
  await shell.run('paws-top status --wait --project shop');
  return shell;
}

async function startKubernetes(defer: Defer): Promise<Shell> {
  const cluster = await createCluster();
  defer(cluster.end);
  await cluster.loadImages(shippedImages);

  const shell = openShell(defer, { KUBECONFIG: cluster.kubeconfig }, cluster.workstation);
  await shell.run('paws-top up --context test -n paws && paws-top status --wait --context test -n paws');
  return shell;
}

export const swarm = defineSet(startSwarm, {
  async 'podman-and-swarm'({ run }) {
    const stacks = await run('docker stack ls');
    const status = await run('paws-top status --project shop');
    return formatConsole(stacks, excerpt(status, paragraph('OK'), paragraph('SERVICE')));
  },
});

export const kubernetes = defineSet(startKubernetes, {
  kubernetes: async ({ run }) => formatConsole(await run('paws-top status --context test -n paws')),
});

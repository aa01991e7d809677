/** Attaches relays (proxies that inject faults) to the application containers of one Docker or Podman engine. */
import { randomUUID } from 'node:crypto';
import type Docker from 'dockerode';
import { fallbackOnStackError, StackError } from '../../../base/errors.ts';
import { displayName } from '../../../base/replicas.ts';
import { type ClientAttacher, withoutAttachingHint } from '../../attach/attacher.ts';
import type { ContainerDetails } from '../../container.ts';
import { hasNameOrId } from '../../container-reference.ts';
import type { DetachUndo } from '../../faults/undo-steps.ts';
import type { ContainerPlatform } from '../../platform.ts';
import { helperContainerLabel } from '../details.ts';
import { describeApplication, hasApplicationExited, waitForApplicationExit } from './application.ts';
import { detach, endHelper } from './detach.ts';
import { alreadyAttachedError, createRelayHelper, helperNameOf, relayImage, startHelper } from './helper.ts';

export function createEngineAttacher(docker: Docker, engine: ContainerPlatform): ClientAttacher {
  const { control } = engine;
  return {
    prepare(client, all, project) {
      const { id, startedAt } = client.container;
      const name = displayName(client.container);
      requireLocalContainer(engine, client, name);
      requireOwnNetwork(client, all, name);
      let undo: DetachUndo = {
        op: 'detach',
        container: id,
        name,
        attachment: randomUUID(),
        startedAt: startedAt ?? 0,
      };

      let isUndoNeeded = false;

      return {
        async createUndo({ coversRestarts }) {
          const application = await describeApplication({ docker, engine, undo }).catch(fallbackOnStackError(null));
          if (application !== null) undo = { ...undo, application: { ...application, coversRestarts } };
          return undo;
        },
        hasApplicationExited: () => hasApplicationExited({ docker, engine, undo }),
        waitForApplicationExit: (signal) => waitForApplicationExit({ docker, engine, undo }, signal),
        isUndoNeeded: () => isUndoNeeded,
        async startHelper(program) {
          if ((await engine.inspect(helperNameOf(id))) !== null) throw alreadyAttachedError(name);
          const helper = await createRelayHelper(docker, undo, project, program).catch((error: unknown) => {
            // Unless the engine rejected the request, it may still create the helper.
            isUndoNeeded ||= !(error instanceof StackError && error.kind === 'rejected');
            throw error;
          });
          isUndoNeeded = true;
          return startHelper(docker, helper, program);
        },
        async restartClient(work) {
          await endHelper(docker, engine, undo);
          // Use one restart request. With a separate stop and start, the client would stay down if this process died
          // between them.
          await control.restart(id);
          // Go on if pausing fails: a rootless engine cannot freeze a container without a cgroup from systemd.
          const isFrozen = await control.pause(id).then(() => true, fallbackOnStackError(false));
          await work().finally(() => isFrozen && control.unpause(id));
        },
      };
    },
    async setUp(options) {
      const { ensureHelperImage } = await import('../faults/nettools.ts');
      const image = { name: relayImage, target: 'relay', packages: 'Node.js, iptables and iproute2' };
      await ensureHelperImage(image, { ...options, platform: engine });
    },
    detach: (undo, project) => detach(docker, engine, undo, project),
  };
}

function requireLocalContainer(
  { local, machine }: ContainerPlatform,
  { origin }: ContainerDetails,
  name: string,
): void {
  if (!local && !machine.isOnThisComputer) {
    const message = `cannot attach to ${name}: its engine is on another machine; run paws-top on ${machine.name}`;
    throw new StackError('precondition.attach-remote', message);
  }
  if (origin.isReplaceable) {
    const message = `cannot attach to ${name}: Swarm replaces a task that exits; ${withoutAttachingHint}`;
    throw new StackError('precondition.attach-unsupported', message);
  }
}

/** Returns the container whose network this one uses, as with `--network container:NAME`. */
const readNetworkOwner = ({ container }: ContainerDetails): string | undefined =>
  /^container:(.+)/.exec(container.network ?? '')?.[1];

function requireOwnNetwork(client: ContainerDetails, all: readonly ContainerDetails[], name: string): void {
  function refuse(other: string): never {
    const why = `it shares its network with ${other}, whose connections would be redirected too`;
    throw new StackError('precondition.no-own-network', `cannot attach to ${name}: ${why}; ${withoutAttachingHint}`);
  }

  if (client.container.network === 'host' || client.networks.some((network) => network.name === 'host'))
    refuse('the host');
  if (readNetworkOwner(client) !== undefined) refuse('another container');
  const guest = all
    .filter(({ container, labels }) => container.startedAt !== null && labels[helperContainerLabel] === undefined)
    .find((other) => hasNameOrId(client.container, readNetworkOwner(other) ?? ''));
  if (guest !== undefined) refuse(displayName(guest.container));
}

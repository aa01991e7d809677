/** Reports what discovery has found about containers' networks: to the doctor, for a service, and as a member's cause. */

import { type Condition, isFindingCode } from '../base/codes/codes.ts';
import type { Container, NetworkLoss, SystemName } from '../base/topology.ts';
import type { Finding } from '../model/finding.ts';
import { describeNetworkLoss } from '../model/presence.ts';
import type { Snapshot } from '../model/snapshot.ts';
import type { ContainerDetails } from '../platform/container.ts';
import { whereToInspect } from '../platform/engine-cli.ts';
import type { Cause, CauseContext, CauseSearch } from '../systems/contract/diagnosis/cause-search.ts';
import { createFinding } from '../systems/contract/diagnosis/check.ts';
import { findNetworkLoss } from '../systems/find/network-loss.ts';

/** The snapshot knows more than the container's details, because discovery has also read the project's files. */
const networkLossOf = (details: ContainerDetails, snapshot: Snapshot | undefined): NetworkLoss | null =>
  snapshot?.containers.find(({ id }) => id === details.container.id)?.networkLoss ?? findNetworkLoss(details);

export function findDisconnected(details: ContainerDetails, snapshot: Snapshot | undefined): readonly Finding[] {
  const loss = networkLossOf(details, snapshot);
  if (loss === null) return [];

  const { name } = details.container;
  const text = `the container ${describeNetworkLoss(loss)}`;
  return [createFinding('containers.network-lost', 'bad', name, text, whereToInspect('networks', name), loss.fix)];
}

/** Returns the fix for a service that has lost its network; otherwise null. */
export const adviseIfDetached = ({ networkLoss }: Pick<Container, 'networkLoss'>): string | null =>
  networkLoss?.kind === 'network' ? networkLoss.fix : null;

/** The findings that a lost DNS name can explain. Each code is prefixed with the system's name. */
const symptoms: readonly Condition[] = [
  'member-unreachable',
  'member-unresponsive',
  'member-refusing',
  'member-no-leader',
  'not-streaming',
  'stream-dropped',
  'link-down',
];
/** Members try to reconnect more often than this, so one that cannot resolve a name has logged it within this time. */
const retryWindowMs = 30_000;

/** Finds a member that has lost only its DNS name. The verdict already reports a lost network or address. */
export const createNetworkSearch = (system: SystemName): CauseSearch => ({
  what: 'whether a member has lost its network',
  explains: symptoms.map((symptom) => `${system}.${symptom}`).filter(isFindingCode),
  async find(context) {
    // The search applies only to an engine that the docker or podman CLI can reach.
    if (context.platform.clientEnvironment === undefined) return [];

    const causes: Cause[] = [];
    for (const { details, access } of context.running) {
      const loss = details === null ? null : networkLossOf(details, context.snapshot);
      if (details === null || loss?.kind !== 'name') continue;

      const peers = await listPeersThatLog(details.container.service ?? '', context);
      if (peers.length === 0) continue;

      const { name } = access.member;
      causes.push({
        code: `${system}.network-lost`,
        members: [name, ...peers],
        text: `${name} ${describeNetworkLoss(loss)}`,
        fix: loss.fix,
      });
    }
    return causes;
  },
});

/** Lists the members with a problem that have recently logged this host name. Only they are affected by its loss. */
async function listPeersThatLog(host: string, { running, problems, readLog }: CauseContext): Promise<string[]> {
  const peers: string[] = [];
  for (const { details, access } of running) {
    const { name } = access.member;
    if (details === null || details.container.service === host || !problems.some(({ member }) => member === name))
      continue;

    const { lines, now } = await readLog(details);
    if (lines.some(({ at, text }) => now - at < retryWindowMs && text.split(/[^\w.-]+/).includes(host)))
      peers.push(name);
  }
  return peers;
}

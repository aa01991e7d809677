/** Reports what discovery has found about containers' networks: to the doctor, for a service, and as a member's cause. */

import { type Condition, isFindingCode } from '../base/codes/codes.ts';
import type { Container, NetworkLoss, SystemName } from '../base/topology.ts';
import type { Finding } from '../model/finding.ts';
import { describeNetworkLoss } from '../model/presence.ts';
import type { Snapshot } from '../model/snapshot.ts';
import type { ContainerDetails } from '../platform/container.ts';
import { whereToInspect } from '../platform/engine-cli.ts';
import { createFinding } from '../systems/contract/diagnosis/check.ts';
import { recentLog } from '../systems/contract/diagnosis/facts.ts';
import { type Cause, type CauseRule, namesOf, type RuleInput } from '../systems/contract/diagnosis/rule.ts';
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
export const createLostNameRule = (system: SystemName): CauseRule<SystemName> => ({
  when: 'trouble',
  explains: symptoms.map((symptom) => `${system}.${symptom}`).filter(isFindingCode),
  find(input) {
    // The rule applies only to an engine that the docker or podman CLI can reach.
    if (input.platform.clientEnvironment === undefined) return [];

    const causes: Cause[] = [];
    for (const { name, details, isRunning } of input.members) {
      const loss = details === null || !isRunning ? null : networkLossOf(details, input.snapshot);
      if (details === null || loss?.kind !== 'name') continue;

      const peers = listPeersThatLog(details.container.service ?? '', input);
      if (peers.length === 0) continue;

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
function listPeersThatLog(host: string, { members, problems, read }: RuleInput): readonly string[] {
  const peers = members.filter((peer) => {
    const hasProblem = problems.some(({ member }) => member === peer.name);
    const log = peer.isRunning && hasProblem && peer.details?.container.service !== host ? read(recentLog, peer) : null;
    return log?.lines.some(({ at, text }) => log.now - at < retryWindowMs && text.split(/[^\w.-]+/).includes(host));
  });
  return namesOf(peers);
}

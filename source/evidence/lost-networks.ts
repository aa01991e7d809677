/** A container that was disconnected by hand has no network. Connected again, it lacks its service's name (moby/moby#24322). */

import { formatList } from '../base/format.ts';
import type { SystemName } from '../base/topology.ts';
import { type Finding, problemsOf } from '../model/finding.ts';
import { createReason } from '../model/member-reasons.ts';
import type { ContainerDetails } from '../platform/container.ts';
import { whereToInspect } from '../platform/engine-cli.ts';
import type { Cause, CauseContext, CauseSearch } from '../systems/contract/diagnosis/cause-search.ts';
import { createFinding } from '../systems/contract/diagnosis/check.ts';
import type { InspectionContext } from '../systems/contract/diagnosis/inspection.ts';

/** Network modes in which a container deliberately has no network of its own. */
const noOwnNetworkMode = /^(host|none|container:.*|pasta.*|slirp4netns.*)$/;
/** The engines' default networks have no DNS aliases. */
const defaultNetworkName = /^(bridge|podman)$/;

export function findDisconnected({ container, networks, pid, origin }: ContainerDetails): readonly Finding[] {
  const { name, service, network: networkMode = '' } = container;
  if (noOwnNetworkMode.test(networkMode)) return [];
  // Only running containers have a pid, and only those that Compose created have a replica number.
  if (pid === null || origin.replicaNumber === undefined || service === null) return [];

  const networkName = networks[0]?.name ?? (networkMode || 'NETWORK');
  const connect = `docker network connect --alias ${service} ${networkName} ${name}`;
  const command = networks.length === 0 ? connect : `docker network disconnect ${networkName} ${name} && ${connect}`;
  const fix = `Connect it under its name, and add --ip if its address is static:\n${command}`;
  const evidence = whereToInspect('networks', name);
  if (networks.length === 0)
    return [createFinding('containers.network-lost', 'bad', name, 'the container has no network', evidence, fix)];

  const isResolvable = networks.some(
    (network) => defaultNetworkName.test(network.name) || network.aliases.includes(service),
  );
  const text = `the container has lost its DNS alias "${service}" on ${formatList(networks.map((network) => network.name))}`;
  return isResolvable ? [] : [createFinding('containers.network-lost', 'bad', name, text, `${evidence}: Aliases`, fix)];
}

/** Returns the fix for a running container that has no network at all; otherwise null. */
export function adviseIfDetached(details: ContainerDetails): string | null {
  if (details.networks.length > 0) return null;
  return findDisconnected(details)[0]?.fix ?? null;
}

/** Our tunnel reaches a server that has no network, so its polls show nothing wrong. */
export function findDetachedMembers({
  report,
  access,
  containers,
}: Pick<InspectionContext, 'report' | 'access' | 'containers'>): readonly Finding[] {
  const findings: Finding[] = [];
  for (const { system, name, container } of access.map(({ member }) => member)) {
    const details = containers.find((candidate) => candidate.container.name === container);
    const fix = details === undefined ? null : adviseIfDetached(details);
    if (fix === null || problemsOf(report.verdict).some((problem) => problem.system === system)) continue;
    findings.push(
      createReason(`${system}.network-lost`, 'degraded', name, `${name}: the container has no network`, fix),
    );
  }
  return findings;
}

const symptoms = [
  'member-unreachable',
  'member-unresponsive',
  'member-refusing',
  'member-no-leader',
  'not-streaming',
  'stream-dropped',
  'link-down',
];
/** Members try to reconnect more often than this. */
const retryWindowMs = 30_000;

export const createNetworkSearch = (system: SystemName): CauseSearch => ({
  what: 'whether a member has lost its network',
  explains: symptoms.map((symptom) => `${system}.${symptom}` as const),
  async find(context) {
    if (context.platform.clientEnvironment === undefined) return [];

    const causes: Cause[] = [];
    for (const { details, access } of context.running) {
      const [finding] = details === null ? [] : findDisconnected(details);
      if (details === null || finding === undefined) continue;

      const peers = await listPeersThatLog(details.container.service ?? '', context);
      const hasOnlyLostAlias = details.networks.length > 0;
      if (hasOnlyLostAlias && peers.length === 0) continue;

      const { name } = access.member;
      const { text, fix } = finding;
      causes.push({
        code: `${system}.network-lost`,
        members: [name, ...peers],
        text: `${name}: ${text}`,
        ...(fix && { fix }),
      });
    }
    return causes;
  },
});

/** A lost name matters only to the members that use it, and they log it with each attempt. */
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

/**
 * Partitions a pod with firewall rules, from an ephemeral container that removes them when its time is up. A
 * NetworkPolicy would not do: it may not be enforced, and it leaves established connections alone.
 */

import { isIP } from 'node:net';
import { StackError } from '../../../base/errors.ts';
import { shell } from '../../../base/quoting.ts';
import { pollUntilTrue } from '../../../base/wait.ts';
import type { FaultRequest } from '../../faults/injector.ts';
import type { PlatformFault } from '../../faults/kinds.ts';
import { clearNetworkRulesScript, partitionScript } from '../../faults/network-rules.ts';
import type { PartitionUndo } from '../../faults/undo-steps.ts';
import { runCommand } from '../commands.ts';
import { type Namespace, valuesOf } from '../namespace.ts';
import { addressesOf, clusterAddressesOf, isSelectedByService, type Pod } from '../objects.ts';
import type { Instance } from '../pods.ts';
import { createHelperName, fetchPod, hasStarted, rethrowAsRefusal, shellCommand, toolsImage } from './helper-pods.ts';
import type { PreparedPodFault } from './kinds.ts';

// The ephemeral container is called the timer. It runs `timerScript`, which learns from these two files that rules have
// been installed, and that they are to be removed before the time is up.
const installedFile = '/tmp/installed';
const endFile = '/tmp/undo';
const secondsNow = '$(date +%s)';

/**
 * Waits until its time is up or `endFile` exists, then removes the rules. Exits with 0 only if they are confirmed to be
 * gone. Without `installedFile` it removes nothing: a container that starts late must leave a later drill's rules alone.
 */
const timerScript = (seconds: number): string => `end=$((${secondsNow} + ${seconds}))
trap 'end=0' TERM
while [ ! -e ${endFile} ] && [ ${secondsNow} -lt $end ]; do sleep 0.1; done
[ -e ${installedFile} ] || exit 0
${clearNetworkRulesScript}`;

/** Adds an ephemeral container that may change the pod's firewall. */
function addContainer(
  { api, env }: Namespace,
  pod: Pod,
  name: string,
  command: readonly string[],
  { isDryRun = false } = {},
): Promise<unknown> {
  const securityContext = {
    runAsUser: 0,
    runAsNonRoot: false,
    capabilities: { drop: ['ALL'], add: ['NET_ADMIN', 'NET_RAW'] },
  };
  return api.json({
    method: 'PATCH',
    path: api.pathOf(`pods/${pod.metadata.name}/ephemeralcontainers`),
    patchType: 'strategic-merge-patch+json',
    query: isDryRun ? { dryRun: 'All' } : {},
    body: {
      metadata: { uid: pod.metadata.uid },
      spec: { ephemeralContainers: [{ name, ...toolsImage(env), command, securityContext }] },
    },
  });
}

const statusIn = (pod: Pod | null, name: string) =>
  pod?.status?.ephemeralContainerStatuses?.find((status) => status.name === name);

/** Adds the addresses of the peers' Services, because a pod's firewall sees a packet before its Service address is translated. */
function withServiceAddresses(namespace: Namespace, peers: readonly string[]): readonly string[] {
  const pods = valuesOf(namespace.pods).filter((pod) => addressesOf(pod).some((address) => peers.includes(address)));
  const services = valuesOf(namespace.services).filter((service) =>
    pods.some((pod) => isSelectedByService(pod, service)),
  );
  return [...peers, ...services.flatMap(clusterAddressesOf)];
}

/**
 * Returns the addresses at which a pod reaches the API server: that of its Service, and the server's own. A pod's firewall
 * sees the latter if eBPF replaces kube-proxy.
 */
async function readApiAddresses(namespace: Namespace, pod: string, container: string): Promise<readonly string[]> {
  type Versions = { readonly serverAddressByClientCIDRs?: readonly { readonly serverAddress: string }[] };
  const [{ output }, versions] = await Promise.all([
    runCommand(namespace, {
      pod,
      container,
      argv: ['sh', '-c', 'echo "$KUBERNETES_SERVICE_HOST"; getent ahosts "$KUBERNETES_SERVICE_HOST"'],
    }),
    namespace.api.json<Versions>({ path: '/api' }),
  ]);
  const bracketsAndPort = /^\[|\]?:\d+$/g;
  const advertised = (versions.serverAddressByClientCIDRs ?? []).map(({ serverAddress }) =>
    serverAddress.replace(bracketsAndPort, ''),
  );
  const isAddress = (text: string): boolean => isIP(text) !== 0;

  // Some providers set the variable to a host name.
  const used = output.split(/\s+/).filter(isAddress);
  if (used.length === 0)
    throw new StackError(
      'rejected.fault-ineffective',
      `cannot find the address at which ${pod} reaches the API server`,
    );
  return [...new Set([...used, ...advertised.filter(isAddress)])];
}

/** Returns a script that installs the rules, and then verifies that they block every address. */
function buildInstallScript(addresses: readonly string[]): string {
  const install = partitionScript(addresses.map((address) => ({ address, mac: null })));
  // Sending a datagram fails at once with EPERM if a rule drops it (sendto(2)).
  const checks = addresses.map(
    (address) =>
      `bash -c 'echo >/dev/udp/${address}/9' 2>&1 | grep -q 'not permitted' || { echo '${address} is still reachable'; exit 1; }`,
  );
  return [`touch ${installedFile} || exit 1`, `{ ${install}\n} || exit 1`, ...checks].join('\n');
}

export async function preparePartition(
  namespace: Namespace,
  { pod, name }: Instance,
  { fault, maxMs, findPeers }: FaultRequest<Extract<PlatformFault, { kind: 'partition' }>>,
): Promise<PreparedPodFault> {
  if (pod.spec.hostNetwork)
    throw new StackError('precondition.no-own-network', `${name} uses its node's network, so it cannot be partitioned`);

  const peers = (await findPeers()).map(({ address }) => address);
  const podName = pod.metadata.name;
  const container = createHelperName('partition');
  const command = shellCommand(timerScript(Math.ceil(maxMs / 1_000)));
  await addContainer(namespace, pod, container, command, { isDryRun: true }).catch(
    rethrowAsRefusal('a partition needs an ephemeral container with NET_ADMIN'),
  );

  return {
    undo: { action: 'partition', pod: podName, uid: pod.metadata.uid, container, name },
    async inject() {
      await addContainer(namespace, pod, container, command);
      const isRunning = async (): Promise<boolean> => {
        const currentPod = await fetchPod(namespace, podName);
        return hasStarted(container, statusIn(currentPod, container));
      };
      await pollUntilTrue(isRunning, { intervalMs: 200, timeoutMs: 30_000, what: `${container} runs` });

      // A full partition also blocks the API server, because a member may keep its state there, as Patroni does.
      const apiAddresses = fault.from === 'all' ? await readApiAddresses(namespace, podName, container) : [];
      const addresses = [...withServiceAddresses(namespace, peers), ...apiAddresses].filter(
        (address) => !addressesOf(pod).includes(address),
      );

      // The script prints `at TIME` as soon as the rules are in place.
      let at = 0;
      const onOutput = (output: string): void => {
        if (at === 0 && /^at /m.test(output)) at = Date.now();
      };

      const argv = ['sh', '-c', buildInstallScript(addresses)];
      const { exitCode, output } = await runCommand(namespace, { pod: podName, container, argv }, { onOutput });
      if (exitCode === 0) return { at, confirmed: Promise.resolve() };

      const lastLine = output.trim().split('\n').at(-1);
      throw new StackError('rejected.fault-ineffective', `cannot partition ${name}: ${lastLine}`);
    },
  };
}

export async function undoPartition(namespace: Namespace, undo: PartitionUndo): Promise<string | null> {
  const { pod: podName, uid, container, name } = undo;
  let wasRunning = false;

  /** Takes the next step towards removing the rules. Returns true once they are gone. */
  async function attempt(): Promise<boolean> {
    const pod = await fetchPod(namespace, podName);
    // The rules end with their pod.
    if (pod === null || pod.metadata.uid !== uid) return true;
    // The rules may still be there if the pod's node does not report (kubernetes.io, "Pod Lifecycle").
    if (pod.status?.phase === 'Unknown') return false;
    if (pod.status?.phase !== 'Running') return true;

    const timer = findUnfinishedTimer(pod, container);
    if (timer === null) return true;
    if (timer.hasFailed && timer.isSuccessor)
      throw new StackError(
        'rejected.network-undo',
        `cannot remove the network rules of ${name}; they last as long as the pod ${podName}; to see why, run ${shell`kubectl describe pod ${podName}`}`,
      );

    wasRunning = true;
    // An ephemeral container is never restarted, so one that was killed needs a successor.
    if (timer.hasFailed) await addContainer(namespace, pod, successorName(container), timer.command);
    else if (timer.isRunning) await endTimer(namespace, podName, timer);
    return false;
  }

  await pollUntilTrue(attempt, {
    intervalMs: 300,
    timeoutMs: 30_000,
    what: `the network rules of ${name} are removed`,
  });
  return wasRunning ? `${name}: network rules removed` : null;
}

/** The ephemeral container that is to remove the rules. */
type Timer = {
  readonly container: string;
  readonly command: readonly string[];
  /** It is the second container, which was added because the first one had failed. */
  readonly isSuccessor: boolean;
  readonly isRunning: boolean;
  readonly hasFailed: boolean;
};

const successorName = (container: string): string => `${container}-again`;

/** Returns null if the rules have been removed, or if the first container never started. */
function findUnfinishedTimer(pod: Pod, firstName: string): Timer | null {
  const containers = pod.spec.ephemeralContainers ?? [];
  const first = containers.find(({ name }) => name === firstName);
  if (first === undefined) return null;

  const isSuccessor = containers.some(({ name }) => name === successorName(firstName));
  const container = isSuccessor ? successorName(firstName) : firstName;
  const { running, terminated } = statusIn(pod, container)?.state ?? {};
  if (terminated?.exitCode === 0) return null;

  const hasEverRun = (running ?? terminated) !== undefined;
  if (!isSuccessor && !hasEverRun) return null;

  return {
    container,
    command: first.command ?? [],
    isSuccessor,
    isRunning: running !== undefined,
    hasFailed: terminated !== undefined,
  };
}

async function endTimer(namespace: Namespace, pod: string, { container, isSuccessor }: Timer): Promise<void> {
  // A successor has its own empty /tmp, and would remove nothing without `installedFile`.
  const files = isSuccessor ? [installedFile, endFile] : [endFile];
  // The container may end before the command does. The next attempt reads its exit code.
  await runCommand(namespace, { pod, container, argv: ['touch', ...files] }).catch((cause: unknown) => {
    // The polling gives up on a `rejected` error, but retries a `closed` one.
    throw cause instanceof StackError ? new StackError('closed', cause.message) : cause;
  });
}

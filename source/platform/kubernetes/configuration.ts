import type { ContainerConfiguration } from '../container.ts';
import type { Pod, PodContainer } from './objects.ts';
import { sourceOf } from './storage.ts';

/** Describes a container as its pod declares it, so a Secret appears only by its name. */
export function describePodConfiguration(pod: Pod, spec: PodContainer): ContainerConfiguration {
  const { volumes = [], initContainers = [] } = pod.spec;
  const ownIndex = initContainers.findIndex(({ name }) => name === spec.name);
  // A container waits for the init containers. A sidecar, which is one of them, waits only for those before it.
  const earlier = ownIndex < 0 ? initContainers : initContainers.slice(0, ownIndex);
  return {
    variables: listVariables(spec),
    mounts: (spec.volumeMounts ?? []).map(({ name, mountPath }) => [
      mountPath,
      `${sourceOf(volumes.find((volume) => volume.name === name))} ${name}`,
    ]),
    dependencies: earlier.map(({ name }) => [name, 'init container']),
    healthCheck: describeProbe(pod, spec),
  };
}

function listVariables({ env = [], envFrom = [] }: PodContainer): NonNullable<ContainerConfiguration['variables']> {
  const imported = envFrom.map(({ prefix = '', secretRef, configMapRef }) => ({
    name: `${prefix}*`,
    source: secretRef ? `Secret ${secretRef.name}` : `ConfigMap ${configMapRef?.name}`,
  }));
  const declared = env.map(({ name, value = '', valueFrom }) => {
    if (valueFrom === undefined) return { name, value };
    if (valueFrom.secretKeyRef) return { name, source: `Secret ${valueFrom.secretKeyRef.name}` };
    if (valueFrom.configMapKeyRef) return { name, source: `ConfigMap ${valueFrom.configMapKeyRef.name}` };
    return { name, source: valueFrom.fieldRef?.fieldPath ?? 'the pod' };
  });
  return [...imported, ...declared];
}

/** A pod does not keep a probe's output. The kubelet reports a failure as an event. */
function describeProbe({ status }: Pod, { name, readinessProbe }: PodContainer): ContainerConfiguration['healthCheck'] {
  if (readinessProbe === undefined) return null;

  const { exec, httpGet, tcpSocket, grpc } = readinessProbe;
  const request = httpGet
    ? ['GET', `:${httpGet.port}${httpGet.path ?? '/'}`]
    : ['connect', `:${(tcpSocket ?? grpc)?.port}`];
  const isReady = status?.containerStatuses?.find((container) => container.name === name)?.ready;
  return { argv: exec?.command ?? request, result: isReady ? 'ready' : 'not ready', output: '' };
}

/** Short-lived pods for drills. Each ends by itself, so that none keeps running if paws-top dies. */
import { randomBytes } from 'node:crypto';
import { StackError } from '../../../base/errors.ts';
import { pollUntilTrue } from '../../../base/wait.ts';
import { nullIfStatus, statusCodeOf } from '../client/api.ts';
import type { Env } from '../client/kubeconfig.ts';
import type { Namespace } from '../namespace.ts';
import type { ContainerStatus, Pod } from '../objects.ts';
import { helperLabel } from '../operators.ts';
import type { Instance } from '../pods.ts';
import { helperPodPermissions } from './kinds.ts';

export type Image = { readonly image: string; readonly imagePullPolicy: string };

export const helperContainerName = 'helper';
const startTimeoutMs = 60_000;
const nobodyUserId = 65_534;

export const createHelperName = (purpose: string): string => `paws-top-${purpose}-${randomBytes(4).toString('hex')}`;

/** Without PAWS_IMAGE_PREFIX nothing is pulled, because `paws-top/NAME` on a public registry would not be ours. */
export const shippedImage = (name: string, { PAWS_IMAGE_PREFIX: prefix }: Env): Image => ({
  image: `${prefix?.replace(/\/$/, '') || 'paws-top'}/${name}:latest`,
  imagePullPolicy: prefix ? 'IfNotPresent' : 'Never',
});

/** The image with bash and iptables. */
export const toolsImage = (env: Env): Image =>
  env.PAWS_HELPER_IMAGE
    ? { image: env.PAWS_HELPER_IMAGE, imagePullPolicy: 'IfNotPresent' }
    : shippedImage('nettools', env);

/** A member's own image is already on its node. */
export const imageOf = ({ spec: { image, imagePullPolicy } }: Instance): Image => ({
  image,
  imagePullPolicy: imagePullPolicy === 'Never' ? 'Never' : 'IfNotPresent',
});

/** Builds a container's command. Every `$` is doubled, because Kubernetes expands `$(NAME)` and turns `$$` into `$`. */
export const shellCommand = (script: string, ...args: readonly string[]): readonly string[] =>
  ['sh', '-c', script, ...args].map((text) => text.split('$').join('$$'));

export type HelperOptions = {
  readonly name: string;
  /** The helper runs on this member's node, with its pull secrets. */
  readonly beside: Pod;
  readonly image: Image;
  readonly command: readonly string[];
  /** Kubernetes ends the pod after this time. */
  readonly seconds: number;
  /** Replaces the default, which meets the Pod Security level `restricted`. */
  readonly securityContext?: object;
  /** Adds to the pod's spec, or overrides its fields. */
  readonly spec?: object;
};

/**
 * OpenShift admits only the users of the namespace's range (github.com/skupperproject/skupper/issues/1086), and writes
 * one into each pod. So a helper takes its member's user, unless that is root.
 */
const admittedUserOf = ({ spec }: Pod): number =>
  [...spec.containers, spec].map(({ securityContext }) => securityContext?.runAsUser).find(Boolean) ?? nobodyUserId;

/** Builds the manifest of a helper pod. */
export function helperPod({ name, beside, image, command, seconds, securityContext, spec }: HelperOptions): object {
  const restricted = {
    runAsNonRoot: true,
    runAsUser: admittedUserOf(beside),
    allowPrivilegeEscalation: false,
    capabilities: { drop: ['ALL'] },
    seccompProfile: { type: 'RuntimeDefault' },
  };
  // A ResourceQuota refuses pods without requests and limits.
  const resources = { requests: { cpu: '10m', memory: '16Mi' }, limits: { cpu: '1', memory: '128Mi' } };
  return {
    // A service mesh's sidecar would keep the pod running.
    metadata: {
      name,
      labels: { [helperLabel]: 'true', 'sidecar.istio.io/inject': 'false' },
      annotations: { 'linkerd.io/inject': 'disabled' },
    },
    spec: {
      nodeName: beside.spec.nodeName,
      imagePullSecrets: beside.spec.imagePullSecrets,
      tolerations: [{ operator: 'Exists' }],
      restartPolicy: 'Never',
      activeDeadlineSeconds: Math.ceil(seconds),
      terminationGracePeriodSeconds: 1,
      automountServiceAccountToken: false,
      enableServiceLinks: false,
      containers: [
        { name: helperContainerName, ...image, command, resources, securityContext: securityContext ?? restricted },
      ],
      ...spec,
    },
  };
}

/**
 * The statuses with which webhooks, admission, validation and disruption budgets refuse a request. A suite skips a
 * drill that is refused, so other errors must not count as refusals.
 */
const policyStatusCodes = [400, 403, 422, 429];

/** Turns the refusal of a dry run, which passes through Pod Security, quotas and webhooks, into a precondition. */
export const rethrowAsRefusal =
  (what: string) =>
  (error: unknown): never => {
    if (!(error instanceof StackError) || !policyStatusCodes.includes(statusCodeOf(error) ?? 0)) throw error;
    // Pod Security goes on to list every field that it objects to, which the user cannot change.
    const level = /violates PodSecurity "([^"]+)"/.exec(error.message)?.[1];
    if (level !== undefined)
      throw new StackError('precondition.pod-security', `${what}, which the Pod Security level "${level}" forbids`);
    throw new StackError('precondition.refused', `${what}, which the cluster refuses: ${error.message}`);
  };

/**
 * Checks with a dry run that the cluster would accept a helper pod. `purpose` begins the error message, and is a clause
 * such as `a drain needs a helper pod`. @throws StackError `precondition`
 */
export async function checkHelperPod({ api, permissions }: Namespace, body: object, purpose: string): Promise<void> {
  const missing = await permissions.describeMissing(helperPodPermissions);
  if (missing !== null) throw new StackError('precondition.not-permitted', `${purpose}, but ${missing}`);
  await api
    .json({ method: 'POST', path: api.pathOf('pods'), query: { dryRun: 'All' }, body })
    .catch(rethrowAsRefusal(purpose));
}

/** Reads a pod from the API server, and not from the watch's copy; null if it does not exist. */
export const fetchPod = ({ api }: Namespace, name: string): Promise<Pod | null> =>
  api.json<Pod>({ path: api.pathOf(`pods/${name}`) }).catch(nullIfStatus(404));

/** Whether a helper's container runs. @throws StackError `rejected` if it never will */
export function hasStarted(name: string, status: ContainerStatus | undefined): boolean {
  const { running, waiting, terminated } = status?.state ?? {};
  const waitingReason = waiting?.reason ?? '';
  if (waitingReason.includes('Image')) {
    const hint = 'load the image, or set PAWS_HELPER_IMAGE to one with bash and iptables (paws-top help platforms)';
    throw new StackError('rejected.helper-image', `${name} cannot start: ${waiting?.message}; ${hint}`);
  }

  const hasFailed = terminated !== undefined || waitingReason.includes('Err');
  if (!hasFailed) return running !== undefined;

  const why = terminated?.message ?? waiting?.message ?? `exit code ${terminated?.exitCode}`;
  throw new StackError('rejected.helper-failed', `${name} did not start: ${why}`);
}

export async function startHelperPod(namespace: Namespace, name: string, body: object): Promise<void> {
  const { api } = namespace;
  // First remove the helpers of earlier drills. One that ended after paws-top had died is still listed.
  const query = { labelSelector: helperLabel, fieldSelector: 'status.phase!=Running,status.phase!=Pending' };
  const ended = await api.json<{ items: readonly Pod[] }>({ path: api.pathOf('pods'), query });
  await Promise.all(ended.items.map(({ metadata }) => removeHelperPod(namespace, metadata.name)));

  await api.json({ method: 'POST', path: api.pathOf('pods'), body });
  const isRunning = async (): Promise<boolean> => {
    const pod = await fetchPod(namespace, name);
    const { phase, message, containerStatuses } = pod?.status ?? {};
    if (phase === 'Failed' && message !== undefined)
      throw new StackError('rejected.helper-failed', `${name} did not start: ${message}`);
    return hasStarted(name, containerStatuses?.[0]);
  };
  await pollUntilTrue(isRunning, { intervalMs: 200, timeoutMs: startTimeoutMs, what: `the pod ${name} runs` });
}

/** Deletes a helper and waits until it is gone. Returns whether it existed. */
export async function removeHelperPod(namespace: Namespace, name: string): Promise<boolean> {
  const { api } = namespace;
  const deleted = await api.json({ method: 'DELETE', path: api.pathOf(`pods/${name}`) }).catch(nullIfStatus(404));
  if (deleted === null) return false;

  const isGone = async (): Promise<boolean> => (await fetchPod(namespace, name)) === null;
  await pollUntilTrue(isGone, { intervalMs: 200, timeoutMs: 30_000, what: `the pod ${name} is gone` });
  return true;
}

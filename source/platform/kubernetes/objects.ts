/** The fields of Kubernetes objects that paws-top reads (kubernetes.io, "Kubernetes API" reference). */

export type Labels = Readonly<Record<string, string>>;

export type KubernetesObject = {
  readonly metadata: Readonly<{
    name: string;
    uid: string;
    resourceVersion?: string;
    labels?: Labels;
    annotations?: Labels;
    creationTimestamp?: string;
    deletionTimestamp?: string;
    ownerReferences?: readonly Readonly<{ kind: string; name: string; controller?: boolean }>[];
  }>;
};

type Condition = Readonly<{
  type: string;
  status: string;
  reason?: string;
  message?: string;
  lastTransitionTime?: string;
}>;
export type KeyReference = Readonly<{ name: string; key: string }>;

export type PodContainer = Readonly<{
  name: string;
  image: string;
  imagePullPolicy?: string;
  restartPolicy?: string;
  workingDir?: string;
  command?: readonly string[];
  args?: readonly string[];
  env?: readonly Readonly<{
    name: string;
    value?: string;
    valueFrom?: Readonly<{
      secretKeyRef?: KeyReference;
      configMapKeyRef?: KeyReference;
      fieldRef?: { fieldPath: string };
    }>;
  }>[];
  envFrom?: readonly Readonly<{ prefix?: string; secretRef?: { name: string }; configMapRef?: { name: string } }>[];
  ports?: readonly Readonly<{ containerPort: number; name?: string; protocol?: string }>[];
  volumeMounts?: readonly Readonly<{ name: string; mountPath: string; subPath?: string; subPathExpr?: string }>[];
  resources?: Readonly<{ limits?: Labels }>;
  readinessProbe?: Readonly<{
    exec?: { command: readonly string[] };
    httpGet?: { port: number | string; path?: string };
    tcpSocket?: { port: number | string };
    grpc?: { port: number };
  }>;
  lifecycle?: Readonly<{ preStop?: object }>;
  securityContext?: Readonly<{ runAsUser?: number }>;
}>;

type KeysToPaths = Readonly<{ items?: readonly Readonly<{ key: string; path: string }>[] }>;
export type VolumeSource = Readonly<{
  configMap?: KeysToPaths & Readonly<{ name: string }>;
  /** A volume has `secretName`, a source of a projected volume has `name`. */
  secret?: KeysToPaths & Readonly<{ secretName?: string; name?: string }>;
}>;

export type Taint = Readonly<{ key: string; value?: string; effect: string }>;

export type PodSpec = Readonly<{
  containers: readonly PodContainer[];
  initContainers?: readonly PodContainer[];
  ephemeralContainers?: readonly PodContainer[];
  nodeName?: string;
  hostname?: string;
  subdomain?: string;
  hostNetwork?: boolean;
  restartPolicy?: string;
  tolerations?: readonly Readonly<Partial<Taint> & { operator?: string }>[];
  imagePullSecrets?: readonly object[];
  terminationGracePeriodSeconds?: number;
  securityContext?: Readonly<{ runAsUser?: number }>;
  volumes?: readonly (VolumeSource &
    Readonly<{
      name: string;
      projected?: { sources?: readonly VolumeSource[] };
      persistentVolumeClaim?: object;
      hostPath?: object;
      emptyDir?: object;
    }>)[];
}>;

export type Termination = Readonly<{ exitCode: number; reason?: string; message?: string; finishedAt?: string }>;
export type ContainerStatus = Readonly<{
  name: string;
  ready: boolean;
  restartCount: number;
  containerID?: string;
  state?: Readonly<{
    running?: { startedAt?: string };
    waiting?: { reason?: string; message?: string };
    terminated?: Termination;
  }>;
  lastState?: Readonly<{ terminated?: Termination }>;
}>;

export type Pod = KubernetesObject &
  Readonly<{
    spec: PodSpec;
    status?: Readonly<{
      phase?: string;
      reason?: string;
      message?: string;
      podIP?: string;
      podIPs?: readonly { readonly ip: string }[];
      hostIP?: string;
      conditions?: readonly Condition[];
      containerStatuses?: readonly ContainerStatus[];
      initContainerStatuses?: readonly ContainerStatus[];
      ephemeralContainerStatuses?: readonly ContainerStatus[];
    }>;
  }>;

export type StatefulSet = KubernetesObject & {
  readonly spec: Readonly<{
    replicas?: number;
    serviceName?: string;
    ordinals?: { readonly start?: number };
    template: { readonly metadata?: { readonly labels?: Labels }; readonly spec: PodSpec };
  }>;
};

export type Service = KubernetesObject & {
  readonly spec: Readonly<{
    type?: string;
    selector?: Labels;
    clusterIPs?: readonly string[];
    ports?: readonly Readonly<{ name?: string; port: number; targetPort?: number | string }>[];
  }>;
};

export type EndpointSlice = KubernetesObject & {
  readonly endpoints?:
    | readonly Readonly<{
        addresses: readonly string[];
        conditions?: Readonly<{ ready?: boolean; serving?: boolean }>;
        targetRef?: { readonly name?: string };
      }>[]
    | null;
};

export type LabelSelector = Readonly<{
  matchLabels?: Labels;
  matchExpressions?: readonly Readonly<{ key: string; operator: string; values?: readonly string[] }>[];
}>;

export type DisruptionBudget = KubernetesObject &
  Readonly<{
    spec: Readonly<{ selector?: LabelSelector; minAvailable?: number | string }>;
    status?: Readonly<{
      disruptionsAllowed: number;
      currentHealthy: number;
      desiredHealthy: number;
      expectedPods: number;
    }>;
  }>;

export type Node = KubernetesObject &
  Readonly<{
    spec: Readonly<{ unschedulable?: boolean; taints?: readonly Taint[] }>;
    status?: { readonly conditions?: readonly Condition[] };
  }>;

export type Event = KubernetesObject &
  Readonly<{
    involvedObject: Readonly<{ kind?: string; name?: string; uid?: string; fieldPath?: string }>;
    type?: string;
    reason?: string;
    message?: string;
    eventTime?: string | null;
    lastTimestamp?: string | null;
  }>;

/** CloudNativePG's Cluster (cloudnative-pg, api/v1/cluster_types.go). */
export type PostgresCluster = KubernetesObject &
  Readonly<{
    spec: Readonly<{
      imageName?: string;
      failoverDelay?: number;
      primaryLease?: Readonly<{ leaseDurationSeconds?: number; retryPeriodSeconds?: number }>;
      probes?: {
        readonly readiness?: Readonly<{ failureThreshold?: number; periodSeconds?: number; timeoutSeconds?: number }>;
      };
      maxSyncReplicas?: number;
      postgresql?: { readonly synchronous?: { readonly dataDurability?: string } };
    }>;
    status?: Readonly<{
      currentPrimary?: string;
      targetPrimary?: string;
      phase?: string;
      instanceNames?: readonly string[];
    }>;
  }>;

/** The label that the StatefulSet controller gives each pod. */
export const podNameLabel = 'statefulset.kubernetes.io/pod-name';

export const labelsOf = ({ metadata }: KubernetesObject): Labels => metadata.labels ?? {};

export const controllerOf = ({ metadata }: KubernetesObject) =>
  metadata.ownerReferences?.find((owner) => owner.controller);

export const conditionOf = ({ status }: Pod | Node, type: string): Condition | undefined =>
  status?.conditions?.find((condition) => condition.type === type);

export const addressesOf = ({ status }: Pod): readonly string[] => status?.podIPs?.map(({ ip }) => ip) ?? [];

export const clusterAddressesOf = ({ spec }: Service): readonly string[] =>
  spec.clusterIPs?.filter((ip) => ip !== 'None') ?? [];

export function isSelected(
  object: KubernetesObject,
  { matchLabels = {}, matchExpressions = [] }: LabelSelector,
): boolean {
  const labels = labelsOf(object);
  return (
    Object.entries(matchLabels).every(([key, value]) => labels[key] === value) &&
    matchExpressions.every(({ key, operator, values }) => {
      const value = labels[key];
      // `Exists` has no `values`. The other two operators, `NotIn` and `DoesNotExist`, are the negations.
      const isMatch = value !== undefined && (values == null || values.includes(value));
      return operator === 'In' || operator === 'Exists' ? isMatch : !isMatch;
    })
  );
}

export const isSelectedByService = (pod: Pod, { spec: { selector = {} } }: Service): boolean =>
  Object.keys(selector).length > 0 && isSelected(pod, { matchLabels: selector });

/** The power of 1000 that a unit stands for, or of 1024 if an `i` follows it. */
const unitExponents: Readonly<Record<string, number>> = {
  n: -3,
  u: -2,
  m: -1,
  k: 1,
  K: 1,
  M: 2,
  G: 3,
  T: 4,
  P: 5,
  E: 6,
};

/** Parses a quantity such as `384Mi`, `250m` or `1e9`; null if it is invalid. */
export function parseQuantity(text: string | undefined): number | null {
  const [, number, unit = '', binary] = /^([\d.]+(?:[eE][-+]?\d+)?)([numkKMGTPE]?)(i?)$/.exec(text ?? '') ?? [];
  if (Number.isNaN(Number(number))) return null;

  const base = binary ? 1_024 : 1_000;
  return Number(number) * base ** (unitExponents[unit] ?? 0);
}

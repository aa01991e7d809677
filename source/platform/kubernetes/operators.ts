/**
 * Recognizes the pods of known operators and charts, and decides which pods of a namespace belong to the stack. Each
 * layout cites its source; the manual says which were tested.
 */

import { debug } from '../../base/debug.ts';
import { systemLabel } from '../../base/topology.ts';
import {
  controllerOf,
  type KeyReference,
  type KubernetesObject,
  type Labels,
  labelsOf,
  type Pod,
  type PodContainer,
} from './objects.ts';

/** Marks the objects of the included stack. */
export const shippedLabels = { 'app.kubernetes.io/part-of': 'paws-top' } as const;
/** Marks the pods that a drill creates. */
export const helperLabel = 'paws-top.helper';
export const cnpgClusterLabel = 'cnpg.io/cluster';

/** How one operator or chart labels its pods, names their containers and stores their passwords. */
type Layout = {
  /** Returns the name of the pod's cluster; nothing if the pod is not laid out like this. */
  clusterOf(labels: Labels): string | undefined | false;
  /** Maps container names to the systems that they run, the main container first. Any others are sidecars. */
  readonly systems: Readonly<Record<string, string>>;
  /** The name of the operator that manages PostgreSQL's failover, if Patroni does not. */
  readonly manager?: string;
  /** The container's user may log in as `postgres` without a password, on the Unix socket given by PGHOST and PGPORT. */
  readonly hasPeerLogin?: true;
  /** Why the pod's server cannot be queried. */
  readonly whyUnwatched?: string;
  /** How to set shareProcessNamespace, if the operator's resource has no field for it. */
  readonly howToShareProcesses?: string;
  /** Where to find passwords that the container's environment lacks. The first set whose Secrets exist is used. */
  secrets?(cluster: string): readonly Readonly<Record<string, KeyReference>>[];
};

/** Maps the variables for a user's name and password to the keys of one Secret. */
function loginVariables(prefix: string, secretName: string, userKey: string): Record<string, KeyReference> {
  const userVariable = prefix === 'POSTGRES' ? 'POSTGRES_USER' : `${prefix}_USERNAME`;
  return {
    [userVariable]: { name: secretName, key: userKey },
    [`${prefix}_PASSWORD`]: { name: secretName, key: 'password' },
  };
}

const layouts: readonly Layout[] = [
  // The included stack
  {
    clusterOf: (labels) => labels['app.kubernetes.io/part-of'] === 'paws-top' && (labels['cluster-name'] ?? labels.app),
    systems: { etcd: 'etcd', patroni: 'patroni', redis: 'redis', sentinel: 'sentinel', backend: 'backend' },
  },
  // zalando/postgres-operator, pkg/util/config/config.go
  {
    clusterOf: (labels) => labels.application === 'spilo' && labels['cluster-name'],
    systems: { postgres: 'patroni' },
    secrets: (cluster) => [
      { PGPASSWORD_SUPERUSER: { name: `postgres.${cluster}.credentials.postgresql.acid.zalan.do`, key: 'password' } },
    ],
  },
  // CrunchyData/postgres-operator, internal/naming. Percona's operator is a fork that keeps these names.
  {
    clusterOf: (labels) =>
      'postgres-operator.crunchydata.com/instance' in labels && labels['postgres-operator.crunchydata.com/cluster'],
    systems: { database: 'patroni' },
    hasPeerLogin: true, // internal/postgres/hba.go
    secrets: (cluster) =>
      ['postgres', cluster].map((user) => loginVariables('PATRONI_SUPERUSER', `${cluster}-pguser-${user}`, 'user')),
  },
  // ongres/stackgres, PatroniUtil and StackGresPasswordKeys
  {
    clusterOf: (labels) => labels.app === 'StackGresCluster' && labels['stackgres.io/cluster-name'],
    systems: { patroni: 'patroni', pgbouncer: 'pgbouncer' },
    secrets: (name) => [{ PATRONI_SUPERUSER_PASSWORD: { name, key: 'superuser-password' } }],
  },
  // cloudnative-pg/cloudnative-pg, pkg/utils/labels_annotations.go. The superuser's Secret exists only if it is enabled.
  {
    clusterOf: (labels) => labels['cnpg.io/podRole'] === 'instance' && labels[cnpgClusterLabel],
    systems: { postgres: 'postgres' },
    manager: 'CloudNativePG',
    hasPeerLogin: true, // as `kubectl cnpg psql` does
    howToShareProcesses: "add shareProcessNamespace with the Cluster's annotation cnpg.io/podPatch",
    secrets: (cluster) =>
      ['superuser', 'app'].map((user) => loginVariables('POSTGRES', `${cluster}-${user}`, 'username')),
  },
  {
    clusterOf: (labels) => labels['cnpg.io/poolerName'],
    systems: {},
    whyUnwatched: "the console of CloudNativePG's PgBouncer accepts logins only on its Unix socket",
  },
  // bitnami/charts, bitnami/redis/templates/sentinel/statefulset.yaml
  {
    clusterOf: (labels) =>
      labels['app.kubernetes.io/component'] === 'node' &&
      /^(redis|valkey)$/.test(labels['app.kubernetes.io/name'] ?? '') &&
      labels['app.kubernetes.io/instance'],
    systems: { redis: 'redis', valkey: 'redis', sentinel: 'sentinel' },
  },
];

export function findLayout(object: KubernetesObject): (Layout & { readonly cluster: string }) | null {
  for (const layout of layouts) {
    const cluster = layout.clusterOf(labelsOf(object));
    if (cluster) return { ...layout, cluster };
  }
  return null;
}

/** The pods of one cluster share this name. */
export const groupOf = (pod: Pod): string => findLayout(pod)?.cluster ?? controllerOf(pod)?.name ?? '';

/** Whether a label marks the leader, such as `spilo-role=master`, `cnpg.io/instanceRole=primary` or Bitnami's `isMaster=true`. */
export const isLeaderLabel = ([key, value]: readonly [string, string]): boolean =>
  key === 'isMaster' ? value === 'true' : /role$/i.test(key) && /^(master|primary|promoted)$/.test(value);

const memberNames = /patroni|spilo|postg|timescale|pgvector|pgbouncer|redis|valkey|keydb|sentinel|etcd|haproxy/i;
/** Programs that are named after the system that they work with. */
const toolNames = /exporter|operator|postgrest|postgraphile|commander|insight|ingress|backup/i;
/** Patroni's port 8008 is left out, because web applications use it too. */
const memberPorts = new Set([2_379, 5_432, 6_379, 6_432, 26_379]);

/** Drops the folder or registry, and an image's tag, which may name the database that an application was built for. */
const baseNameOf = (path = ''): string => path.replace(/.*\//s, '').replace(/[:@].*/s, '');

/** A quick filter by name, image and port. It keeps full detection, which may run commands, away from unrelated containers. */
export function mayBeMember({ name, image, command = [], args = [], ports = [], env = [] }: PodContainer): boolean {
  const program = command[0] ?? args[0];
  const words = [name, image, program].map(baseNameOf);
  if (words.some((word) => memberNames.test(word) && !toolNames.test(word))) return true;
  if (ports.some(({ containerPort }) => memberPorts.has(containerPort))) return true;
  return env.some((variable) => /^PATRONI_(NAME|SCOPE)$/.test(variable.name));
}

/** Whether a pod is part of the stack. A namespace also holds applications and jobs, which are left out unless labelled. */
export function isWatchedPod(pod: Pod): boolean {
  const reason = findReasonToIgnore(pod);
  if (reason !== null) debug?.writeIfNew('discovery', `pod ${pod.metadata.name}: left out, because ${reason}`);
  return reason === null;
}

function findReasonToIgnore(pod: Pod): string | null {
  const labels = labelsOf(pod);
  const owner = controllerOf(pod)?.kind;
  if (helperLabel in labels) return 'it is the helper of a drill';
  if (owner === 'Job') return 'it belongs to a Job';
  if (labels[systemLabel] === 'none') return 'its label paws-top.system is "none"';
  // A Deployment replaces an evicted pod at once, but the old one may stay listed for weeks.
  if (owner === 'ReplicaSet' && /^(Failed|Succeeded)$/.test(pod.status?.phase ?? '')) return 'it has ended';
  if (systemLabel in labels || findLayout(pod) !== null) return null;
  // A pod that does not restart is a console or a test, such as one from `helm test`.
  if ((pod.spec.restartPolicy ?? 'Always') !== 'Always') return 'its restartPolicy is not Always';
  if (pod.spec.containers.some(mayBeMember)) return null;
  return 'it has no label paws-top.system, and no name, image, command or port of a supported system';
}

/** Real servers in pods that are named, labelled and configured as operators and charts do it. No operator runs. */
import { certificatesFor } from '../../helpers/certificates.ts';

type Labels = Record<string, string>;

const object = (kind: string, name: string, rest: object, labels: Labels = {}, apiVersion = 'v1') => ({
  apiVersion,
  kind,
  metadata: { name, labels },
  ...rest,
});
const secret = (name: string, stringData: Labels) => object('Secret', name, { stringData });
const service = (name: string, spec: object, labels?: Labels) => object('Service', name, { spec }, labels);
const fromField = (name: string, fieldPath: string) => ({ name, valueFrom: { fieldRef: { fieldPath } } });
const postgresPort = [{ name: 'postgresql', port: 5432 }];
const patroniImage = { image: 'paws-top/patroni', imagePullPolicy: 'Never' };
const password = 'test-password';

function statefulSet(name: string, labels: Labels, replicas: number, spec: object, serviceName = name) {
  const spread = {
    topologyKey: 'kubernetes.io/hostname',
    maxSkew: 1,
    whenUnsatisfiable: 'DoNotSchedule',
    labelSelector: { matchLabels: labels },
  };
  const template = {
    metadata: { labels },
    spec: { enableServiceLinks: false, topologySpreadConstraints: [spread], ...spec },
  };
  return object(
    'StatefulSet',
    name,
    { spec: { serviceName, replicas, podManagementPolicy: 'Parallel', selector: { matchLabels: labels }, template } },
    {},
    'apps/v1',
  );
}

/** Lets Patroni keep its state in the namespace. */
export const patroniAccess = [
  object(
    'Role',
    'patroni',
    { rules: [{ apiGroups: [''], resources: ['pods', 'configmaps', 'endpoints', 'services'], verbs: ['*'] }] },
    {},
    'rbac.authorization.k8s.io/v1',
  ),
  object(
    'RoleBinding',
    'patroni',
    {
      roleRef: { apiGroup: 'rbac.authorization.k8s.io', kind: 'Role', name: 'patroni' },
      subjects: [{ kind: 'ServiceAccount', name: 'default' }],
    },
    {},
    'rbac.authorization.k8s.io/v1',
  ),
];

function patroniConfig(scope: string, kubernetes: object, restapi: object): string {
  const pg_hba = ['local all all trust', 'host all all all scram-sha-256', 'host replication all all scram-sha-256'];
  const authentication = { superuser: { username: 'postgres' }, replication: { username: 'standby', password } };
  const postgresql = {
    listen: '0.0.0.0:5432',
    data_dir: '/tmp/data',
    pgpass: '/tmp/pgpass',
    use_unix_socket: true,
    basebackup: [{ checkpoint: 'fast' }],
    pg_hba,
    authentication,
  };
  const dcs = {
    ttl: 20,
    loop_wait: 2,
    retry_timeout: 5,
    synchronous_mode: true,
    postgresql: { parameters: { shared_buffers: '16MB', unix_socket_directories: '/run/postgresql' } },
  };
  return JSON.stringify({
    scope,
    kubernetes,
    restapi,
    postgresql,
    bootstrap: {
      dcs,
      initdb: ['no-sync'],
      post_bootstrap: `sh -c "psql -c \\"alter role postgres password '${password}'\\""`,
    },
  });
}

const patroniVariables = (port: number) => [
  fromField('PATRONI_NAME', 'metadata.name'),
  fromField('PATRONI_KUBERNETES_NAMESPACE', 'metadata.namespace'),
  fromField('PATRONI_KUBERNETES_POD_IP', 'status.podIP'),
  { name: 'PATRONI_RESTAPI_CONNECT_ADDRESS', value: `$(PATRONI_KUBERNETES_POD_IP):${port}` },
  { name: 'PATRONI_POSTGRESQL_CONNECT_ADDRESS', value: '$(PATRONI_KUBERNETES_POD_IP):5432' },
];

/** With PATRONI_CONFIGURATION, Patroni ignores its other variables, so Kubernetes expands them into that one. */
function configuredByVariable(scope: string, kubernetes: object, port: number) {
  const pod = { namespace: '$(PATRONI_KUBERNETES_NAMESPACE)', pod_ip: '$(PATRONI_KUBERNETES_POD_IP)' };
  const restapi = { listen: `0.0.0.0:${port}`, connect_address: '$(PATRONI_RESTAPI_CONNECT_ADDRESS)' };
  const config = JSON.parse(patroniConfig(scope, { ...kubernetes, ...pod }, restapi));
  const postgresql = { ...config.postgresql, connect_address: '$(PATRONI_POSTGRESQL_CONNECT_ADDRESS)' };
  const value = JSON.stringify({ ...config, name: '$(PATRONI_NAME)', postgresql });
  return [...patroniVariables(port), { name: 'PATRONI_CONFIGURATION', value }];
}

/** ConfigMaps as the DCS, a Service with a selector, and a password that only the operator's Secret has. */
export function zalando() {
  const labels = { application: 'spilo', 'cluster-name': 'acid' };
  const kubernetes = { labels: { application: 'spilo' }, role_label: 'spilo-role', leader_label_value: 'master' };
  const env = configuredByVariable('acid', kubernetes, 8008);
  return [
    secret('postgres.acid.credentials.postgresql.acid.zalan.do', { username: 'postgres', password }),
    service(
      'acid',
      { selector: { ...labels, 'spilo-role': 'master' }, ports: postgresPort },
      { ...labels, 'spilo-role': 'master' },
    ),
    statefulSet('acid', labels, 2, { containers: [{ name: 'postgres', ...patroniImage, command: ['patroni'], env }] }),
  ];
}

/** Endpoints as the DCS, a projected configuration folder, HTTPS with client certificates, and a sidecar. Percona's layout differs in `role`. */
export function crunchy(cluster: string, role: 'master' | 'primary') {
  const prefix = 'postgres-operator.crunchydata.com/';
  const labels = {
    [`${prefix}cluster`]: cluster,
    [`${prefix}instance`]: `${cluster}-abcd`,
    [`${prefix}patroni`]: `${cluster}-ha`,
  };
  const kubernetes = {
    labels: { [`${prefix}cluster`]: cluster },
    scope_label: `${prefix}patroni`,
    role_label: `${prefix}role`,
    leader_label_value: role,
    use_endpoints: true,
    ports: postgresPort,
  };
  const restapi = {
    listen: '0.0.0.0:8008',
    verify_client: 'optional',
    cafile: '/etc/patroni/ca.pem',
    certfile: '/etc/patroni/node.pem',
    keyfile: '/etc/patroni/node.key',
  };
  const sources = [{ configMap: { name: `${cluster}-config` } }, { secret: { name: `${cluster}-abcd-certs` } }];
  const containers = [
    { name: 'replication-cert-copy', ...patroniImage, command: ['bash', '-c', 'exec sleep infinity'] },
    {
      name: 'database',
      ...patroniImage,
      command: ['patroni', '/etc/patroni'],
      env: patroniVariables(8008),
      volumeMounts: [{ name: 'config', mountPath: '/etc/patroni' }],
    },
  ];
  return [
    secret(`${cluster}-pguser-postgres`, { user: 'postgres', password }),
    secret(`${cluster}-abcd-certs`, certificatesFor(`${cluster}-abcd-0`)),
    object('ConfigMap', `${cluster}-config`, {
      data: { 'cluster.yaml': patroniConfig(`${cluster}-ha`, kubernetes, restapi) },
    }),
    service(`${cluster}-ha`, { ports: postgresPort }),
    statefulSet(`${cluster}-abcd`, labels, 1, {
      shareProcessNamespace: true,
      containers,
      volumes: [{ name: 'config', projected: { sources } }],
    }),
  ];
}

/** The REST API on port 8009. */
export function stackgres() {
  const labels = { app: 'StackGresCluster', 'stackgres.io/cluster-name': 'sg' };
  const kubernetes = {
    labels: { app: 'StackGresCluster' },
    scope_label: 'stackgres.io/cluster-name',
    use_endpoints: true,
    ports: postgresPort,
  };
  const env = configuredByVariable('sg', kubernetes, 8009);
  return [
    secret('sg', { 'superuser-password': password }),
    service('sg', { ports: postgresPort }),
    statefulSet('sg', labels, 1, {
      shareProcessNamespace: true,
      containers: [{ name: 'patroni', ...patroniImage, command: ['patroni'], env }],
    }),
  ];
}

/** Redis as process 1 with a Sentinel beside it, the password in a file, and no preStop hook. */
export function bitnami() {
  const labels = {
    'app.kubernetes.io/name': 'redis',
    'app.kubernetes.io/instance': 'cache',
    'app.kubernetes.io/component': 'node',
  };
  const start = (args: string) => [
    'bash',
    '-c',
    `export REDISCLI_AUTH=$(cat $REDIS_PASSWORD_FILE); me=$HOSTNAME.cache-headless
    for n in 0 1 2; do master=$(timeout 1 redis-cli -h cache-node-$n.cache-headless -p 26379 sentinel get-master-addr-by-name mymaster 2>&- | grep headless) && break; done
    master=\${master:-cache-node-0.cache-headless}
    until getent hosts $master; do sleep 0.2; done
    echo "requirepass $REDISCLI_AUTH" >/tmp/server.conf
    ${args}`,
  ];
  const redis = `printf 'masterauth %s\\nreplica-announce-ip %s\\nrepl-diskless-sync-delay 0\\n' $REDISCLI_AUTH $me >>/tmp/server.conf
    [ $master = $me ] || echo "replicaof $master 6379" >>/tmp/server.conf
    exec redis-server /tmp/server.conf`;
  const sentinel = `printf 'sentinel %s\\n' {resolve,announce}'-hostnames yes' "announce-ip $me" "myid $(echo $me | sha1sum | head -c 40)" "monitor mymaster $master 6379 2" \\
      "auth-pass mymaster $REDISCLI_AUTH" 'down-after-milliseconds mymaster 3000' 'failover-timeout mymaster 10000' >>/tmp/server.conf
    exec redis-server /tmp/server.conf --sentinel`;
  const container = (name: string, containerPort: number, script: string) => ({
    ...{ name, image: 'paws-top/redis', imagePullPolicy: 'Never', command: start(script), ports: [{ containerPort }] },
    env: [{ name: 'REDIS_PASSWORD_FILE', value: '/secrets/redis-password' }],
    volumeMounts: [{ name: 'secrets', mountPath: '/secrets' }],
  });
  const spec = {
    containers: [container('redis', 6379, redis), container('sentinel', 26379, sentinel)],
    volumes: [{ name: 'secrets', secret: { secretName: 'cache' } }],
  };
  return [
    secret('cache', { 'redis-password': password }),
    service('cache-headless', { clusterIP: 'None', publishNotReadyAddresses: true, selector: labels }),
    statefulSet('cache-node', labels, 3, spec, 'cache-headless'),
  ];
}

export const cnpgDefinition = object(
  'CustomResourceDefinition',
  'clusters.postgresql.cnpg.io',
  {
    spec: {
      ...{ group: 'postgresql.cnpg.io', scope: 'Namespaced', names: { kind: 'Cluster', plural: 'clusters' } },
      versions: [
        {
          name: 'v1',
          served: true,
          storage: true,
          subresources: { status: {} },
          schema: { openAPIV3Schema: { type: 'object', 'x-kubernetes-preserve-unknown-fields': true } },
        },
      ],
    },
  },
  {},
  'apiextensions.k8s.io/v1',
);

export const cnpgStandbyScript = `rm -rf $PGDATA; until pg_basebackup -D $PGDATA -R -c fast -N -d "host=pg-rw user=postgres password=${password} application_name=$HOSTNAME"; do sleep 0.3; done; pg_ctl start -l /tmp/log`;

/** Two bare pods with streaming replication, and their Cluster. */
export function cloudNativePg() {
  const selector = { 'cnpg.io/cluster': 'pg', 'cnpg.io/podRole': 'instance' };
  const primaryScript = `initdb -N -A trust --pwfile <(echo ${password})
    printf 'host %s all all scram-sha-256\\n' all replication >>$PGDATA/pg_hba.conf
    echo "listen_addresses = '*'" >>$PGDATA/postgresql.conf; pg_ctl start -l /tmp/log`;
  const pod = (name: string, role: string, script: string) => {
    const container = {
      name: 'postgres',
      ...patroniImage,
      command: ['bash', '-c', `${script}; exec sleep infinity`],
      env: [{ name: 'PGDATA', value: '/tmp/data' }],
    };
    const spec = { shareProcessNamespace: true, nodeName: name.replace('pg-', 'node'), containers: [container] };
    return object('Pod', name, { spec }, { ...selector, 'cnpg.io/instanceRole': role });
  };
  return [
    secret('pg-superuser', { username: 'postgres', password }),
    service('pg-rw', { selector: { 'cnpg.io/cluster': 'pg', 'cnpg.io/instanceRole': 'primary' }, ports: postgresPort }),
    object('Cluster', 'pg', { spec: { instances: 2 } }, {}, 'postgresql.cnpg.io/v1'),
    pod('pg-1', 'primary', primaryScript),
    pod('pg-2', 'replica', cnpgStandbyScript),
  ];
}

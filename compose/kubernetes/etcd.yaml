# Three etcd members. Patroni keeps its state in Kubernetes, so they are a cluster of their own.
apiVersion: v1
kind: Service
metadata:
  name: etcd
  labels: { app.kubernetes.io/part-of: paws-top, app: etcd }
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: { app.kubernetes.io/part-of: paws-top, app: etcd }
  ports: [{ name: client, port: 2379 }, { name: peer, port: 2380 }]
---
# Only the members need the peer port, which also requires their certificate.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: etcd
  labels: { app.kubernetes.io/part-of: paws-top, app: etcd }
spec:
  podSelector: &members { matchLabels: { app.kubernetes.io/part-of: paws-top, app: etcd } }
  policyTypes: [Ingress]
  ingress:
    - ports: [{ port: 2379 }]
    - { ports: [{ port: 2380 }], from: [{ podSelector: *members }] }
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: etcd
  labels: { app.kubernetes.io/part-of: paws-top, app: etcd }
spec:
  maxUnavailable: 1
  selector: { matchLabels: { app.kubernetes.io/part-of: paws-top, app: etcd } }
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: etcd
  labels: { app.kubernetes.io/part-of: paws-top, app: etcd }
spec:
  serviceName: etcd
  replicas: 3
  podManagementPolicy: Parallel
  selector: &selector
    matchLabels: &labels { app.kubernetes.io/part-of: paws-top, app: etcd }
  volumeClaimTemplates:
    - metadata: { name: data }
      spec: { accessModes: [ReadWriteOnce], resources: { requests: { storage: 1Gi } } }
  template:
    metadata: { labels: *labels }
    spec:
      # With a server as process 1, drills could not freeze or crash it without a privileged helper.
      shareProcessNamespace: true
      enableServiceLinks: false
      terminationGracePeriodSeconds: 5
      securityContext:
        {
          runAsNonRoot: true,
          runAsUser: 2379,
          runAsGroup: 2379,
          fsGroup: 2379,
          fsGroupChangePolicy: OnRootMismatch,
          seccompProfile: { type: RuntimeDefault },
        }
      topologySpreadConstraints:
        - {
            topologyKey: kubernetes.io/hostname,
            maxSkew: 1,
            whenUnsatisfiable: DoNotSchedule,
            nodeTaintsPolicy: Honor,
            labelSelector: *selector,
          }
        - {
            topologyKey: topology.kubernetes.io/zone,
            maxSkew: 1,
            whenUnsatisfiable: ScheduleAnyway,
            labelSelector: *selector,
          }
      automountServiceAccountToken: false
      containers:
        - name: etcd
          image: paws-top/etcd
          command: [/etc/paws/etcd/run]
          ports: [{ containerPort: 2379 }, { containerPort: 2380 }]
          env:
            - { name: ETCD_NAME, valueFrom: { fieldRef: { fieldPath: metadata.name } } }
            - { name: ETCD_DATA_DIR, value: /var/lib/etcd/data }
            - { name: ETCD_LISTEN_CLIENT_URLS, value: "http://0.0.0.0:2379" }
            - { name: ETCD_LISTEN_PEER_URLS, value: "https://0.0.0.0:2380" }
            - { name: ETCD_ADVERTISE_CLIENT_URLS, value: "http://$(ETCD_NAME).etcd:2379" }
            - { name: ETCD_INITIAL_ADVERTISE_PEER_URLS, value: "https://$(ETCD_NAME).etcd:2380" }
            - name: ETCD_INITIAL_CLUSTER
              value: etcd-0=https://etcd-0.etcd:2380,etcd-1=https://etcd-1.etcd:2380,etcd-2=https://etcd-2.etcd:2380
            - { name: ETCD_INITIAL_CLUSTER_TOKEN, value: paws }
            - { name: ETCD_AUTO_COMPACTION_RETENTION, value: "1" }
            - { name: ETCD_SNAPSHOT_COUNT, value: "5000" }
            - { name: ETCD_QUOTA_BACKEND_BYTES, value: "268435456" }
            - { name: ETCDCTL_USER, value: root }
            - { name: ETCDCTL_PASSWORD, valueFrom: { secretKeyRef: { name: paws, key: etcd } } }
          readinessProbe: { httpGet: { path: /health, port: 2379 }, periodSeconds: 2, timeoutSeconds: 2 }
          volumeMounts: [{ name: data, mountPath: /var/lib/etcd }]
          resources: { requests: { cpu: 10m, memory: 32Mi }, limits: { memory: 192Mi } }
          securityContext: { allowPrivilegeEscalation: false, capabilities: { drop: [ALL] } }

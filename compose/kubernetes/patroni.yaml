# Three Patroni members with Endpoints as their DCS. The leader key is the Service's own Endpoints object, so the
# Service "paws" changes its target in the same write that elects a leader.
apiVersion: v1
kind: ServiceAccount
metadata:
  name: patroni
  labels: { app.kubernetes.io/part-of: paws-top, app: patroni }
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: patroni
  labels: { app.kubernetes.io/part-of: paws-top, app: patroni }
rules:
  - { apiGroups: [""], resources: [endpoints], verbs: [get, list, watch, create, update, patch, delete] }
  - { apiGroups: [""], resources: [pods], verbs: [get, list, watch, update, patch] }
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: patroni
  labels: { app.kubernetes.io/part-of: paws-top, app: patroni }
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: Role, name: patroni }
subjects: [{ kind: ServiceAccount, name: patroni }]
---
apiVersion: v1
kind: Service
metadata:
  name: paws
  labels: { app.kubernetes.io/part-of: paws-top, app: patroni, cluster-name: paws, role: primary }
spec:
  ports: [{ name: postgresql, port: 5432 }]
---
# Kubernetes may delete Endpoints that have no Service, and these hold Patroni's configuration.
apiVersion: v1
kind: Service
metadata:
  name: paws-config
  labels: { app.kubernetes.io/part-of: paws-top, app: patroni }
spec: { clusterIP: None }
---
apiVersion: v1
kind: Service
metadata:
  name: paws-replicas
  labels: { app.kubernetes.io/part-of: paws-top, app: patroni }
spec:
  selector: { app.kubernetes.io/part-of: paws-top, app: patroni, role: replica }
  ports: [{ name: postgresql, port: 5432 }]
---
apiVersion: v1
kind: Service
metadata:
  name: patroni
  labels: { app.kubernetes.io/part-of: paws-top, app: patroni }
spec:
  clusterIP: None
  selector: { app.kubernetes.io/part-of: paws-top, app: patroni }
  ports: [{ name: postgresql, port: 5432 }]
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: patroni
  labels: { app.kubernetes.io/part-of: paws-top, app: patroni }
spec:
  maxUnavailable: 1
  selector: { matchLabels: { app.kubernetes.io/part-of: paws-top, app: patroni } }
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: patroni
  labels: { app.kubernetes.io/part-of: paws-top, app: patroni }
spec:
  serviceName: patroni
  replicas: 3
  podManagementPolicy: Parallel
  selector: &selector
    matchLabels: &labels { app.kubernetes.io/part-of: paws-top, app: patroni, cluster-name: paws }
  volumeClaimTemplates:
    - metadata: { name: data }
      spec: { accessModes: [ReadWriteOnce], resources: { requests: { storage: 1Gi } } }
  template:
    metadata: { labels: *labels }
    spec:
      # With a server as process 1, drills could not freeze or crash it without a privileged helper.
      shareProcessNamespace: true
      enableServiceLinks: false
      terminationGracePeriodSeconds: 30
      securityContext:
        {
          runAsNonRoot: true,
          runAsUser: 5432,
          runAsGroup: 5432,
          fsGroup: 5432,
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
      serviceAccountName: patroni
      containers:
        - name: patroni
          image: paws-top/patroni
          command: [patroni, /etc/patroni/patroni.yml]
          ports: [{ containerPort: 8008 }, { containerPort: 5432 }]
          env:
            - { name: PATRONI_NAME, valueFrom: { fieldRef: { fieldPath: metadata.name } } }
            - { name: PATRONI_KUBERNETES_NAMESPACE, valueFrom: { fieldRef: { fieldPath: metadata.namespace } } }
            - { name: PATRONI_KUBERNETES_POD_IP, valueFrom: { fieldRef: { fieldPath: status.podIP } } }
            - { name: PATRONI_SCOPE, value: paws }
            - { name: PATRONI_KUBERNETES_LABELS, value: "{app.kubernetes.io/part-of: paws-top, app: patroni}" }
            - { name: PATRONI_KUBERNETES_USE_ENDPOINTS, value: "true" }
            - { name: PATRONI_KUBERNETES_PORTS, value: "[{name: postgresql, port: 5432}]" }
            - { name: PATRONI_RESTAPI_CONNECT_ADDRESS, value: "$(PATRONI_KUBERNETES_POD_IP):8008" }
            - { name: PATRONI_POSTGRESQL_CONNECT_ADDRESS, value: "$(PATRONI_KUBERNETES_POD_IP):5432" }
            - { name: PATRONI_SUPERUSER_USERNAME, value: postgres }
            - { name: PATRONI_SUPERUSER_PASSWORD, valueFrom: { secretKeyRef: { name: paws, key: postgres } } }
            - { name: PATRONI_REPLICATION_USERNAME, value: replicator }
            - { name: PATRONI_REPLICATION_PASSWORD, valueFrom: { secretKeyRef: { name: paws, key: replication } } }
            - { name: PATRONI_REWIND_USERNAME, value: rewinder }
            - { name: PATRONI_REWIND_PASSWORD, valueFrom: { secretKeyRef: { name: paws, key: rewind } } }
            - { name: PATRONI_RESTAPI_USERNAME, value: patroni }
            - { name: PATRONI_RESTAPI_PASSWORD, valueFrom: { secretKeyRef: { name: paws, key: patroni } } }
            - { name: PAWS_APP_PASSWORD, valueFrom: { secretKeyRef: { name: paws, key: app } } }
          # Since Patroni 4.1, /readiness fails on a standby that is not streaming, as during every failover (patroni/api.py).
          readinessProbe: { httpGet: { path: /health, port: 8008 }, periodSeconds: 2, timeoutSeconds: 3 }
          volumeMounts: [{ name: data, mountPath: /var/lib/postgresql }]
          resources: { requests: { cpu: 10m, memory: 32Mi }, limits: { memory: 384Mi } }
          securityContext: { allowPrivilegeEscalation: false, capabilities: { drop: [ALL] } }

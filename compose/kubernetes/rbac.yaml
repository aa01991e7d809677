# Roles for the users of paws-top; `up` does not apply them. Each role includes the one before it. Bind one of them in
# the stack's namespace with a RoleBinding, and paws-top-nodes with a ClusterRoleBinding.

# Pods, roles, lag, events, logs and Patroni's REST API. It reads no Secret.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata: { name: paws-top-view }
rules:
  - { apiGroups: [""], resources: [pods, services, events], verbs: [get, list, watch] }
  - { apiGroups: [""], resources: [pods/log, pods/proxy, configmaps], verbs: [get] }
  - { apiGroups: [apps], resources: [statefulsets], verbs: [list, watch] }
  - { apiGroups: [discovery.k8s.io], resources: [endpointslices], verbs: [list, watch] }
  - { apiGroups: [policy], resources: [poddisruptionbudgets], verbs: [list, watch] }
  - { apiGroups: [postgresql.cnpg.io], resources: [clusters], verbs: [list, watch] }
  - { apiGroups: [metrics.k8s.io], resources: [pods], verbs: [get] }
---
# Adds SQL, Redis and etcd. This is not read-only: it gives the databases' passwords, and any port of any pod.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata: { name: paws-top-connect }
rules:
  - { apiGroups: [""], resources: [pods, services, events], verbs: [get, list, watch] }
  - { apiGroups: [""], resources: [pods/log, pods/proxy, configmaps, secrets], verbs: [get] }
  - { apiGroups: [apps], resources: [statefulsets], verbs: [list, watch] }
  - { apiGroups: [discovery.k8s.io], resources: [endpointslices], verbs: [list, watch] }
  - { apiGroups: [policy], resources: [poddisruptionbudgets], verbs: [list, watch] }
  - { apiGroups: [postgresql.cnpg.io], resources: [clusters], verbs: [list, watch] }
  - { apiGroups: [metrics.k8s.io], resources: [pods], verbs: [get] }
  - { apiGroups: [""], resources: [pods/portforward], verbs: [get, create] }
---
# Adds drills, consoles, backups and restarts.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata: { name: paws-top-drill }
rules:
  - { apiGroups: [""], resources: [pods, services, events], verbs: [get, list, watch] }
  - { apiGroups: [""], resources: [pods/log, pods/proxy, configmaps, secrets], verbs: [get] }
  - { apiGroups: [apps], resources: [statefulsets], verbs: [list, watch] }
  - { apiGroups: [discovery.k8s.io], resources: [endpointslices], verbs: [list, watch] }
  - { apiGroups: [policy], resources: [poddisruptionbudgets], verbs: [list, watch] }
  - { apiGroups: [postgresql.cnpg.io], resources: [clusters], verbs: [list, watch] }
  - { apiGroups: [metrics.k8s.io], resources: [pods], verbs: [get] }
  - { apiGroups: [""], resources: [pods/portforward, pods/exec], verbs: [get, create] }
  - { apiGroups: [""], resources: [pods], verbs: [create, delete] }
  - { apiGroups: [""], resources: [pods/eviction], verbs: [create] }
  - { apiGroups: [""], resources: [pods/ephemeralcontainers], verbs: [patch] }
  - { apiGroups: [postgresql.cnpg.io], resources: [clusters/status], verbs: [patch] }
---
# Optional: the nodes' readiness and zones, and the namespaces for the picker.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata: { name: paws-top-nodes }
rules:
  - { apiGroups: [""], resources: [nodes], verbs: [list, watch] }
  - { apiGroups: [""], resources: [namespaces], verbs: [list] }

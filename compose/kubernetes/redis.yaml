# Three pods, each with Redis and a Sentinel. Each pod has its own Service, so that its name always resolves and its
# address survives a replacement.
apiVersion: v1
kind: Service
metadata:
  name: redis-0
  labels: { app.kubernetes.io/part-of: paws-top, app: redis }
spec:
  publishNotReadyAddresses: true
  selector: { statefulset.kubernetes.io/pod-name: redis-0 }
  ports: [{ name: redis, port: 6379 }, { name: sentinel, port: 26379 }]
---
apiVersion: v1
kind: Service
metadata:
  name: redis-1
  labels: { app.kubernetes.io/part-of: paws-top, app: redis }
spec:
  publishNotReadyAddresses: true
  selector: { statefulset.kubernetes.io/pod-name: redis-1 }
  ports: [{ name: redis, port: 6379 }, { name: sentinel, port: 26379 }]
---
apiVersion: v1
kind: Service
metadata:
  name: redis-2
  labels: { app.kubernetes.io/part-of: paws-top, app: redis }
spec:
  publishNotReadyAddresses: true
  selector: { statefulset.kubernetes.io/pod-name: redis-2 }
  ports: [{ name: redis, port: 6379 }, { name: sentinel, port: 26379 }]
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: redis
  labels: { app.kubernetes.io/part-of: paws-top, app: redis }
data:
  sentinel.conf: |
    port 26379
    dir /data
    sentinel resolve-hostnames yes
    sentinel announce-hostnames yes
  # The preStop hook. Without it, the master's last writes, and those it takes after a quick return, are lost.
  hand-over: |
    export REDISCLI_AUTH=$REDIS_PASSWORD
    own() { timeout 2 redis-cli "$@" | tr -d '\r'; }
    [[ $(own role | head -n 1) == master ]] || exit 0
    own client pause 20000 write
    is_caught_up() {
      own info replication | awk -F '[:=,]' '/^slave[0-9]/ { offsets[$1] = $9 } $1 == "master_repl_offset" { own = $2 }
        END { for (name in offsets) if (offsets[name] < own) exit 1 }'
    }
    until is_caught_up || ((SECONDS > 3)); do sleep 0.05; done
    # This pod's own Sentinel is already shutting down.
    for peer in redis-{0,1,2}; do
      [[ $peer != "$HOSTNAME" && $(own -h $peer -p 26379 sentinel failover "$MASTER_NAME") == OK ]] || continue
      while ((SECONDS < 12)); do
        master=$(own -h $peer -p 26379 sentinel get-master-addr-by-name "$MASTER_NAME" | head -n 1)
        # The paused writes are then rejected, and their clients look for the new master.
        [[ $master && $master != "$HOSTNAME" ]] && own replicaof "$master" 6379 && break 2
        sleep 0.05
      done
    done
    own client unpause
  # The postStart hook. While this pod was away, its Service rejected connections. A Sentinel's connection that succeeds
  # after such a rejection makes that Sentinel use a whole core (redis/redis#9956), so each one is closed once.
  reconnect-sentinels: |
    export REDISCLI_AUTH=$REDIS_PASSWORD
    declare -A closed
    while ((SECONDS < 20)); do
      for port in 6379 26379; do
        while read -r id name age; do
          [[ ${closed[$port$name]} ]] || ((age < 2)) || closed[$port$name]=$(redis-cli -p $port client kill id "$id")
        done < <(timeout 2 redis-cli -p $port client list | sed -nE 's/^id=([0-9]+) .* name=(sentinel-[^ ]+) age=([0-9]+) .*/\1 \2 \3/p')
      done
      sleep 1
    done
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: redis
  labels: { app.kubernetes.io/part-of: paws-top, app: redis }
spec:
  maxUnavailable: 1
  selector: { matchLabels: { app.kubernetes.io/part-of: paws-top, app: redis } }
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: redis
  labels: { app.kubernetes.io/part-of: paws-top, app: redis }
spec:
  serviceName: redis
  replicas: 3
  podManagementPolicy: Parallel
  selector: &selector
    matchLabels: &labels { app.kubernetes.io/part-of: paws-top, app: redis }
  volumeClaimTemplates:
    - metadata: { name: data }
      spec: { accessModes: [ReadWriteOnce], resources: { requests: { storage: 1Gi } } }
  template:
    metadata: { labels: *labels }
    spec:
      # With a server as process 1, drills could not freeze or crash it without a privileged helper.
      shareProcessNamespace: true
      enableServiceLinks: false
      terminationGracePeriodSeconds: 20
      securityContext:
        {
          runAsNonRoot: true,
          runAsUser: 6379,
          runAsGroup: 6379,
          fsGroup: 6379,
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
      volumes: [{ name: config, configMap: { name: redis } }]
      containers:
        - name: redis
          image: paws-top/redis
          command: [/etc/paws/redis/start]
          ports: [{ containerPort: 6379 }]
          env: &env
            - { name: REDIS_ANNOUNCE_IP, valueFrom: { fieldRef: { fieldPath: metadata.name } } }
            - { name: REDIS_PASSWORD, valueFrom: { secretKeyRef: { name: paws, key: redis } } }
            - { name: REDIS_INITIAL_MASTER, value: redis-0 }
            - { name: REDIS_PEERS, value: "redis-0:6379,redis-1:6379,redis-2:6379" }
            - { name: SENTINEL_HOSTS, value: "redis-0:26379,redis-1:26379,redis-2:26379" }
            - { name: MASTER_NAME, value: paws }
            - { name: SENTINEL_QUORUM, value: "2" }
            - { name: SENTINEL_DOWN_AFTER, value: "2000" }
            - { name: SENTINEL_FAILOVER_TIMEOUT, value: "10000" }
          lifecycle:
            postStart: { exec: { command: [bash, -c, "bash /etc/paws/hooks/reconnect-sentinels &>/dev/null &"] } }
            preStop: { exec: { command: [bash, /etc/paws/hooks/hand-over] } }
          readinessProbe: { tcpSocket: { port: 6379 }, periodSeconds: 2 }
          volumeMounts: [{ name: data, mountPath: /data, subPath: redis }, { name: config, mountPath: /etc/paws/hooks }]
          resources: { requests: { cpu: 10m, memory: 32Mi }, limits: { memory: 192Mi } }
          securityContext: { allowPrivilegeEscalation: false, capabilities: { drop: [ALL] } }
        - name: sentinel
          image: paws-top/redis
          command: [/etc/paws/sentinel/start]
          ports: [{ containerPort: 26379 }]
          env: *env
          readinessProbe: { tcpSocket: { port: 26379 }, periodSeconds: 2 }
          volumeMounts:
            - { name: data, mountPath: /data, subPath: sentinel }
            - { name: config, mountPath: /etc/paws/sentinel/sentinel.conf, subPath: sentinel.conf }
          resources: { requests: { cpu: 10m, memory: 32Mi }, limits: { memory: 192Mi } }
          securityContext: { allowPrivilegeEscalation: false, capabilities: { drop: [ALL] } }

# The sample application. It reaches PostgreSQL through the Service "paws", and Redis through the Sentinels.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: backend
  labels: { app.kubernetes.io/part-of: paws-top, app: backend }
spec:
  selector:
    matchLabels: &labels { app.kubernetes.io/part-of: paws-top, app: backend }
  template:
    metadata: { labels: *labels }
    spec:
      enableServiceLinks: false
      automountServiceAccountToken: false
      terminationGracePeriodSeconds: 5
      securityContext: { runAsNonRoot: true, runAsUser: 8080, seccompProfile: { type: RuntimeDefault } }
      containers:
        - name: backend
          image: paws-top/backend
          ports: [{ containerPort: 8080 }]
          env:
            - { name: PORT, value: "8080" }
            - { name: POSTGRES_HOSTS, value: "paws:5432" }
            - { name: POSTGRES_DB, value: paws }
            - { name: POSTGRES_USER, value: paws }
            - { name: POSTGRES_PASSWORD, valueFrom: { secretKeyRef: { name: paws, key: app } } }
            - { name: REDIS_HOST, value: "redis-0:6379" }
            - { name: REDIS_PASSWORD, valueFrom: { secretKeyRef: { name: paws, key: redis } } }
            - { name: SENTINEL_HOSTS, value: "redis-0:26379,redis-1:26379,redis-2:26379" }
            - { name: MASTER_NAME, value: paws }
            - { name: TRAFFIC_RATE, value: "2" }
          readinessProbe: { tcpSocket: { port: 8080 }, periodSeconds: 2 }
          resources: { requests: { cpu: 10m, memory: 32Mi }, limits: { memory: 192Mi } }
          securityContext: { allowPrivilegeEscalation: false, capabilities: { drop: [ALL] } }

import type { CodeRows } from './row.ts';

/** The codes of the findings about containers, services and clients. */
export const containersCodes = {
  'containers.not-running': {
    levels: ['degraded'],
    meaning: 'A container that is not a cluster member has ended, or is stopped, paused, restarting or missing.',
    fix: 'If it has failed, look for the cause with `paws-top logs`. Otherwise start or resume it.',
    kind: 'absent',
    traits: ['acceptable'],
    action: 'container.start',
  },
  'containers.project-stopped': {
    levels: ['degraded', 'down', 'unknown'],
    meaning:
      'The Compose project has no containers (unknown), or they have all been stopped or killed, as by a power cut.',
    fix: 'Start it: `u` on the screen, or `paws-top up` in its folder (for the included stack: `paws-top up --project paws`).',
    action: 'stack.up',
  },
  'containers.not-started': {
    levels: ['ok'],
    meaning: 'A service has no container, and nothing that runs needs it.',
  },
  'containers.differs-from-file': {
    levels: ['ok'],
    meaning: "The Compose files have changed since a service's container was created.",
    fix: "Apply them with `paws-top up . --service NAME` in the project's folder. Remove a deleted service with `paws-top down . --service NAME`.",
  },
  'containers.job-outdated': {
    levels: ['ok'],
    meaning: 'A finished job has not run with its current image, so a migration may be missing.',
    fix: "Run it with `paws-top up . --service NAME` in the project's folder.",
    see: 'own-project.md#jobs',
  },
  'containers.volatile-data': {
    levels: ['ok'],
    meaning: "A server's data is in no named volume, so `docker compose down` would lose it.",
    fix: 'Back the data up, mount a named volume at its data directory, and restore it.',
    see: 'verdicts.md#data-outside-volumes',
  },
  'containers.file-invalid': {
    levels: ['ok'],
    meaning: "The project's Compose files cannot be read as they are now.",
    fix: 'Correct the line that the finding names.',
  },
  'containers.remembered-files': {
    levels: ['ok'],
    meaning: 'The project is down, and was last started with other files or another name than Compose would choose.',
    fix: "To get Compose's choice, run `paws-top up . --reset-files`.",
  },
  'containers.rebuilding': {
    levels: ['ok'],
    meaning: "Compose is replacing or restarting a watched service's container after an edit.",
  },
  'containers.watch-failed': {
    levels: ['ok'],
    meaning: 'A saved file has not reached a watched service, because its sync, build or start failed.',
    fix: 'Correct the error, and save again. If that file does not trigger a rebuild, select the service and press `B`.',
    action: 'container.rebuild',
  },
  'containers.watch-ended': {
    levels: ['ok'],
    meaning: '`docker compose watch` has ended, or could not begin again after a change.',
    fix: 'Correct the cause, and press `W`.',
    action: 'stack.watch',
  },
  'containers.watched-elsewhere': {
    levels: ['ok'],
    meaning: 'Another process runs `docker compose watch` for this project.',
  },
  'containers.one-off': {
    levels: ['ok'],
    meaning: 'A container of `docker compose run` is running.',
  },
  'containers.unhealthy': {
    levels: ['degraded'],
    meaning: 'A container that is not a cluster member fails its health check.',
    fix: "Compare what the check reports with the service's log: `paws-top logs`.",
    kind: 'clients',
    traits: ['acceptable'],
  },
  'containers.starting': {
    levels: ['ok', 'degraded'],
    meaning: 'A service has not passed its first health check (degraded), or does not listen or answer yet.',
    fix: 'Wait.',
    kind: 'absent',
    traits: ['self-explaining'],
  },
  'containers.not-serving': {
    levels: ['degraded'],
    meaning:
      "A service's container runs, but its program has crashed, leaves connections unaccepted, or serves none of its ports.",
    fix: 'Correct the quoted error, and restart the service.',
    see: 'verdicts.md#services',
    kind: 'closed',
    traits: ['acceptable', 'client-failure'],
  },
  'containers.not-answering': {
    levels: ['ok'],
    meaning:
      "Connections wait at a service's port, but a debugger is or may be attached; or clients gave up before their requests were read.",
    fix: 'Continue the program in its debugger, or restart it.',
  },
  'containers.port-unused': {
    levels: ['ok'],
    meaning: 'A published port is not served, or may be served only over UDP or IPv6, and nothing shows a failure.',
  },
  'containers.stopped': {
    levels: ['ok'],
    meaning: 'A service was stopped on purpose, and nothing that runs needs it.',
  },
  'containers.crashed': {
    levels: ['ok'],
    meaning: 'The engine has restarted a service after a crash, in the last 10 minutes.',
  },
  'containers.last-failure': {
    levels: ['ok'],
    meaning: 'A service was last seen failing, and nothing shows whether it still does.',
    fix: 'Repeat the request.',
    traits: ['failure-note'],
  },
  'containers.logging-errors': {
    levels: ['ok', 'degraded', 'unknown'],
    meaning:
      'A worker or a background task logs the same error round after round (degraded), or did so until it fell silent (unknown). Other errors that a service keeps logging are a note.',
    fix: 'Correct the quoted error, or accept this code if the application expects it.',
    see: 'verdicts.md#failing-workers',
    kind: 'failing',
    traits: ['acceptable', 'client-failure', 'failure-note'],
  },
  'containers.client-errors': {
    levels: ['degraded', 'unknown'],
    meaning: 'A client keeps getting an error, and its work is not getting done.',
    fix: 'Correct the quoted error, then repeat the work.',
    kind: 'failing',
    traits: ['acceptable', 'self-explaining', 'client-failure'],
  },
  'containers.outcome-unknown': {
    levels: ['ok', 'unknown'],
    meaning:
      'A client keeps or kept getting an error, or Redis has refused commands, and nothing shows whether the work gets done.',
    fix: 'Correct the quoted error, or accept this code if the application expects it.',
    traits: ['acceptable', 'client-failure', 'failure-note'],
  },
  'containers.requests-failing': {
    levels: ['degraded', 'unknown'],
    meaning: 'A service answers its requests with 5xx or not at all, or refuses all of them because of its set-up.',
    fix: 'Correct the error, then repeat the request.',
    kind: 'failing',
    traits: ['acceptable', 'client-failure'],
  },
  'containers.client-waiting': {
    levels: ['ok', 'degraded'],
    meaning: 'A client keeps saying that it waits, and listens on no port.',
    fix: 'Check what its start script waits for: the address, the program that tests it, or a lock.',
    kind: 'failing',
    traits: ['acceptable', 'client-failure'],
  },
  'containers.proxy-failed': {
    levels: ['ok', 'down'],
    meaning: "A proxy that is not a member fails an application's login, although the servers are healthy.",
    fix: 'Correct what its log reports; `paws-top logs` has all of it.',
    kind: 'failing',
    traits: ['client-failure'],
  },
  'containers.port-misrouted': {
    levels: ['degraded'],
    meaning:
      "A member's published port does not lead to it from this machine, usually because another program holds the port.",
    fix: 'Publish another port.',
    traits: ['self-explaining', 'client-failure'],
  },
  'containers.swarm-cannot-schedule': {
    levels: ['degraded'],
    meaning: 'Swarm cannot start a replacement task.',
    fix: "Check the nodes and the service's constraints with `docker service ps --no-trunc`.",
  },
  'containers.swarm-no-manager': {
    levels: ['unknown'],
    meaning: 'No Swarm manager can be queried, so the tasks on other nodes are unknown.',
    fix: 'Check the managers.',
  },
  'containers.service-empty': {
    levels: ['down'],
    meaning: "The leader's Service points at no pod.",
    fix: "Check its selector, and the leader's labels and readiness.",
    kind: 'clients',
  },
  'containers.service-not-leader': {
    levels: ['degraded', 'down'],
    meaning:
      "The leader's Service points at a pod that is not the leader. The level is down if it does not point at the leader too.",
    fix: "Check its selector, and the pods' labels.",
  },
  'containers.two-primary-labels': {
    levels: ['degraded'],
    meaning: 'Several pods of one cluster are labelled as its leader.',
    fix: "Compare `kubectl get pods --show-labels` with the members' roles.",
  },
  'containers.same-node': {
    also: ['containers.same-zone'],
    levels: ['degraded'],
    meaning: 'One node or zone has more members than the cluster can lose.',
    fix: 'Spread them with `topologySpreadConstraints`.',
    traits: ['acceptable'],
  },
  'containers.drain-blocked': {
    levels: ['degraded'],
    meaning: 'A disruption budget allows no eviction even when all pods are healthy, or several budgets cover one pod.',
    fix: 'Keep one budget that allows an eviction.',
    traits: ['acceptable'],
  },
  'containers.pending': {
    levels: ['degraded'],
    meaning: 'A pod cannot be scheduled or started.',
    fix: 'Read its events with `kubectl describe pod`.',
    kind: 'platform',
    traits: ['self-explaining'],
  },
  'containers.pod-failed': {
    levels: ['degraded'],
    meaning: 'A pod has failed, for example because its node evicted it.',
    fix: 'Read its events with `kubectl describe pod`.',
    kind: 'platform',
  },
  'containers.crash-loop': {
    levels: ['degraded'],
    meaning: "A pod's container keeps exiting, or cannot start again.",
    fix: 'Correct what its log reports; `paws-top logs` has all of it.',
    kind: 'repeated',
  },
  'containers.oom-killed': {
    levels: ['degraded'],
    meaning: "A pod's container ran out of memory, and is down or restarted in the last five minutes.",
    fix: 'Raise its memory limit or request.',
    kind: 'platform',
  },
  'containers.not-watched': {
    levels: ['ok'],
    meaning: "A pod runs a server that paws-top cannot query, such as CloudNativePG's Pooler.",
  },
  'containers.hibernated': {
    levels: ['ok'],
    meaning: 'A CloudNativePG cluster is set to hibernate.',
    fix: 'To wake it, set its annotation `cnpg.io/hibernation` to `off`.',
  },
  'containers.fenced': {
    levels: ['degraded'],
    meaning: 'CloudNativePG has fenced an instance.',
    fix: 'Find out why it was fenced; `kubectl cnpg status` shows its state.',
    traits: ['self-explaining'],
  },
  'containers.primary-changing': {
    levels: ['degraded'],
    meaning: 'CloudNativePG is replacing the primary.',
    fix: 'Wait.',
  },
  'containers.backlog-unread': {
    levels: ['ok', 'degraded'],
    meaning:
      'A queue in Redis grows while the workers wait for another key, database or server. This is only a note unless the key seems to hold jobs.',
    fix: 'Make a worker read that queue.',
    traits: ['acceptable', 'self-explaining', 'client-failure'],
  },
  'containers.requests-waiting': {
    levels: ['ok', 'unknown'],
    meaning: "An application's connections are unused while its requests wait, or are all idle in a transaction.",
    fix: 'If its requests hang, end each transaction and release its connection, also after an error.',
    traits: ['acceptable', 'client-failure'],
  },
  'containers.link-failed': {
    levels: ['degraded'],
    meaning: 'A client fails at a known step of its link to a server or another service.',
    fix: 'Correct the setting that the finding names.',
    see: 'verdicts.md#links',
    kind: 'failing',
    traits: ['self-explaining', 'client-failure'],
  },
  'containers.link-ambiguous': {
    levels: ['ok', 'degraded'],
    meaning:
      "A container of another project has the server's name on a shared network. The level is degraded while the client is connected to the other container.",
    fix: "Use the server's container name.",
    traits: ['self-explaining', 'client-failure'],
  },
  'containers.link-idle-timeout': {
    levels: ['ok', 'degraded'],
    meaning:
      'A client keeps losing connections through a proxy that closes idle ones. The level is degraded while its requests fail.',
    fix: "Raise the proxy's timeouts.",
    kind: 'failing',
    traits: ['acceptable', 'self-explaining', 'client-failure'],
  },
  'containers.link-doubtful': {
    levels: ['ok'],
    meaning: "A client's setting cannot work, but no error shows that the client is failing now.",
    fix: 'Correct or remove the setting.',
    traits: ['self-explaining'],
  },
  'containers.unhealed': {
    levels: ['degraded'],
    meaning: "A drill's fault or an action's temporary change was not undone.",
    fix: 'Run `paws-top heal`.',
  },
  'containers.default-passwords': {
    levels: [],
    meaning: 'A default or easily guessed password is in use.',
    traits: ['acceptable'],
  },
  'containers.drift': {
    levels: [],
    meaning: 'A container does not match the Compose file.',
    traits: ['acceptable'],
  },
  'containers.memory': {
    levels: [],
    meaning: 'A container is close to its memory limit.',
    traits: ['acceptable'],
  },
  'containers.memory-limit': {
    levels: [],
    meaning: "The stack uses most of the machine's memory, and a container has no limit.",
    traits: ['acceptable'],
  },
  'containers.open-ports': {
    levels: [],
    meaning: 'A port is published on other addresses than loopback.',
    traits: ['acceptable'],
  },
  'containers.stale-images': {
    levels: [],
    meaning: 'A container does not run the current version of its image.',
    traits: ['acceptable'],
  },
  'containers.network-lost': {
    levels: [],
    meaning: 'A container that is not a member has lost its network, its static address or its name.',
    kind: 'disconnected',
    traits: ['self-explaining'],
  },
} as const satisfies CodeRows;

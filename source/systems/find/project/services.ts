/** Decides whether a service without a container is *missing* (other services need it) or just *not started*. Pure. */
import type { Container, ContainerRole, ServiceFacts, SystemName } from '../../../base/topology.ts';
import { readClientSettings } from '../../../config/clients/variables.ts';
import type { ComposeFile, ComposeService, ServiceDependency } from '../../../platform/compose/compose-file.ts';
import { isAwaitedJob } from '../../../platform/compose/jobs.ts';
import type { ContainerDetails } from '../../../platform/container.ts';
import { systemByName } from '../../systems.ts';

export type DeclaredService = {
  readonly declared: ComposeService;
  readonly role: ContainerRole;
  readonly containers: readonly ContainerDetails[];
  /** It was seen with a container since the project was last started. */
  readonly wasStarted: boolean;
};

const isMemberRole = (role: ContainerRole): role is SystemName => role !== null && role !== 'backend';

/** Whether a service without a container is needed by those that have one. */
export function isNeeded(absent: DeclaredService, existing: readonly DeclaredService[], file: ComposeFile): boolean {
  // A job that has done its work may be removed.
  if (isAwaitedJob(file, absent.declared.name)) return false;

  const isMember = isMemberRole(absent.role);
  const users = existing.filter(({ containers }) => containers.some(isMeantToRun));
  const isDependency = users
    .flatMap(({ declared }) => declared.dependsOn)
    .some(({ service, isRequired }) => service === absent.declared.name && (isRequired || isMember));
  if (isDependency) return true;
  if (!isMember) return false;

  const alternatives = existing.filter(({ role }) => role === absent.role);
  return (
    existing.some((other) => isSameCluster(absent, other)) ||
    users.some((user) => isOnlyServerOf(user, absent, alternatives))
  );
}

/** A container that failed still counts, as it may have lacked the service. Exit codes from 128 on are signals. */
function isMeantToRun({ container: { state, exitCode } }: ContainerDetails): boolean {
  if (state === 'exited') return exitCode !== null && exitCode > 0 && exitCode < 128;
  return state !== 'removing';
}

/** Whether the client's settings name `server`, and no existing alternative. A second server may be only for tests. */
function isOnlyServerOf(
  client: DeclaredService,
  server: DeclaredService,
  alternatives: readonly DeclaredService[],
): boolean {
  // If the client is only created, Compose may still be about to create the server: it knows of no such dependency.
  if (client.role === server.role || client.containers[0]?.container.state === 'created') return false;

  const settings = readClientSettings(client.containers[0]?.env ?? {});
  const hosts = settings.flatMap(({ servers }) => servers.map(({ host }) => host.toLowerCase()));
  const isNamed = ({ declared }: DeclaredService): boolean =>
    [declared.name, ...declared.aliases].some((name) => hosts.includes(name.toLowerCase()));
  return isNamed(server) && !alternatives.some(isNamed);
}

/** Whether a single server is a complete setup, as for PostgreSQL or Redis. Only such a system has `replicationSets`. */
const canStandAlone = (name: SystemName): boolean => systemByName(name)?.replicationSets !== undefined;
const dependsOnSystem = (name: SystemName, dependency: SystemName): boolean =>
  systemByName(name)?.dependsOn?.includes(dependency) === true;

/** Whether the existing service `other` belongs to a cluster that is incomplete without the absent service. */
function isSameCluster(absent: DeclaredService, other: DeclaredService): boolean {
  if (!isMemberRole(absent.role) || !isMemberRole(other.role)) return false;
  if (absent.role === other.role) return !canStandAlone(absent.role) || isMissedBy(absent, other.declared);
  // Sentinels exist for their Redis, so they miss it, although Redis is the one that depends on them.
  if (canStandAlone(absent.role)) return dependsOnSystem(absent.role, other.role);
  // Patroni cannot do without its etcd, whereas Redis can do without its Sentinels.
  return !canStandAlone(other.role) && dependsOnSystem(other.role, absent.role);
}

const replicationWords = /replica|standby|slave|primary|master|secondary|basebackup|repmgr|pg_autoctl|cluster/i;

/**
 * Guesses from the Compose file whether `other` needs the absent server, which cannot be asked. A standby needs the
 * primary that it names. A primary works alone, so its standby counts only if it was started or its profile is on.
 */
function isMissedBy({ declared: absent, wasStarted }: DeclaredService, other: ComposeService): boolean {
  const mentionsReplication = ({ name, argv, environment }: ComposeService): boolean =>
    replicationWords.test([name, ...argv, ...Object.keys(environment)].join(' '));
  const waitsForOther = absent.dependsOn.some(({ service }) => service === other.name);
  const words = [...other.argv, ...Object.values(other.environment)].flatMap((text) => text.split(/[^\w.-]+/));
  // Judge by the dependency and the name, because a primary's settings have such words too: wal_level=replica.
  const isStandby = waitsForOther || /replica|standby|slave|secondary/i.test(absent.name);
  const isPrimaryOfOther = !isStandby && mentionsReplication(other) && words.includes(absent.name);
  if (isPrimaryOfOther) return true;
  if (!wasStarted && absent.profiles.length === 0) return false;

  const nameWithoutNumber = ({ name }: ComposeService): string => name.replace(/[-_]?\d+$/, '');
  return waitsForOther || nameWithoutNumber(absent) === nameWithoutNumber(other) || mentionsReplication(absent);
}

/** Lists the unmet `depends_on` conditions that delay a start (docker/compose, pkg/compose/convergence.go). */
export function listAwaited(
  { dependsOn }: ComposeService,
  containers: readonly Container[],
): NonNullable<ServiceFacts['waitsFor']> {
  const isUnmet = ({ service, condition }: ServiceDependency): boolean =>
    containers.some((other) => other.service === service && !other.isNotStarted && !meets(other, condition));
  return dependsOn.filter(isUnmet).map(({ service, condition }) => ({ service, until: condition }));
}

function meets({ state, health, exitCode }: Container, condition: ServiceDependency['condition']): boolean {
  if (condition === 'completed') return exitCode === 0;
  return condition === 'healthy' ? health === 'healthy' : state !== 'created' && state !== 'missing';
}

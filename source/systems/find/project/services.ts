/** What did the user mean to run? A service without a container is *missing* if it is needed, or else *not started*. Pure. */
import type { Container, ContainerRole, ServiceFacts, SystemName } from '../../../base/topology.ts';
import { readClientSettings } from '../../../config/clients/variables.ts';
import type { ComposeFile, ComposeService, ServiceDependency } from '../../../platform/compose/compose-file.ts';
import { isAwaitedJob } from '../../../platform/compose/jobs.ts';
import type { ContainerDetails } from '../../../platform/container.ts';
import type { System } from '../../system.ts';
import { systems } from '../../systems.ts';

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
  if (isDependency || !isMember) return isDependency;

  const alternatives = existing.filter(({ role }) => role === absent.role);
  return (
    existing.some((other) => isSameCluster(absent, other)) ||
    users.some((user) => isOnlyServerOf(user, absent, alternatives))
  );
}

/** An application that has failed may have done so for lack of the service. Codes from 128 on stand for signals. */
const isMeantToRun = ({ container: { state, exitCode } }: ContainerDetails): boolean =>
  state !== 'removing' && (state !== 'exited' || (exitCode !== null && exitCode > 0 && exitCode < 128));

/** A client that has an existing server of the same system may name another only for its tests. */
function isOnlyServerOf(
  client: DeclaredService,
  server: DeclaredService,
  alternatives: readonly DeclaredService[],
): boolean {
  // Compose may be about to create the server, because it knows nothing of this dependency.
  if (client.role === server.role || client.containers[0]?.container.state === 'created') return false;

  const settings = readClientSettings(client.containers[0]?.env ?? {});
  const hosts = settings.flatMap(({ servers }) => servers.map(({ host }) => host.toLowerCase()));
  const isNamed = ({ declared }: DeclaredService): boolean =>
    [declared.name, ...declared.aliases].some((name) => hosts.includes(name.toLowerCase()));
  return isNamed(server) && !alternatives.some(isNamed);
}

function isSameCluster(absent: DeclaredService, other: DeclaredService): boolean {
  if (!isMemberRole(absent.role) || !isMemberRole(other.role)) return false;

  const system: System = systems[absent.role];
  const canStandAlone = system.replicationSets !== undefined;
  if (absent.role === other.role) return !canStandAlone || isMissedBy(absent, other.declared);
  // Sentinels exist for their Redis, and Patroni cannot do without its etcd.
  if (canStandAlone) return system.dependsOn?.includes(other.role) === true;
  const otherSystem: System = systems[other.role];
  return otherSystem.replicationSets === undefined && otherSystem.dependsOn?.includes(absent.role) === true;
}

const replicationWords = /replica|standby|slave|primary|master|secondary|basebackup|repmgr|pg_autoctl|cluster/i;

/**
 * A server without a container cannot be asked, and its settings may be in a file. A standby misses the primary that it
 * names. A primary works without its standby, which is missed only if it was started, or its profile is switched on.
 */
function isMissedBy({ declared: absent, wasStarted }: DeclaredService, other: ComposeService): boolean {
  const mentionsReplication = ({ name, argv, environment }: ComposeService): boolean =>
    replicationWords.test([name, ...argv, ...Object.keys(environment)].join(' '));
  const waitsForOther = absent.dependsOn.some(({ service }) => service === other.name);
  const words = [...other.argv, ...Object.values(other.environment)].flatMap((text) => text.split(/[^\w.-]+/));
  // A primary's settings hold such words too, as in wal_level=replica.
  const isStandby = waitsForOther || /replica|standby|slave|secondary/i.test(absent.name);
  if (!isStandby && mentionsReplication(other) && words.includes(absent.name)) return true;
  if (!wasStarted && absent.profiles.length === 0) return false;

  const stemOf = ({ name }: ComposeService): string => name.replace(/[-_]?\d+$/, '');
  return waitsForOther || stemOf(absent) === stemOf(other) || mentionsReplication(absent);
}

/** Compose creates all containers, and starts each when its conditions hold (docker/compose, pkg/compose/convergence.go). */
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

import { formatList } from '../base/format.ts';
import type { MemberAccess } from '../model/access.ts';
import type { ContainerDetails } from '../platform/container.ts';
import type { Platform } from '../platform/platform.ts';
import { readCrashedContainerLogs, readLogTails } from '../systems/advice/facts-logs.ts';
import { systemNames } from '../systems/by-system.ts';
import type { ExaminedMember } from '../systems/clients/connection.ts';
import { createReadFailureCollector, type ReadFailureCollector } from '../systems/clients/read-failures.ts';
import type { DoctorFacts, MemberFactsBySystem } from '../systems/contract/diagnosis/doctor-facts.ts';
import type { System } from '../systems/system.ts';
import { systems } from '../systems/systems.ts';

export type MemberAndLogFacts = MemberFactsBySystem & Pick<DoctorFacts, 'lastLogLines' | 'readFailures'>;

type StackFactsDependencies = {
  readonly platform: Platform;
  readonly access: readonly MemberAccess[];
  readonly details: readonly ContainerDetails[];
  readonly now?: () => number;
};

/** The per-system facts when no member could be queried. */
export const emptyMemberFacts = Object.fromEntries(
  systemNames.map((name) => [name, []]),
) as unknown as MemberFactsBySystem;

/** Reads the facts of all running members and the logs of crashed containers. Failures are listed in `readFailures`. */
export async function readMemberAndLogFacts(dependencies: StackFactsDependencies): Promise<MemberAndLogFacts> {
  const { platform, access, details, now = Date.now } = dependencies;
  const readFailures = createReadFailureCollector();
  const listed = access.filter(({ member }) => member.container === '').map(({ member }) => member.name);
  if (listed.length > 0) {
    const what = `The host, logs and configuration files of ${formatList(listed)}`;
    readFailures.add(`${what}: unavailable for members listed by address`);
  }

  function listExaminableMembers(system: string): readonly ExaminedMember[] {
    const members: ExaminedMember[] = [];
    for (const connection of access.filter(({ member }) => member.system === system)) {
      if (connection.member.container === '') {
        members.push({ platform, access: connection, details: null });
        continue;
      }

      const memberDetails = details.find(({ container }) => container.name === connection.member.container);
      if (memberDetails?.container.state === 'running')
        members.push({ platform, access: connection, details: memberDetails });
    }
    return members;
  }

  const examine = async ([name, { doctor }]: [string, System]) => {
    const members = listExaminableMembers(name);
    const examination = members.length === 0 ? undefined : await doctor?.();
    const results = await Promise.all(
      members.map((member) => examination?.read?.(member, { members, now: now(), readFailures }) ?? null),
    );
    return [name, results.filter((facts) => facts !== null)] as const;
  };

  const [factsBySystem, lastLogLines] = await Promise.all([
    Promise.all(Object.entries<System>(systems).map(examine)),
    readCrashedContainerLogs(platform, details, now(), readFailures),
  ]);
  const memberFacts = Object.fromEntries(factsBySystem) as unknown as MemberFactsBySystem;
  return { ...memberFacts, lastLogLines, readFailures: readFailures.messages() };
}

/** Reads the logs of running replicas that are not replicating, because they log the reason on every attempt. */
export async function readBrokenReplicaLogs(
  platform: Platform,
  { stackState, containers }: Pick<DoctorFacts, 'stackState' | 'containers'>,
  readFailures: ReadFailureCollector,
): Promise<DoctorFacts['lastLogLines']> {
  const present = systemNames.filter((name) => stackState?.report[name] != null);
  const doctors = await Promise.all(present.map((name) => (systems[name] as System).doctor?.()));
  const names = doctors.flatMap((doctor) => doctor?.brokenReplicas?.(stackState) ?? []).map((row) => row.container);
  const broken = containers.filter(({ container }) => names.includes(container.name));
  return readLogTails(platform, broken, readFailures);
}

import { formatList } from '../base/format.ts';
import type { ContainerDetails, Engine, MemberAccess } from '../engine/types.ts';
import { systemNames } from '../systems/by-system.ts';
import { readCrashedContainerLogs } from '../systems/kit/facts-logs.ts';
import { createReadFailureCollector } from '../systems/kit/read-failures.ts';
import type { ExaminedMember, System } from '../systems/system.ts';
import { systems } from '../systems/systems.ts';
import type { DoctorFacts, MemberFactsBySystem } from './facts-types.ts';

export type MemberAndLogFacts = MemberFactsBySystem & Pick<DoctorFacts, 'lastLogLines' | 'readFailures'>;

type StackFactsDependencies = {
  readonly engine: Engine;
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
  const { engine, access, details, now = Date.now } = dependencies;
  const readFailures = createReadFailureCollector();
  const listed = access.flatMap(({ member }) => (member.container === '' ? [member.name] : []));
  if (listed.length > 0) {
    const what = `The host, logs and configuration files of ${formatList(listed)}`;
    readFailures.add(`${what}: unavailable for members listed by address`);
  }
  const membersOfSystem = (system: string): readonly ExaminedMember[] =>
    access
      .filter(({ member }) => member.system === system)
      .flatMap((connection): ExaminedMember[] => {
        if (connection.member.container === '') return [{ engine, access: connection, details: null }];
        const own = details.find(({ container }) => container.name === connection.member.container);
        return own?.container.state === 'running' ? [{ engine, access: connection, details: own }] : [];
      });
  const examine = async ([name, { doctor }]: [string, System]) => {
    const members = membersOfSystem(name);
    const examination = members.length === 0 ? undefined : await doctor?.();
    const read = members.map((member) => examination?.read?.(member, { members, now: now(), readFailures }) ?? null);
    return [name, (await Promise.all(read)).filter((facts) => facts !== null)] as const;
  };
  const [read, lastLogLines] = await Promise.all([
    Promise.all(Object.entries<System>(systems).map(examine)),
    readCrashedContainerLogs(engine, details, now(), readFailures),
  ]);
  const memberFacts = Object.fromEntries(read) as unknown as MemberFactsBySystem;
  return { ...memberFacts, lastLogLines, readFailures: readFailures.messages() };
}

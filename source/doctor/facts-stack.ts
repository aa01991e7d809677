import { list } from '../base/format.ts';
import type { Access, ContainerDetails, Engine } from '../engine/types.ts';
import { systemNames } from '../systems/by-system.ts';
import { readLastLines } from '../systems/kit/facts-logs.ts';
import { createReadFailures } from '../systems/kit/read-failures.ts';
import type { ExaminedMember, System } from '../systems/system.ts';
import { systems } from '../systems/systems.ts';
import type { DoctorFacts, MemberFactsBySystem } from './facts-types.ts';

export type StackFacts = MemberFactsBySystem & Pick<DoctorFacts, 'lastLines' | 'unread'>;

type StackFactsDependencies = {
  readonly engine: Engine;
  readonly access: readonly Access[];
  /** The containers of the stack. */
  readonly details: readonly ContainerDetails[];
  /** Epoch ms. */
  readonly now?: () => number;
};

/** The per-system facts when no member could be queried. */
export const emptyMemberFacts = Object.fromEntries(
  systemNames.map((name) => [name, []]),
) as unknown as MemberFactsBySystem;

/**
 * Queries all running members concurrently for the facts that their checks need. Never throws: facts that could not be
 * read are omitted and listed in `unread`.
 */
export async function readStackFacts({
  engine,
  access,
  details,
  now = Date.now,
}: StackFactsDependencies): Promise<StackFacts> {
  const unread = createReadFailures();
  const listed = access.flatMap(({ member }) => (member.container === '' ? [member.name] : []));
  if (listed.length > 0) {
    unread.say(`The machines, logs and configuration files of ${list(listed)}: only their addresses are known`);
  }
  const membersOfSystem = (system: string): readonly ExaminedMember[] =>
    access
      .filter(({ member }) => member.system === system)
      .flatMap((connection): ExaminedMember[] => {
        if (connection.member.container === '') return [{ engine, access: connection, details: null }];
        const memberContainer = details.find(({ container }) => container.name === connection.member.container);
        return memberContainer?.container.state === 'running'
          ? [{ engine, access: connection, details: memberContainer }]
          : [];
      });
  const examine = async ([name, { doctor }]: [string, System]) => {
    const among = membersOfSystem(name);
    const examination = among.length === 0 ? undefined : await doctor?.();
    const read = among.map((member) => examination?.read?.(member, { among, now: now(), unread }) ?? null);
    return [name, (await Promise.all(read)).filter((facts) => facts !== null)] as const;
  };
  const [read, lastLines] = await Promise.all([
    Promise.all(Object.entries<System>(systems).map(examine)),
    readLastLines(engine, details, now(), unread),
  ]);
  return { ...(Object.fromEntries(read) as unknown as MemberFactsBySystem), lastLines, unread: unread.said() };
}

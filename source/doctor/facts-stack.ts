import { list } from '../base/format.ts';
import type { Access, ContainerDetails, Engine } from '../engine/types.ts';
import { systemNames } from '../systems/by-system.ts';
import { readLastLines } from '../systems/kit/facts-lines.ts';
import { createUnread } from '../systems/kit/facts-unread.ts';
import type { ExaminedMember, System } from '../systems/system.ts';
import { systems } from '../systems/systems.ts';
import type { DoctorFacts, Examined } from './facts-types.ts';

export type StackFacts = Examined & Pick<DoctorFacts, 'lastLines' | 'unread'>;

type Means = {
  readonly engine: Engine;
  readonly access: readonly Access[];
  /** The containers of the stack. */
  readonly details: readonly ContainerDetails[];
  /** Epoch ms. */
  readonly now?: () => number;
};

/** The per-system facts when no member could be queried. */
export const nothingExamined = Object.fromEntries(systemNames.map((name) => [name, []])) as unknown as Examined;

/**
 * Queries all running members concurrently for the facts that their checks need. Never throws: facts that could not be
 * read are omitted and listed in `unread`.
 */
export async function readStackFacts({ engine, access, details, now = Date.now }: Means): Promise<StackFacts> {
  const unread = createUnread();
  const listed = access.flatMap(({ member }) => (member.container === '' ? [member.name] : []));
  if (listed.length > 0) {
    unread.say(`The machines, logs and configuration files of ${list(listed)}: only their addresses are known`);
  }
  const of = (system: string): readonly ExaminedMember[] =>
    access
      .filter(({ member }) => member.system === system)
      .flatMap((way): ExaminedMember[] => {
        if (way.member.container === '') return [{ engine, access: way, details: null }];
        const behind = details.find(({ container }) => container.name === way.member.container);
        return behind?.container.state === 'running' ? [{ engine, access: way, details: behind }] : [];
      });
  const examine = async ([name, { doctor }]: [string, System]) => {
    const among = of(name);
    const examination = among.length === 0 ? undefined : await doctor?.();
    const read = among.map((asked) => examination?.read?.(asked, { among, now: now(), unread }) ?? null);
    return [name, (await Promise.all(read)).filter((facts) => facts !== null)] as const;
  };
  const [read, lastLines] = await Promise.all([
    Promise.all(Object.entries<System>(systems).map(examine)),
    readLastLines(engine, details, now(), unread),
  ]);
  return { ...(Object.fromEntries(read) as unknown as Examined), lastLines, unread: unread.said() };
}

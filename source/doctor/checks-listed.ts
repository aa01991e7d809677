import { plain } from '../base/format.ts';
import type { Probed } from '../stack/snapshot.ts';
import { systemNames } from '../systems/by-system.ts';
import type { Check } from '../systems/kit/check.ts';
import type { DoctorFacts } from './facts-types.ts';

/** Members that a project file lists by address, without a container. */
export const listedMembers = ({ seen }: DoctorFacts): readonly Probed<unknown>[] =>
  systemNames
    .flatMap<Probed<unknown>>((system) => seen?.snapshot[system] ?? [])
    .filter(({ container }) => container === '');

/** For other members, the checks on containers report that they are down. */
export const listedMemberCheck: Check = {
  id: 'machine.listed-member',
  area: 'machine',
  what: 'members that are listed by address answer',
  why: 'A member that does not answer cannot be examined, and may be down.',
  mend: 'Start the member, or correct its address, password or TLS settings in the file that lists it.',
  source: 'the members in the --config file or .paws-top.yaml',
  find: (facts) =>
    listedMembers(facts).flatMap(({ name, reading: { status, problem } }) =>
      status === 'ok' || problem === null
        ? []
        : [{ level: 'bad' as const, subject: name, text: 'it cannot be queried', how: plain(problem.message) }],
    ),
};

import { sanitizeLine } from '../base/format.ts';
import type { DoctorCheck } from '../systems/kit/check.ts';
import { membersListedByAddress } from './doctor.ts';

/** Covers members that are listed by address. The container checks report other members that are down. */
export const listedMemberCheck: DoctorCheck = {
  id: 'machine.listed-member',
  area: 'machine',
  what: 'every member listed by address responds',
  why: 'A member that does not answer cannot be examined, and may be down.',
  fix: 'Start the member, or correct its address, password or TLS settings in the file that lists it.',
  source: 'the members in the --config file or .paws-top.yaml',
  find: (facts) =>
    membersListedByAddress(facts).flatMap(({ name, reading: { status, problem } }) =>
      status === 'ok' || problem === null
        ? []
        : [
            {
              level: 'bad' as const,
              subject: name,
              text: 'cannot query the member',
              how: sanitizeLine(problem.message),
            },
          ],
    ),
};

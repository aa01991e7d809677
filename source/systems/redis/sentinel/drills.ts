import { compareByName } from '../../../base/topology.ts';
import {
  type DrillSupport,
  expectNoDowntime,
  faultObservationMs,
  holdForDuration,
  optionalNameToList,
} from '../../contract/drills/drill-support.ts';
import { sentinelTiltMessage } from './event-builders.ts';

export const sentinelDrills: DrillSupport = {
  roles: {
    any: {
      membersIn({ sentinel }) {
        const responding = sentinel?.members.filter((row) => row.reading === 'ok') ?? [];
        const [first] = responding.toSorted(compareByName);
        return optionalNameToList(first?.name);
      },
      missingMessage: 'no Sentinel is responding: start one',
    },
  },
  drills: [
    {
      id: 'sentinel-kill',
      label: 'kill Sentinel',
      does: 'Kills a Sentinel; the others keep their majority, and writes continue.',
      breaks: [{ fault: { kind: 'kill' }, target: 'sentinel.any' }],
      expects: { redis: expectNoDowntime },
      ...holdForDuration(faultObservationMs),
    },
  ],
  blockers: ({ report }) => (report.sentinel?.tilt === true ? [sentinelTiltMessage] : []),
};

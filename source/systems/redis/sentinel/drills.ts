import { byName } from '../../../base/topology.ts';
import { type DrillSupport, holdFor, noDowntime, observationMs } from '../../kit/drills/breakable.ts';
import { tiltBlocker } from './facts.ts';

export const drills: DrillSupport = {
  roles: {
    any: {
      of: ({ sentinel }) =>
        (sentinel?.members ?? [])
          .filter((row) => row.reading === 'ok')
          .toSorted(byName)
          .slice(0, 1)
          .map(({ name }) => name),
      missing: 'no Sentinel is responding: start one',
    },
  },
  drills: [
    {
      id: 'sentinel-kill',
      label: 'kill Sentinel',
      does: 'Kills a Sentinel; the others keep their majority, and writes continue.',
      breaks: [{ fault: { kind: 'kill' }, target: 'sentinel.any' }],
      expects: { redis: noDowntime },
      ...holdFor(observationMs),
    },
  ],
  obstacles: ({ report }) => (report.sentinel?.tilt === true ? [tiltBlocker] : []),
};

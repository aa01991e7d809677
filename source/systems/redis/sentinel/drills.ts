import { byName } from '../../../base/topology.ts';
import { type DrillSupport, holdFor, noDowntime, observationMs } from '../../kit/drills/breakable.ts';

export const drills: DrillSupport = {
  roles: {
    any: {
      of: ({ sentinel }) =>
        (sentinel?.members ?? [])
          .filter((row) => row.reading === 'ok')
          .toSorted(byName)
          .slice(0, 1)
          .map(({ name }) => name),
      missing: 'no Sentinel answers: start one',
    },
  },
  drills: [
    {
      id: 'sentinel-kill',
      label: 'kill Sentinel',
      does: 'Kills a Sentinel; the others keep their majority, and writes go on.',
      breaks: [{ fault: { kind: 'kill' }, target: 'sentinel.any' }],
      expects: { redis: noDowntime },
      ...holdFor(observationMs),
    },
  ],
  obstacles: ({ report }) =>
    report.sentinel?.tilt === true
      ? ['a Sentinel is in TILT and fails nothing over: wait 30 s, or for the clock to be steady']
      : [],
};

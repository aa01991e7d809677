import type { Snapshot } from '../../source/model/snapshot.ts';
import {
  predictionStep,
  predictNoDowntime,
  sumPredictionSteps,
} from '../../source/systems/contract/drills/prediction-steps.ts';
import type { System } from '../../source/systems/system.ts';
import { cell } from '../../source/text/plain-table.ts';
import { undiscoverable } from '../systems/find/undiscoverable.ts';

/** A fictional proxy in front of Patroni, with the minimum that a proxy system must implement. */
export const turnstile: System = {
  title: 'Turnstile',
  purpose: { kind: 'proxy' },
  discovery: undiscoverable,
  dependsOn: ['patroni'],
  assess: ({ turnstile: members }: Snapshot & { turnstile?: unknown }) =>
    members === undefined ? null : { report: { verdict: 'ok', members: [] }, reasons: [] },
  changes: () => [],
  status: async () => ({ facts: () => [], columns: ['MEMBER'], cells: ({ name }) => [cell(name)] }),
  metrics: [],
  probes: {},
  operations: async () => ({ describeImpact: () => 'clients are not affected', describeOutage: () => null }),
  writes: {
    backends: ['patroni'],
    connections: async (proxies, [direct]) =>
      proxies.map(({ access }) => {
        const postgres = direct?.postgres ?? null;
        return { ...access, postgres: postgres && { ...postgres, endpoint: access.endpoint } };
      }),
    predict: async () => (_, behind) =>
      behind.maxMs === 0
        ? predictNoDowntime(behind.why)
        : sumPredictionSteps([
            predictionStep(behind.minMs, behind.boundMs, behind.why),
            predictionStep(0, 3000, 'Turnstile polls every 3 s'),
          ]),
  },
};

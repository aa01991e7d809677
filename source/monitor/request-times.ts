import type { Reading } from '../base/reading.ts';
import type { SystemName as Name } from '../base/topology.ts';
import type { Snapshot } from '../model/snapshot.ts';
import { probeKeysOf } from '../systems/by-system.ts';
import type { System } from '../systems/system.ts';
import { systems } from '../systems/systems.ts';
import type { RequestTimeLookup } from './event-log.ts';

/** An inspect result may predate the latest engine event, but the container is inspected again within this time. */
const settleMs = 2_000;

/**
 * Creates a lookup that returns when the oldest data from a source was requested, in epoch ms. Inspected container state
 * counts as `settleMs` old, so that recent engine events override it, except while or just after the engine reconnects.
 */
export function createRequestTimeLookup(snapshot: Snapshot): RequestTimeLookup {
  const requestedAt = ({ status, at, tookMs }: Reading<unknown>): readonly number[] =>
    status === 'ok' && at !== null ? [at - (tookMs ?? 0)] : [];
  const { engine } = snapshot;
  const isStreamSettled = engine.state === 'connected' && snapshot.at - engine.since > settleMs;
  return (source) => {
    if (source === 'docker' || source === 'k8s')
      return isStreamSettled ? snapshot.at - settleMs : Number.POSITIVE_INFINITY;
    if (source === 'paws-top') return Number.POSITIVE_INFINITY;
    const { reportingDelay }: System = systems[source];
    const readings = [source, reportingDelay?.of ?? source].flatMap((name) => readingsOf(snapshot, name));
    return Math.min(snapshot.at, ...readings.flatMap(requestedAt)) - (reportingDelay?.ms ?? 0);
  };
}

type ReadingsByKey = Readonly<Record<string, Reading<unknown> | undefined>>;

const readingsOf = (snapshot: Snapshot, system: Name): readonly Reading<unknown>[] =>
  (snapshot[system] ?? []).flatMap((member) =>
    probeKeysOf(system).flatMap(({ key }) => (member as unknown as ReadingsByKey)[key] ?? []),
  );

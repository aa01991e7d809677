import { sanitizeLine } from '../base/format.ts';
import { createReplicaNamer } from '../base/replicas.ts';
import { serviceWithHostSuffix, withoutHostSuffix } from '../base/topology.ts';
import type { ListedContainer } from '../platform/container.ts';
import type { LogSource } from './types.ts';

/** A log source that has not been assigned an index yet. */
export type LogOrigin = Pick<LogSource, 'container' | 'service' | 'replica'>;

export const toLogOrigin = ({ container }: ListedContainer): LogOrigin => ({
  container: container.name,
  service: serviceWithHostSuffix(container) ?? container.name,
});

/** Returns the name shown in front of a source's lines. */
export const logSourceName = ({ service, replica }: LogOrigin): string => replica ?? service;

/** A label or an archive may name a service with any text, escape sequences included. */
export const formatLogSourceName = (origin: LogOrigin): string => sanitizeLine(logSourceName(origin));

/** Whether one of these names selects the source: a service selects all its replicas. null selects every source. */
export const isLogSourceSelected = ({ service, replica }: LogOrigin, names: readonly string[] | null): boolean =>
  names === null || names.includes(service) || (replica !== undefined && names.includes(replica));

/** Returns the sources with `replica` set on those that share a service, with each other or with one of `others`. */
export function assignLogReplicaNames<S extends LogOrigin>(
  sources: readonly S[],
  others: readonly LogOrigin[] = [],
): readonly S[] {
  const containerOf = ({ container, service }: LogOrigin) => ({ name: container, service: withoutHostSuffix(service) });
  const namer = createReplicaNamer([...sources, ...others].map(containerOf));
  return sources.map((source) => ({ ...source, ...namer(containerOf(source)) }));
}

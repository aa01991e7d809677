import { createReplicaNamer } from '../base/replicas.ts';
import { withoutHostSuffix } from '../base/topology.ts';
import type { LogSource } from './types.ts';

/** A log source that has not been assigned an index yet. */
export type LogOrigin = Pick<LogSource, 'container' | 'service' | 'replica'>;

/** Returns the name shown in front of a source's lines. */
export const logSourceName = ({ service, replica }: LogOrigin): string => replica ?? service;

/** Whether one of these names selects the source: a service selects all its replicas. null selects every source. */
export const isLogSourceSelected = ({ service, replica }: LogOrigin, names: readonly string[] | null): boolean =>
  names === null || names.includes(service) || (replica !== undefined && names.includes(replica));

/** Returns the sources with `replica` set on those that share a service. */
export function assignLogReplicaNames<S extends LogOrigin>(sources: readonly S[]): readonly S[] {
  const containerOf = ({ container, service }: LogOrigin) => ({ name: container, service: withoutHostSuffix(service) });
  const namer = createReplicaNamer(sources.map(containerOf));
  return sources.map((source) => ({ ...source, ...namer(containerOf(source)) }));
}

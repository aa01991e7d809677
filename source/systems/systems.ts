import type { Reading } from '../base/reading.ts';
import type { SystemName as Name } from '../base/topology.ts';
import type { ProbedMember } from '../stack/snapshot.ts';
import { etcd } from './etcd/etcd.ts';
import { haproxy } from './haproxy/haproxy.ts';
import { patroni } from './patroni/patroni.ts';
import { pgbouncer } from './pgbouncer/pgbouncer.ts';
import { redis } from './redis/redis.ts';
import { sentinel } from './redis/sentinel/sentinel.ts';
import type { System, SystemTypes } from './system.ts';

/** The systems whose keys appear in every report and recording, with the value null if the stack lacks them. */
export const coreSystems = { etcd, patroni, redis, sentinel };
/** The registry of all systems, in display order. Systems outside `coreSystems` get a report key only if the stack has them. */
export const systems = { ...coreSystems, haproxy, pgbouncer };

export const systemByName = (name: string): System | undefined => (systems as Readonly<Record<string, System>>)[name];

export const systemTitle = (name: string): string => systemByName(name)?.title ?? name;

type ShapeOf<Entry> = Entry extends System<infer S> ? S : never;
export type TypesBySystem = { readonly [Kind in Name]: ShapeOf<(typeof systems)[Kind]> };

/** One value per system, under the keys used in reports and recordings. */
export type BySystem<Of extends Record<Name, unknown>> = {
  readonly [Kind in keyof typeof coreSystems]: Of[Kind] | null;
} & { readonly [Kind in Exclude<Name, keyof typeof coreSystems>]?: Of[Kind] };

/** A member with its probe results: the main probe as `reading`, and the others under their own names. */
type MonitoredMember<Kind extends string, S extends SystemTypes> = ProbedMember<
  S['probeResults'][Kind & keyof S['probeResults']]
> & {
  readonly [ProbeName in Exclude<keyof S['probeResults'], Kind>]: Reading<S['probeResults'][ProbeName]>;
};
export type MembersBySystem = { readonly [Kind in Name]: readonly MonitoredMember<Kind, TypesBySystem[Kind]>[] };
export type ReportsBySystem = { readonly [Kind in Name]: TypesBySystem[Kind]['report'] };

type UnionToIntersection<Union> = (Union extends unknown ? (part: Union) => void : never) extends (
  all: infer All,
) => void
  ? All
  : never;
export type ProbeResults = UnionToIntersection<TypesBySystem[Name]['probeResults']>;

import type { Reading } from '../base/reading.ts';
import type { System as Name } from '../base/topology.ts';
import type { Probed } from '../stack/snapshot.ts';
import { etcd } from './etcd/etcd.ts';
import { haproxy } from './haproxy/haproxy.ts';
import { patroni } from './patroni/patroni.ts';
import { pgbouncer } from './pgbouncer/pgbouncer.ts';
import { redis } from './redis/redis.ts';
import { sentinel } from './redis/sentinel/sentinel.ts';
import type { Shape, System } from './system.ts';

/** The systems whose keys appear in every report and recording, with the value null if the stack lacks them. */
export const always = { etcd, patroni, redis, sentinel };
/** The registry of all systems, in display order. Systems outside `always` get a report key only if the stack has them. */
export const systems = { ...always, haproxy, pgbouncer };

/** Looks up a system by name. */
export const systemCalled = (name: string): System | undefined => (systems as Readonly<Record<string, System>>)[name];

export const systemTitle = (name: string): string => systemCalled(name)?.title ?? name;

type ShapeOf<Entry> = Entry extends System<infer S> ? S : never;
export type Shapes = { readonly [Kind in Name]: ShapeOf<(typeof systems)[Kind]> };

/** One value per system, under the keys used in reports and recordings. */
export type BySystem<Of extends Record<Name, unknown>> = {
  readonly [Kind in keyof typeof always]: Of[Kind] | null;
} & { readonly [Kind in Exclude<Name, keyof typeof always>]?: Of[Kind] };

/** A member with its probe results: the main probe as `reading`, and the others under their own names. */
type Watched<Kind extends string, S extends Shape> = Probed<S['claims'][Kind & keyof S['claims']]> & {
  readonly [Question in Exclude<keyof S['claims'], Kind>]: Reading<S['claims'][Question]>;
};
export type Members = { readonly [Kind in Name]: readonly Watched<Kind, Shapes[Kind]>[] };
export type Reports = { readonly [Kind in Name]: Shapes[Kind]['report'] };

type AllOf<One> = (One extends unknown ? (one: One) => void : never) extends (all: infer All) => void ? All : never;
/** The result types of all systems' probes, by probe name. */
export type Claims = AllOf<Shapes[Name]['claims']>;

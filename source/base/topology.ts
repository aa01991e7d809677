import type { systems } from '../systems/systems.ts';

/** The systems that have a verdict, by the names that everything has for them. */
export type System = keyof typeof systems;

/** What a container is; `backend` is our own sample application, null is anything else. */
export type ContainerRole = System | 'backend' | null;

/** Our label: it makes certain what a container is. A value that is no role says that it is none of them. */
export const systemLabel = 'paws-top.system';

/** Docker's container states (API `State.Status`), and ours for a container that should be there and is not. */
export type ContainerState =
  | 'created'
  | 'running'
  | 'paused'
  | 'restarting'
  | 'removing'
  | 'exited'
  | 'dead'
  | 'missing';

export type Health = 'none' | 'starting' | 'healthy' | 'unhealthy';

/** A container as the engine describes it. A missing one has an empty id. */
export type Container = {
  readonly id: string;
  readonly name: string;
  /** Compose service, or null outside of Compose. */
  readonly service: string | null;
  /** Its name among the replicas of a scaled service, `api-2`; absent where the service has one container. */
  readonly replica?: string;
  readonly project: string | null;
  readonly image: string;
  readonly role: ContainerRole;
  readonly state: ContainerState;
  readonly health: Health;
  readonly restarts: number;
  readonly exitCode: number | null;
  /** Epoch ms; null when it does not run. */
  readonly startedAt: number | null;
  /** When it last ended, epoch ms by the engine's clock; null while it runs, absent where the engine does not say. */
  readonly finishedAt?: number | null;
  readonly memoryLimitBytes: number | null;
  /** The network that it was made for, which Podman calls `bridge`; or `host`, `none`, `container:ID`; absent where the engine does not say. */
  readonly network?: string;
  /** The machine that it is on, where there are several. */
  readonly host?: string;
  readonly notice?: Notice;
};

/** What is wrong around a container, by the word of whoever schedules it. */
export type Notice = { readonly level: 'degraded' | 'unknown'; readonly text: string };

/** Each host may have an `etcd`. No engine takes an `@` in a name. */
export const atHost = (name: string, host: string): string => `${name}@${host}`;
/** Its service, with the host that its name has; null outside of Compose. */
export const serviceAt = ({ service, name }: Pick<Container, 'service' | 'name'>): string | null =>
  service === null ? null : service + name.slice(withoutHost(name).length);
/** What its own engine calls it. */
export const withoutHost = (name: string): string => name.replace(/@.*/, '');

/** One process of a cluster: an etcd node, a Patroni node with its Postgres, a Redis, a Sentinel. */
export type Member = {
  /** Unique within its system: the compose service, its replica (`redis-2`), else the container's name. */
  readonly name: string;
  readonly system: System;
  /** Name of the container behind it. */
  readonly container: string;
  /** Every name and address by which others may speak of it: hostname, aliases, IPs, configured name. Lower case. */
  readonly aliases: readonly string[];
  /** Of which cluster it was configured to be, and the members of another system that keep its state; each only where there are several. */
  readonly cluster?: string;
  readonly keptBy?: readonly string[];
};

/** Who draws the graphs of a stack, at a port of our loopback. */
export type Graphs = { readonly by: 'grafana' | 'prometheus'; readonly port: number };

export type Topology = {
  /** Compose project, or the name of the only container group watched. */
  readonly stack: string;
  /** Compose profile that what exists amounts to; null when there are none or none fits. */
  readonly profile: string | null;
  readonly containers: readonly Container[];
  readonly members: readonly Member[];
  readonly graphs?: Graphs;
};

/** How a member is reached: its published port, its container's address, either of them over ssh, or an exec in the container. */
export type Via = 'published' | 'address' | 'ssh' | 'exec';

/** A listener of ours, which is no better than our line to the engine. */
export const isTunnel = (via: Via | null | undefined): boolean => via === 'ssh' || via === 'exec';

/** Natural order, so that etcd10 comes after etcd9. */
export const byName = (a: { readonly name: string }, b: { readonly name: string }): number =>
  collator.compare(a.name, b.name);
const collator = new Intl.Collator('en', { numeric: true });

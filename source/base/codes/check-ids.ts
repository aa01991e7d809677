/** The ids of those checks of the doctor that are not also codes. The project file names a check by its id. */

export const acceptableCheckIds: readonly string[] = [
  'containers.ended',
  'containers.paused',
  'containers.out-of-memory',
  'containers.networks',
  'containers.restart-loop',
  'containers.recurring-errors',
  'etcd.space',
  'patroni.paused',
  'patroni.nofailover',
  'patroni.stream',
  'patroni.timeline',
  'patroni.archive',
  'patroni.slots',
  'postgres.stream',
  'postgres.archive',
  'postgres.slots',
  'redis.no-candidate',
  'redis.password',
  'redis.link',
  'sentinel.masters-differ',
];

/** The check that says that a fault remains, and those that only list the verdict. */
export const unacceptableCheckIds: readonly string[] = [
  'machine.unhealed',
  'machine.status',
  'containers.status',
  'containers.kubernetes',
  'etcd.inspection',
  'patroni.writes',
  'redis.writes',
  'sentinel.inspection',
  'haproxy.inspection',
  'pgbouncer.inspection',
  'postgres.inspection',
];

/** Three Compose projects of different shapes, and what can happen to any of them. */
import type { ContainerRole } from '../../../source/base/topology.ts';
import type { Snapshot } from '../../../source/model/snapshot.ts';
import { container, healthySnapshot, type Modifier, stopped, withChanges } from '../../helpers/snapshots.ts';

const project = { profiles: [], inactiveServices: [] };
const ports = [{ hostIp: '127.0.0.1', hostPort: 3_000, port: 3_000 }];
const finishedJob = { state: 'exited', exitCode: 0, health: 'none', isJob: true } as const;
const notStarted = { id: '', state: 'missing', health: 'none', startedAt: null, isNotStarted: true } as const;

const alone = { systemId: '1', timeline: 1, lsn: 0, isStreaming: false };

/** PostgreSQL as `db`, Redis as `redis1`, and these applications. */
function ordinaryProject(applications: Readonly<Record<string, Partial<Snapshot['containers'][number]>>>): Snapshot {
  const minimal = healthySnapshot({ profile: 'minimal' });
  const roles: Readonly<Record<string, ContainerRole>> = { db: 'postgres', redis1: 'redis' };
  const containers = ['db', 'redis1', ...Object.keys(applications)]
    .toSorted()
    .map((service) => ({ ...container(service, roles[service] ?? null), ...applications[service] }));
  const postgres = (minimal.patroni ?? []).map(({ postgres, via }) => {
    return {
      name: 'db',
      container: 'paws-db-1',
      aliases: ['db'],
      via,
      reading: { ...postgres, value: postgres.value && { ...postgres.value, ...alone } },
    };
  });
  return { ...minimal, stack: 'shop', profile: null, project, containers, etcd: null, patroni: null, postgres };
}

const unused = ['admin', 'debug', 'docs', 'e2e', 'import', 'mail', 'proxy', 'search', 'storybook'];

export const projects = {
  'the included stack': healthySnapshot({ project }),
  'three services': ordinaryProject({ web: { ports } }),
  'four of thirteen services': ordinaryProject({
    web: { ports },
    worker: {},
    ...Object.fromEntries(unused.map((service) => [service, notStarted])),
  }),
  'a project with a job': ordinaryProject({ web: { ports }, migrate: finishedJob }),
} as const;

/** Like `stopped`, but also for a PostgreSQL without Patroni. */
export const exited =
  (service: string, exitCode: number): Modifier =>
  (before) => {
    const snapshot = withChanges(before, stopped(service, exitCode));
    if (service !== 'db' || snapshot.postgres == null) return snapshot;
    const problem = {
      kind: 'not-running',
      message: 'its container is not running',
      cause: null,
      tookMs: null,
    } as const;
    const postgres = snapshot.postgres.map((row) => ({
      ...row,
      reading: { ...row.reading, status: 'absent' as const, problem },
    }));
    return { ...snapshot, postgres };
  };

export const listStarted = ({ containers }: Snapshot): readonly string[] =>
  containers.filter(({ isNotStarted }) => !isNotStarted).map(({ service }) => service ?? '');

/** The result of `docker compose stop`. */
export const projectStopped: Modifier = (snapshot) =>
  withChanges(snapshot, ...listStarted(snapshot).map((service, index) => exited(service, index % 2 === 0 ? 0 : 143)));

/**
 * Stand-ins for public images: thin layers on the included stack's images, with the user, entrypoint, variables, volumes
 * and ports of the original's Dockerfile. The servers in them are the included stack's versions.
 */
import { cp, mkdtempDisposable } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { execa } from 'execa';
import { ensureDebianPackages } from '../../helpers/programs.ts';
import { docker } from '../../helpers/stack.ts';

// An image cannot drop its parent's VOLUME, so those that need to copy its files instead.
const postgres = (version: number, data: string, volume = data) => `FROM scratch
COPY --from=paws-top/patroni / /
COPY postgres /usr/local/bin/docker-entrypoint.sh
ENV PATH=/usr/lib/postgresql/15/bin:/usr/local/bin:/usr/bin:/usr/sbin:/bin LANG=C.UTF-8 HOME=/var/lib/postgresql
ENV PG_MAJOR=${version} PGDATA=${data}
VOLUME ${volume}
EXPOSE 5432
STOPSIGNAL SIGINT
ENTRYPOINT ["docker-entrypoint.sh"]
CMD ["postgres"]`;
const postgres17 = postgres(17, '/var/lib/postgresql/data');

const redis = `FROM paws-top/redis
USER root
RUN rm -rf /etc/redis
COPY redis /usr/local/bin/docker-entrypoint.sh
EXPOSE 6379
ENTRYPOINT ["docker-entrypoint.sh"]
CMD ["redis-server"]`;

const redisWithoutVolume = (steps: string) => `${redis.replace('FROM paws-top/redis', '$& AS files')}
${steps}
FROM scratch
COPY --from=files / /
WORKDIR /data
EXPOSE 6379
ENTRYPOINT ["docker-entrypoint.sh"]`;
const redis8 = (version: string) => `${redisWithoutVolume('COPY module.so /usr/local/lib/redis/modules/')}
ENV REDIS_VERSION=${version}
CMD ["redis-server"]`;

/** Oracle Linux's slim image has no diffutils. The server only keeps a file open. */
const mysql = (version: string) => `FROM paws-top/base:trixie
RUN rm /usr/bin/cmp /usr/bin/diff
COPY mysqld /usr/local/bin/
COPY pass-through /usr/local/bin/docker-entrypoint.sh
ENV MYSQL_MAJOR=${version} MYSQL_VERSION=${version}.13-1.el9
VOLUME /var/lib/mysql
ENTRYPOINT ["docker-entrypoint.sh"]
CMD ["mysqld"]`;

const bitnami = (base: string, name: string, port: number, volume: string) => `FROM ${base}
USER root
RUN echo 'bitnami:x:1001:0::/:/bin/sh' >> /etc/passwd && install -d -o 1001 ${volume} /opt/bitnami/${name}/etc
COPY pass-through /opt/bitnami/scripts/${name}/entrypoint.sh
COPY bitnami-${name} /opt/bitnami/scripts/${name}/run.sh
ENV BITNAMI_APP_NAME=${name} HOME=/
WORKDIR /
EXPOSE ${port}
USER 1001
ENTRYPOINT ["/opt/bitnami/scripts/${name}/entrypoint.sh"]
CMD ["/opt/bitnami/scripts/${name}/run.sh"]`;

const dockerfiles = {
  'postgres:17': postgres17,
  'postgres:18': postgres(18, '/var/lib/postgresql/18/docker', '/var/lib/postgresql'),
  // These three are built on the official image, and change nothing about its start.
  'postgis/postgis:17-3.5': postgres17,
  'pgvector/pgvector:pg17': postgres17,
  'timescale/timescaledb:latest-pg17': postgres17,
  'timescale/timescaledb-ha:pg17': `FROM paws-top/patroni
USER root
RUN install -d -o postgres /home/postgres /home/postgres/pgdata /home/postgres/pgdata/data
COPY postgres /docker-entrypoint.sh
ENV PGROOT=/home/postgres PGDATA=/home/postgres/pgdata/data PATRONICTL_CONFIG_FILE=
WORKDIR /home/postgres
EXPOSE 5432 8008 8081
STOPSIGNAL SIGINT
USER postgres
ENTRYPOINT ["/docker-entrypoint.sh"]
CMD ["postgres"]`,
  'supabase/postgres:15.8.1.060': `${postgres17}
RUN mkdir -p /etc/postgresql && cd /etc/postgresql && echo 'host all all all scram-sha-256' > pg_hba.conf \\
 && printf '%s\\n' "data_directory = '$PGDATA'" "hba_file = '$PWD/pg_hba.conf'" "listen_addresses = '*'" > postgresql.conf
ENV POSTGRES_USER=supabase_admin POSTGRES_DB=postgres POSTGRES_HOST=/var/run/postgresql
CMD ["postgres", "-D", "/etc/postgresql"]`,
  'bitnamilegacy/postgresql:17': `${bitnami('paws-top/patroni', 'postgresql', 5432, '/bitnami/postgresql')}
VOLUME /bitnami/postgresql`,
  'zalando/spilo-17:4.0-p2': `FROM paws-top/patroni
USER root
RUN install -d -o postgres /home/postgres && ln -s /run/postgres.yml /home/postgres/postgres.yml
COPY spilo /launch.sh
ENV PGHOME=/home/postgres PGDATA=/home/postgres/pgdata/pgroot/data PATRONICTL_CONFIG_FILE=
WORKDIR /home/postgres
EXPOSE 5432 8008 8080
CMD ["/bin/sh", "/launch.sh", "init"]`,
  'redis:7.4': redis,
  'redis:8.12': redis8('8.12.0'),
  'valkey/valkey:8': `${redisWithoutVolume(
    'RUN ln -s /usr/bin/redis-server /usr/local/bin/valkey-server && ln -s /usr/bin/redis-cli /usr/local/bin/valkey-cli',
  )}
ENV VALKEY_VERSION=8
CMD ["valkey-server"]`,
  'mysql:8.0': mysql('8.0'),
  'mysql:8.4': mysql('8.4'),
  'redis/redis-stack-server:7.4.0-v3': `FROM paws-top/redis
USER root
RUN rm -rf /etc/redis
COPY redis-stack /entrypoint.sh
EXPOSE 6379
CMD ["/entrypoint.sh"]`,
  'bitnamilegacy/redis:7.4': bitnami('paws-top/redis', 'redis', 6379, '/bitnami/redis/data'),
  // No shell and no other program. Debian's build needs the C library.
  'coreos/etcd:v3.5.21': `FROM paws-top/etcd AS files
RUN cd / && mkdir -p /tmp/out/usr/local/bin && cp /usr/bin/etcd /usr/bin/etcdctl /tmp/out/usr/local/bin \\
 && cp --parents --dereference $(ldd /usr/bin/etcd | grep -o '/[^ ]*') /tmp/out
FROM scratch
COPY --from=files /tmp/out /
WORKDIR /var/lib/etcd
EXPOSE 2379 2380
CMD ["/usr/local/bin/etcd"]`,
  'haproxy:3.0': `FROM paws-top/proxy
COPY haproxy /usr/local/bin/docker-entrypoint.sh
STOPSIGNAL SIGUSR1
ENTRYPOINT ["docker-entrypoint.sh"]
CMD ["haproxy", "-f", "/usr/local/etc/haproxy/haproxy.cfg"]`,
  'edoburu/pgbouncer:latest': `FROM paws-top/proxy
USER root
RUN rm -rf /etc/pgbouncer && install -d -o postgres /etc/pgbouncer && ln -s /usr/sbin/pgbouncer /usr/bin/pgbouncer
COPY pgbouncer /entrypoint.sh
EXPOSE 5432
USER postgres
ENTRYPOINT ["/entrypoint.sh"]
CMD ["/usr/bin/pgbouncer", "/etc/pgbouncer/pgbouncer.ini"]`,
} as const;

export type PublicImage = keyof typeof dockerfiles;

/** Returns the real image if it is present, from whichever registry, or can be pulled. Otherwise builds its stand-in. */
export async function resolveImage(name: PublicImage): Promise<string> {
  const standIn = `paws-stand-in/${name}`;
  const tags = (await docker.listImages()).flatMap(({ RepoTags }) => RepoTags ?? []);
  const present = tags.find((tag) => tag.replace(/^[^/]*[.:][^/]*\//, '') === name);
  if (present !== undefined) return present;

  // The included stack is built on this image only where a registry is reachable.
  const hasRegistry = tags.includes('debian:trixie-slim');
  if (hasRegistry && !(await execa('docker', ['pull', '--quiet', name], { reject: false })).failed) return name;

  await using context = await mkdtempDisposable(join(tmpdir(), 'paws-top-stand-in-'));
  await cp(join(import.meta.dirname, 'scripts'), context.path, { recursive: true });
  if (dockerfiles[name].includes('module.so')) {
    await ensureDebianPackages('gcc');
    await execa('gcc', ['-shared', '-fPIC', '-nostdlib', '-o', 'module.so', 'module.c'], { cwd: context.path });
  }
  await execa('docker', ['build', '--quiet', '--tag', standIn, '--file', '-', context.path], {
    input: dockerfiles[name],
  });
  return standIn;
}

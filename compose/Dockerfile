# Builds all images of the stack from one base image and Debian packages, on both amd64 and arm64.
# Only classic builder features are used, so old engines and Podman can build it too.
#
# To keep the images small, packages are unpacked in a temporary stage (image/unpack) and copied onto a shared runtime
# layer, which is the base image without its package manager (image/trim).
#
# COPY keeps a file's mode and gives the file to root (Dockerfile reference, "COPY"). After a checkout with a strict
# umask, the images' users could not read it, so chmod follows. The classic builder has no COPY --chmod.
ARG BASE_IMAGE=debian:trixie-slim

FROM ${BASE_IMAGE} AS debian
ENV DEBIAN_FRONTEND=noninteractive
COPY image/apt.conf /etc/apt/apt.conf.d/zz-paws
COPY image/unpack image/trim image/add-release image/require-version /usr/local/sbin/
# Create all users here, so that every image and volume uses the same UIDs. Debian trixie has no PostgreSQL 15.
RUN groupadd --gid 2379 etcd && useradd --uid 2379 --gid 2379 --no-create-home --home-dir /var/lib/etcd etcd \
 && groupadd --gid 5432 postgres && useradd --uid 5432 --gid 5432 --no-create-home --home-dir /var/lib/postgresql postgres \
 && groupadd --gid 6379 redis && useradd --uid 6379 --gid 6379 --no-create-home --home-dir /data redis \
 && groupadd --gid 8080 app && useradd --uid 8080 --gid 8080 --no-create-home --home-dir /app app \
 && add-release bookworm postgresql-15 postgresql-client-15 libicu72 libldap-2.5-0 libllvm14

# Trixie's etcd 3.5.16 skips the login for some requests (CVE-2026-33343, CVE-2026-33413), which 3.5.28 has fixed. Since
# then the list of members needs a login too, which trixie's Patroni 4.0.7 does not send.
FROM debian AS debian-with-forky
RUN add-release forky etcd-server etcd-client patroni

FROM debian AS trimmed
RUN trim

FROM scratch AS runtime
COPY --from=trimmed / /
COPY image/health /usr/local/bin/paws-health
ENV PATH=/usr/local/bin:/usr/bin:/usr/sbin:/bin LANG=C.UTF-8
RUN chmod -R a+rX /usr/local/bin/paws-health

# etcd ---------------------------------------------------------------------------------------------------------------
FROM debian-with-forky AS etcd-files
# The standalone packages keep systemd out. Only data of 3.5.26 or newer may go to etcd 3.6 (etcd.io, "Upgrade etcd from
# v3.5 to v3.6"), and a volume may be older.
RUN unpack etcd-server etcd-client openssl systemd-standalone-sysusers systemd-standalone-tmpfiles \
 && require-version etcd-server 3.5.28 3.6 && rm /out/usr/bin/systemd-*

FROM runtime AS etcd
COPY --from=etcd-files /out /
COPY etcd/ /etc/paws/etcd/
RUN chmod -R a+rX /etc/paws/ && install -d -o etcd -g etcd -m 0700 /var/lib/etcd
ENV ETCDCTL_API=3
USER etcd
VOLUME /var/lib/etcd
CMD ["/etc/paws/etcd/start"]

# Patroni and PostgreSQL 15 --------------------------------------------------------------------------------------------
FROM debian-with-forky AS patroni-files
RUN unpack patroni python3-etcd python3-psycopg2 python3-cdiff postgresql-15 libxml2/bookworm \
 && require-version patroni 4.1.5

FROM runtime AS patroni
COPY --from=patroni-files /out /
COPY patroni/ /etc/patroni/
RUN chmod -R a+rX /etc/patroni/ \
 && install -d -o postgres -g postgres -m 0700 /var/lib/postgresql \
 && install -d -o postgres -g postgres -m 0755 /run/postgresql \
 && python3 -m compileall -q -j 0 /usr/lib/python3*
ENV PATH=/usr/lib/postgresql/15/bin:/usr/local/bin:/usr/bin:/usr/sbin:/bin \
    PATRONICTL_CONFIG_FILE=/etc/patroni/patroni.yml PYTHONDONTWRITEBYTECODE=1 HOME=/var/lib/postgresql
USER postgres
VOLUME /var/lib/postgresql
CMD ["/etc/patroni/start"]

# Redis and Sentinel, which are the same program -----------------------------------------------------------------------
FROM debian AS redis-files
RUN unpack redis-server redis-tools

FROM runtime AS redis
COPY --from=redis-files /out /
COPY redis/ /etc/paws/redis/
COPY sentinel/ /etc/paws/sentinel/
RUN chmod -R a+rX /etc/paws/ && install -d -o redis -g redis -m 0700 /data
USER redis
VOLUME /data
WORKDIR /data
CMD ["/etc/paws/redis/start"]

# The application ------------------------------------------------------------------------------------------------------
FROM debian AS node-files
RUN unpack nodejs

FROM runtime AS backend
COPY --from=node-files /out /
COPY backend/dist/server.mjs /app/server.mjs
RUN chmod -R a+rX /app/
USER app
WORKDIR /app
CMD ["node", "--max-old-space-size=64", "server.mjs"]

# HAProxy and PgBouncer, between applications and the database ---------------------------------------------------------
FROM debian AS proxy-files
RUN unpack haproxy pgbouncer

FROM runtime AS proxy
COPY --from=proxy-files /out /
COPY proxy/ /etc/paws/proxy/
RUN chmod -R a+rX /etc/paws/
USER app
CMD ["haproxy", "-W", "-db", "-f", "/etc/paws/proxy/haproxy.cfg"]

# Network tools that drills run in a temporary container in a member's network namespace, to inject faults -------------
FROM debian AS nettools-files
RUN unpack iptables iproute2

FROM runtime AS nettools
COPY --from=nettools-files /out /

# The relay that paws-top attaches to a client, in that client's network namespace -------------------------------------
FROM runtime AS relay
COPY --from=node-files /out /
COPY --from=nettools-files /out /

# Prometheus and its exporters (observe.yaml). Keep last: the classic builder builds every stage before its target -----
FROM debian AS observe-files
RUN unpack prometheus prometheus-postgres-exporter prometheus-redis-exporter prometheus-pgbouncer-exporter

FROM runtime AS observe
COPY --from=observe-files /out /
COPY observe/ /etc/paws/observe/
RUN chmod -R a+rX /etc/paws/ && install -d -o app -g app -m 0700 /data
USER app
WORKDIR /etc/paws/observe

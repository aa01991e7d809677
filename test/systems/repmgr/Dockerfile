# Adds Debian 12's repmgr to the stack's image, whose PostgreSQL is from that release too.
ARG BASE_IMAGE=debian:trixie-slim
FROM ${BASE_IMAGE} AS files
COPY image/apt.conf /etc/apt/apt.conf.d/zz-paws
COPY image/add-release /usr/local/sbin/
RUN add-release bookworm && cd /tmp && apt-get download postgresql-15-repmgr && dpkg -x ./*.deb /out

FROM paws-top/patroni
COPY --from=files /out/usr/lib/postgresql/ /usr/lib/postgresql/
COPY --from=files /out/usr/share/postgresql/ /usr/share/postgresql/

# Adds Debian 12's Patroni to the stack's image. It is pure Python, and its dependencies are already installed.
ARG BASE_IMAGE=debian:trixie-slim
FROM ${BASE_IMAGE} AS files
COPY image/apt.conf /etc/apt/apt.conf.d/zz-paws
COPY image/add-release /usr/local/sbin/
RUN add-release bookworm && cd /tmp && apt-get download patroni/bookworm && dpkg -x patroni_*.deb /out

FROM paws-top/patroni
USER root
RUN rm -r /usr/lib/python3/dist-packages/patroni
COPY --from=files /out/usr/lib/python3/ /usr/lib/python3/
USER postgres

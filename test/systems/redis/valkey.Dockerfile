# Adds Debian's Valkey to the stack's image.
ARG BASE_IMAGE=debian:trixie-slim
FROM ${BASE_IMAGE} AS files
ENV DEBIAN_FRONTEND=noninteractive
COPY image/apt.conf /etc/apt/apt.conf.d/zz-paws
COPY image/unpack /usr/local/sbin/
RUN apt-get update && unpack valkey-server valkey-tools

FROM paws-top/redis
COPY --from=files /out /

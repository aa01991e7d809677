# Adds Debian 12's Redis, and Valkey, to the stack's image.
ARG BASE_IMAGE=debian:trixie-slim
FROM ${BASE_IMAGE} AS files
ENV DEBIAN_FRONTEND=noninteractive
COPY image/apt.conf /etc/apt/apt.conf.d/zz-paws
COPY image/unpack image/add-bookworm /usr/local/sbin/
ARG PACKAGES
RUN add-bookworm && apt-get update && unpack $PACKAGES

FROM paws-top/redis
COPY --from=files /out /

# Adds the client libraries of Patroni's other DCSs to the stack's image. They are pure Python.
ARG BASE_IMAGE=debian:trixie-slim
FROM ${BASE_IMAGE} AS files
COPY image/apt.conf /etc/apt/apt.conf.d/zz-paws
RUN apt-get update && cd /tmp \
 && apt-get download python3-pysyncobj python3-kazoo python3-six python3-consul \
      python3-requests python3-certifi python3-idna python3-charset-normalizer ca-certificates \
 && for package in *.deb; do dpkg -x "$package" /out; done \
 && cat /out/usr/share/ca-certificates/mozilla/* > /out/ca-certificates.crt

FROM paws-top/patroni
COPY --from=files /out/usr/lib/python3/ /usr/lib/python3/
# Consul's client cannot be imported without this file.
COPY --from=files /out/ca-certificates.crt /etc/ssl/certs/

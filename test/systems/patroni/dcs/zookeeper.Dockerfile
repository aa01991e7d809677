ARG BASE_IMAGE=debian:trixie-slim
FROM ${BASE_IMAGE}
ENV DEBIAN_FRONTEND=noninteractive
COPY image/apt.conf /etc/apt/apt.conf.d/zz-paws
# The Java runtime's package expects the folder for manual pages, which slim images lack.
RUN mkdir -p /usr/share/man/man1 && apt-get update && apt-get install -y --no-install-recommends zookeeper
HEALTHCHECK --interval=2s --retries=60 CMD ["bash", "-c", "exec 3<>/dev/tcp/127.0.0.1/2181 && echo srvr >&3 && grep -q Mode <&3"]
CMD ["java", "-Xmx64m", "-XX:TieredStopAtLevel=1", "-Dzookeeper.admin.enableServer=false", \
     "-cp", "/usr/share/java/zookeeper.jar", "org.apache.zookeeper.server.ZooKeeperServerMain", "2181", "/tmp", "2000"]

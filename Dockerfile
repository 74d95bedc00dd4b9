# The image of hdfsd. docs/users/containers.md explains its use.

FROM rust:1.100-slim-bookworm AS build
RUN apt-get update && apt-get install -y --no-install-recommends ca-certificates python3-venv
WORKDIR /source
COPY . .
# HDFSD_NATIVE=1 makes the build fail if the extension can't be compiled.
RUN sed -n 's/ \\$//; /==/p' requirements.lock > /tmp/versions.txt \
    && scripts/from-conda-forge /opt/hdfsd "python=$(cat .python-version)" pip \
    && HDFSD_NATIVE=1 /opt/hdfsd/bin/pip install --no-cache-dir -c /tmp/versions.txt '.[s3]'

FROM debian:bookworm-slim
RUN apt-get update && apt-get install -y --no-install-recommends ca-certificates curl tini \
    && rm -rf /var/lib/apt/lists/*
COPY --from=build /opt/hdfsd /opt/hdfsd
COPY container/hdfsd-entrypoint container/hdfsd-healthcheck /usr/local/bin/
# The links in /etc/hadoop let commands find the local cluster, if the container runs one.
RUN useradd --uid 1000 --user-group --home-dir /data hdfs \
    && install -d -o hdfs -g hdfs /data \
    && mkdir /etc/hadoop \
    && ln -s /data/hdfsd-cluster/conf/core-site.xml /data/hdfsd-cluster/conf/hdfs-site.xml /etc/hadoop \
    && for name in hdfsd hdfs hadoop; do ln -s /opt/hdfsd/bin/hdfsd /usr/local/bin/$name; done

ENV HADOOP_CONF_DIR=/etc/hadoop HDFSD_ADVERTISE=localhost HDFSD_CODE_DIR=off LANG=C.UTF-8
USER 1000:1000
WORKDIR /data
VOLUME /data
# These are the two NameNodes and three DataNodes of the local cluster.
EXPOSE 8020 8030 9870 9880 9864 9866 9867 9874 9876 9877 9884 9886 9887
HEALTHCHECK --interval=5s --timeout=20s --start-period=60s CMD ["hdfsd-healthcheck"]
ENTRYPOINT ["tini", "-g", "--", "hdfsd-entrypoint"]
# Unlike sh, bash passes on variables with names such as HDFS-SITE.XML_dfs.replication.
CMD ["bash", "-c", "exec hdfsd cluster up --foreground --faults --standard-ports --bind 0.0.0.0 --advertise \"$HDFSD_ADVERTISE\""]

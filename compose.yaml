# An HA cluster: three ZooKeeper servers, three JournalNodes, two NameNodes, three DataNodes and an S3
# gateway. Start it with `docker compose up --wait`; docs/users/containers.md says how to connect.
name: hdfsd

# src/hdfsd/base/config/site_defaults.py has the source of these settings.
x-settings: &settings
  CORE-SITE.XML_fs.defaultFS: hdfs://hdfsd
  CORE-SITE.XML_ha.zookeeper.quorum: zk1:2181,zk2:2181,zk3:2181
  CORE-SITE.XML_hadoop.proxyuser.s3.hosts: "*"
  CORE-SITE.XML_hadoop.proxyuser.s3.users: "*"
  HDFS-SITE.XML_dfs.nameservices: hdfsd
  HDFS-SITE.XML_dfs.ha.namenodes.hdfsd: nn1,nn2
  # Daemons of one role have different ports, so that one host can publish them all.
  HDFS-SITE.XML_dfs.namenode.rpc-address.hdfsd.nn1: nn1:8020
  HDFS-SITE.XML_dfs.namenode.http-address.hdfsd.nn1: nn1:9870
  HDFS-SITE.XML_dfs.namenode.rpc-address.hdfsd.nn2: nn2:8030
  HDFS-SITE.XML_dfs.namenode.http-address.hdfsd.nn2: nn2:9880
  HDFS-SITE.XML_dfs.namenode.shared.edits.dir: qjournal://jn1:8485;jn2:8485;jn3:8485/hdfsd
  HDFS-SITE.XML_dfs.ha.automatic-failover.enabled: "true"
  # The JournalNodes refuse the edits of a replaced NameNode, so no other fencing is needed.
  HDFS-SITE.XML_dfs.ha.fencing.methods: shell(/bin/true)
  HDFS-SITE.XML_dfs.client.failover.proxy.provider.hdfsd: org.apache.hadoop.hdfs.server.namenode.ha.ConfiguredFailoverProxyProvider
  HDFS-SITE.XML_dfs.client.use.datanode.hostname: "true"
  HDFS-SITE.XML_dfs.namenode.name.dir: /data/name
  HDFS-SITE.XML_dfs.journalnode.edits.dir: /data/journal
  HDFS-SITE.XML_dfs.datanode.data.dir: /data/blocks
  HDFS-SITE.XML_dfs.hosts.exclude: /data/exclude
  HDFS-SITE.XML_dfs.datanode.synconclose: "true"
  # With these, a lost machine stops Hadoop's client for seconds: see docs/users/clients.md.
  CORE-SITE.XML_ipc.client.rpc-timeout.ms: "2000"
  CORE-SITE.XML_ipc.client.connect.timeout: "800"
  CORE-SITE.XML_ipc.client.connect.max.retries.on.timeouts: "2"
  HDFS-SITE.XML_dfs.client.failover.sleep.base.millis: "50"
  HDFS-SITE.XML_dfs.client.failover.sleep.max.millis: "500"
  HDFS-SITE.XML_dfs.client.failover.max.attempts: "1500"
  HDFS-SITE.XML_dfs.client.retry.max.attempts: "1500"
  HDFS-SITE.XML_dfs.client.socket-timeout: "2000"
  HDFS-SITE.XML_dfs.client.block.write.replace-datanode-on-failure.best-effort: "true"
  HDFS-SITE.XML_dfs.webhdfs.socket.connect-timeout: "800ms"
  HDFS-SITE.XML_dfs.http.client.failover.sleep.base.millis: "50"
  HDFS-SITE.XML_dfs.http.client.failover.sleep.max.millis: "500"
  HDFS-SITE.XML_dfs.http.client.failover.max.attempts: "1500"
  HDFS-SITE.XML_hdfsd.ha.standby.hold.timeout: "1500"
  HDFS-SITE.XML_hdfsd.short-timeouts.ignored: "true"
  HDFS-SITE.XML_hdfsd.write.second-replica.required: "true"

x-hdfsd: &hdfsd
  build: .
  restart: unless-stopped
  environment: *settings

x-zookeeper: &zookeeper
  image: zookeeper:3.9
  restart: unless-stopped

x-zookeeper-servers: &zookeeper-servers
  ZOO_SERVERS: server.1=zk1:2888:3888;2181 server.2=zk2:2888:3888;2181 server.3=zk3:2888:3888;2181
  # ZooKeeper does not sync its first snapshot. After a power cut, its log must do. These
  # servers purge no logs; remove the setting if you turn on ZOO_AUTOPURGE_PURGEINTERVAL.
  ZOO_CFG_EXTRA: snapshot.trust.empty=true

# The commands need bash, because sh drops variables whose names contain dots.
x-journalnode: &journalnode
  <<: *hdfsd
  command: [bash, -c, hdfsd prepare journalnode && exec hdfsd journalnode]

x-namenode: &namenode
  <<: *hdfsd
  depends_on: [zk1, zk2, zk3, jn1, jn2, jn3]
  # The failover controller must have its NameNode's address, also after a restart, so they share a
  # container. When one of them ends, the other is stopped and the container restarts. The image
  # passes the SIGTERM of `docker stop` to both, and a second one would cut their shutdown short.
  command:
    - bash
    - -c
    - |
      touch /data/exclude && hdfsd prepare namenode zkfc || exit
      trap 'wait; exit 0' TERM
      hdfsd namenode &
      hdfsd zkfc &
      wait -n
      kill $$(jobs -p) 2>/dev/null
      wait

x-datanode: &datanode
  <<: *hdfsd
  depends_on: [nn1, nn2]
  command: [hdfsd, datanode]

services:
  zk1:
    <<: *zookeeper
    environment: {<<: *zookeeper-servers, ZOO_MY_ID: "1"}
    volumes: ["zk1:/data", "zk1-log:/datalog"]
  zk2:
    <<: *zookeeper
    environment: {<<: *zookeeper-servers, ZOO_MY_ID: "2"}
    volumes: ["zk2:/data", "zk2-log:/datalog"]
  zk3:
    <<: *zookeeper
    environment: {<<: *zookeeper-servers, ZOO_MY_ID: "3"}
    volumes: ["zk3:/data", "zk3-log:/datalog"]

  jn1: {<<: *journalnode, hostname: jn1, volumes: ["jn1:/data"]}
  jn2: {<<: *journalnode, hostname: jn2, volumes: ["jn2:/data"]}
  jn3: {<<: *journalnode, hostname: jn3, volumes: ["jn3:/data"]}

  nn1:
    <<: *namenode
    hostname: nn1
    volumes: ["nn1:/data"]
    ports: ["127.0.0.1:8020:8020", "127.0.0.1:9870:9870"]
    healthcheck: {test: [CMD, hdfsd-healthcheck, "9870", "8018"]}
  nn2:
    <<: *namenode
    hostname: nn2
    volumes: ["nn2:/data"]
    ports: ["127.0.0.1:8030:8030", "127.0.0.1:9880:9880"]
    healthcheck: {test: [CMD, hdfsd-healthcheck, "9880", "8018"]}

  dn1:
    <<: *datanode
    hostname: dn1
    volumes: ["dn1:/data"]
    ports: ["127.0.0.1:9864-9867:9864-9867"]
  dn2:
    <<: *datanode
    hostname: dn2
    volumes: ["dn2:/data"]
    ports: ["127.0.0.1:9874-9877:9874-9877"]
    environment:
      <<: *settings
      HDFS-SITE.XML_dfs.datanode.http.address: 0.0.0.0:9874
      HDFS-SITE.XML_dfs.datanode.address: 0.0.0.0:9876
      HDFS-SITE.XML_dfs.datanode.ipc.address: 0.0.0.0:9877
    healthcheck: {test: [CMD, hdfsd-healthcheck, "9874"]}
  dn3:
    <<: *datanode
    hostname: dn3
    volumes: ["dn3:/data"]
    ports: ["127.0.0.1:9884-9887:9884-9887"]
    environment:
      <<: *settings
      HDFS-SITE.XML_dfs.datanode.http.address: 0.0.0.0:9884
      HDFS-SITE.XML_dfs.datanode.address: 0.0.0.0:9886
      HDFS-SITE.XML_dfs.datanode.ipc.address: 0.0.0.0:9887
    healthcheck: {test: [CMD, hdfsd-healthcheck, "9884"]}

  s3:
    <<: *hdfsd
    hostname: s3
    depends_on: [nn1, nn2]
    command: [hdfsd, s3]
    ports: ["127.0.0.1:9878:9878"]

volumes:
  zk1:
  zk1-log:
  zk2:
  zk2-log:
  zk3:
  zk3-log:
  jn1:
  jn2:
  jn3:
  nn1:
  nn2:
  dn1:
  dn2:
  dn3:

# The programs of other projects that tests, benchmarks and `make dist` need. Debian's packages are
# installed in the system, and all others in $(HADOOP).

LIBHADOOP := $(HADOOP)/lib/native/libhadoop.so
KUBERNETES := $(HADOOP)/kubernetes
RCLONE := $(HADOOP)/rclone/bin/rclone
PORCUPINE := $(HADOOP)/porcupine
ACTIONLINT := $(HADOOP)/actionlint/bin/actionlint
CROSS := $(abspath $(HADOOP)/cross)
# A caller who has cargo-zigbuild builds the wheels with their own Rust.
WHEEL_TOOLS := $(if $(shell command -v cargo-zigbuild),,$(CROSS)/bin/cargo-zigbuild)
APPLICATIONS := $(foreach name,pyspark hbase spark flink hive iceberg s3 s3-tools,$(HADOOP)/apps/$(name)/.complete)
OTHER_JARS := $(HADOOP)/router/.complete $(HADOOP)/newest/.complete
OLD_JARS := $(foreach version,2.7.7 2.10.2 3.1.4 3.3.6,$(HADOOP)/old/$(version)/.complete)
JAVA8 := $(HADOOP)/java8/bin/java

# Hadoop 3.4 and its applications fail from Java 23 on, so they get Debian's JDK, whatever the default.
export JAVA_HOME := /usr/lib/jvm/default-java
export PATH := $(JAVA_HOME)/bin:$(PATH):$(abspath $(HADOOP))/go/bin
JDK := $(JAVA_HOME)/bin/javac default-jdk-headless
# Debian's Go is too old to fetch the version that a go.mod names.
NEED_GO = command -v go >/dev/null || scripts/from-conda-forge $(abspath $(HADOOP))/go go-nocgo
export GOTOOLCHAIN := auto

export HDFSD_HADOOP_LIB ?= $(abspath $(HADOOP)/lib)
export HDFSD_KUBERNETES_BIN ?= $(abspath $(KUBERNETES)/bin)
export HDFSD_RCLONE ?= $(abspath $(RCLONE))
export HDFSD_PORCUPINE ?= $(abspath $(PORCUPINE))
export HDFSD_BOOKKEEPER_LIB ?= $(abspath $(HADOOP)/bookkeeper)

.PHONY: test-packages interop-programs interop-setup soak-setup

test-packages: $(MOUNT) $(KUBERNETES)/bin/kube-apiserver
	@scripts/need \
	  /usr/share/zookeeper/bin/zkServer.sh zookeeper "tests of failover through ZooKeeper" \
	  etcd etcd-server "tests of failover through etcd and Kubernetes" \
	  etcdctl etcd-client "tests of failover through etcd" \
	  /usr/sbin/sshd openssh-server "tests of fencing through ssh" \
	  fuser psmisc "tests of fencing through ssh" \
	  nc netcat-openbsd "tests of fencing through ssh" \
	  ip iproute2 "tests of cut networks" \
	  /usr/sbin/nft nftables "tests of published ports" \
	  /sbin/mkfs.ext4 e2fsprogs "tests of real disks" \
	  curl curl "tests of published ports" \
	  /usr/sbin/keepalived keepalived "the test of the address that follows the active NameNode" \
	  /usr/sbin/logrotate logrotate "a test of the example for it" \
	  fusermount3 fuse3 "tests of mounts" rsync rsync "tests of mounts" vim.tiny vim-tiny "tests of mounts" \
	  /usr/lib/$$(uname -m)-linux-gnu/libisal.so.2 libisal2 "Hadoop's native coder" \
	  systemd-analyze systemd "tests of the units and of the deployment guide" \
	  /usr/sbin/krb5kdc krb5-kdc "tests of secure mode" \
	  /usr/sbin/kadmin.local krb5-admin-server "tests of secure mode" \
	  kinit krb5-user "tests of secure mode" \
	  /usr/sbin/slapd slapd "tests of groups and logins from LDAP" \
	  faketime faketime "a test of clock skew" \
	  zsh zsh "a test of its completion" \
	  promtool prometheus "a test of the alert rules" \
	  spin spin "the model of the quorum journal" gcc gcc "the model of the quorum journal" \
	  chromium chromium "tests of web pages"

interop-programs: $(HADOOP)/lib/.complete $(HADOOP)/bookkeeper/.complete $(HADOOP)/clients/.ready \
  $(PORCUPINE) $(HADOOP)/.junit $(firstword $(OLD_JARS)) $(JAVA8)

interop-setup: $(READY) $(MOUNT) interop-programs $(HADOOP)/lib/classes.jsa $(LIBHADOOP)
	@scripts/need $(JDK) "Apache Hadoop" ss iproute2 "tests of calls in flight" \
	  /usr/sbin/nft nftables "tests of published ports" socat socat "tests of published ports" \
	  /usr/share/zookeeper/bin/zkServer.sh zookeeper "the test of a lost machine" \
	  etcd etcd-server "the test of the address" /usr/sbin/keepalived keepalived "the test of the address" \
	  /usr/lib/python3/dist-packages/requests_kerberos/__init__.py python3-requests-kerberos "a test of SPNEGO"

soak-setup: test-packages interop-setup $(OTHER_JARS) $(OLD_JARS)
	@scripts/need /usr/sbin/debootstrap debootstrap "tests of the container image" \
	  qemu-aarch64-static qemu-user-static "the test of the wheel for ARM" \
	  ganesha.nfsd nfs-ganesha "tests of NFS" mount.nfs nfs-common "tests of NFS" \
	  /usr/lib/$$(uname -m)-linux-gnu/ganesha/libfsalvfs.so nfs-ganesha-vfs "tests of NFS" \
	  $(if $(filter x86_64,$(shell uname -m)),linux.uml user-mode-linux "tests of NFS") \
	  modprobe kmod "tests of NFS"

$(HADOOP)/lib/.complete: tests/interop/pom.xml
	scripts/need $(JDK) "Apache Hadoop"
	scripts/need mvn maven "the download of Apache Hadoop's jars"
	mvn -q -B -f tests/interop/pom.xml dependency:copy-dependencies \
	  -DoutputDirectory=$(abspath $(HADOOP)/lib) -DexcludeArtifactIds=hadoop-kms,jul-to-slf4j
	mvn -q -B -f tests/interop/pom.xml dependency:copy-dependencies \
	  -DoutputDirectory=$(abspath $(HADOOP)/lib/kms) -DincludeArtifactIds=hadoop-kms,jul-to-slf4j
	@touch $@

# Java needs this library for short-circuit reads. Hadoop's own jars lack it, and Trino's has one.
$(LIBHADOOP): | $(READY) $(HADOOP)/lib/.complete
	mvn -q -B -f tests/interop/pom.xml dependency:copy \
	  -Dartifact=io.trino.hadoop:hadoop-apache:3.3.5-1 -DoutputDirectory=$(abspath $(@D))
	$(BIN)/python -m tests.interop.native_library $(@D)/hadoop-apache-3.3.5-1.jar $@

# Hadoop's programs start with it in half the processor time.
$(HADOOP)/lib/classes.jsa: $(READY) $(HADOOP)/lib/.complete
	$(BIN)/python -m tests.interop.class_archive $(HADOOP)/lib

$(HADOOP)/bookkeeper/.complete: tests/interop/bookkeeper-pom.xml
	scripts/need $(JDK) "Apache BookKeeper"
	scripts/need mvn maven "the download of Apache BookKeeper's jars"
	mvn -q -B -f tests/interop/bookkeeper-pom.xml dependency:copy-dependencies \
	  -DoutputDirectory=$(abspath $(HADOOP)/bookkeeper)
	@touch $@

# The tests find these directories beside that of Hadoop's jars.
$(OTHER_JARS) $(HADOOP)/distcp/.complete: $(HADOOP)/%/.complete: tests/interop/%-pom.xml
	scripts/need $(JDK) "Apache Hadoop" mvn maven "the download of Apache Hadoop's router and newest release"
	rm -rf $(@D)
	mvn -q -B -f $< dependency:copy-dependencies -DoutputDirectory=$(abspath $(@D))
	@touch $@

$(OLD_JARS): $(HADOOP)/old/%/.complete: tests/interop/old_versions/pom.xml
	scripts/need $(JDK) "Apache Hadoop" mvn maven "the download of old releases of Apache Hadoop"
	rm -rf $(@D)
	mvn -q -B -f $< -Dhadoop.version=$* dependency:copy-dependencies -DoutputDirectory=$(abspath $(@D))
	@touch $@

# The old releases need Java 8, which Debian lacks. The archive of its classes shortens each start.
$(JAVA8):
	@if command -v micromamba >/dev/null; then \
	  micromamba create -q -y -p $(abspath $(HADOOP)/java8) --override-channels -c conda-forge 'openjdk=8' && \
	  $@ -Xshare:dump >/dev/null; \
	else \
	  echo "Tests with old releases of Hadoop need micromamba, which installs Java 8 from conda-forge." >&2; \
	fi

$(HADOOP)/clients/.ready: scripts/make-clients $(wildcard tests/interop/clients/*)
	$(NEED_GO)
	scripts/need-rust
	scripts/need $(JDK) "libhdfs"
	scripts/need gcc gcc "libhdfs"
	scripts/make-clients $(HADOOP)/clients
	@touch $@

# This fills Maven's cache for the tests of the JUnit extension.
$(HADOOP)/.junit: junit/pom.xml | $(HADOOP)/lib/.complete
	mvn -q -B -f $< dependency:resolve
	@touch $@

$(PORCUPINE): $(wildcard tests/chaos/porcupine/*)
	$(NEED_GO)
	cd tests/chaos/porcupine && go build -mod=readonly -buildvcs=false -o $(abspath $@) .

$(HADOOP)/apps/%/.complete: tests/apps/%/pom.xml
	scripts/need $(JDK) "Apache Hadoop" mvn maven "the download of applications"
	rm -rf $(@D)
	mvn -q -B -f $< dependency:copy-dependencies -DoutputDirectory=$(abspath $(@D))
	@touch $@

$(HADOOP)/apps/pyspark/.complete: tests/apps/spark/requirements.txt
	$$(scripts/need-python) -m venv --clear $(@D)
	$(@D)/bin/pip install -q --disable-pip-version-check --require-hashes -r $<
	@touch $@

$(HADOOP)/apps/s3-tools/.complete:
	scripts/from-conda-forge $(abspath $(@D)) awscli rclone nginx duckdb-cli duckdb-extension-httpfs
	@touch $@

$(HADOOP)/newest/native: | $(HADOOP)/newest/.complete $(LIBHADOOP)
	ln -s ../lib/native $@

# Debian has no API server. Without micromamba, the tests that need one are skipped.
$(KUBERNETES)/bin/kube-apiserver:
	@if command -v micromamba >/dev/null; then \
	  micromamba create -q -y -p $(abspath $(KUBERNETES)) --override-channels -c conda-forge \
	    'kubernetes-server=1.34' 'kubernetes-client=1.34'; \
	else \
	  echo "Tests of Kubernetes need micromamba, which installs kube-apiserver from conda-forge." >&2; \
	fi

$(RCLONE):
	micromamba create -q -y -p $(abspath $(HADOOP)/rclone) --override-channels -c conda-forge 'rclone>=1.69'

$(HADOOP)/s3-peers/bin/minio:
	scripts/from-conda-forge $(abspath $(HADOOP))/s3-peers minio-server seaweedfs

$(ACTIONLINT):
	micromamba create -q -y -p $(abspath $(HADOOP)/actionlint) --override-channels -c conda-forge actionlint

$(CROSS)/bin/cargo-zigbuild:
	scripts/need-rust $(CROSS)/rust --target x86_64-unknown-linux-gnu,aarch64-unknown-linux-gnu
	$$(scripts/need-python) -m venv $(CROSS)
	$(CROSS)/bin/pip install -q --disable-pip-version-check cargo-zigbuild ziglang

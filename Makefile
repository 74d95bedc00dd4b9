# The first target that runs creates .venv from requirements.lock.
# To use another interpreter: make PYTHON=python3.12 ...; another environment: make VENV=/path ...

VENV ?= .venv
HADOOP ?= .hadoop
LIBHADOOP := $(HADOOP)/lib/native/libhadoop.so
KUBERNETES := $(HADOOP)/kubernetes
RCLONE := $(HADOOP)/rclone/bin/rclone
PORCUPINE := $(HADOOP)/porcupine
ACTIONLINT := $(HADOOP)/actionlint/bin/actionlint
CROSS := $(abspath $(HADOOP)/cross)
# A caller who has cargo-zigbuild builds the wheels with their own Rust.
WHEEL_TOOLS := $(if $(shell command -v cargo-zigbuild),,$(CROSS)/bin/cargo-zigbuild)
BIN := $(VENV)/bin
READY := $(VENV)/.ready
MOUNT := $(VENV)/.mount
# With REPORTS, each target writes a JUnit report into that directory.
# With BASETEMP, each target keeps its temporary files in a folder of that directory.
# With PROCESSES, pytest gets that number of workers; with 0 it runs the tests itself.
JOB = $(subst /,-,$@)$(PART)
PYTEST = $(BIN)/python -m pytest \
  $(if $(REPORTS),-p tests.support.cpu_times --junitxml=$(REPORTS)/$(JOB).xml) \
  $(if $(BASETEMP),--basetemp=$(BASETEMP)/$(shell echo $(JOB) | cksum | cut -c 1-6))
TEST_FOLDERS := bench/tests tests
# The files that use a marker. Every worker would otherwise collect all tests, only to drop most.
marked = $(sort $(shell grep -srlE --include='test_*.py' 'mark\.$(1)\b|\b$(1)_after\b' $(TEST_FOLDERS)))
# All tests of a file run in one worker, and files start in the order of tests/conftest.py.
SPREAD := --dist loadfile --no-loadscope-reorder
# Tests of clusters mostly wait, so there are more of them at a time than processors.
WORKERS ?= $(or $(PROCESSES),$(shell expr 2 \* $$(nproc)))
INTEROP_WORKERS ?= $(or $(PROCESSES),$(shell expr 1 + $$(nproc)))
# `make test` runs these tests, except the files that use the marker `slow`, and `make test-rest`
# runs all others. The quick ones need only what `scripts/make-venv --quick` installs.
QUICK := $(addprefix tests/,system/failover/test_failover.py golden scenarios fuzz \
  $(addprefix unit/,base client failover journal namenode/blocks namenode/namespace \
  namenode/standby protocol/rpc protocol/transfer protocol/wire tools/balancing tools/migration))
QUICK_FILES = $(filter-out $(call marked,slow),$(shell find $(QUICK) -name 'test_*.py' | sort))
ORDINARY := -m "not (interop or apps or chaos or sim or soak or planted)"
FIRST_SEED ?= 0
SEEDS ?= 10000
CI_SEEDS ?= 1500
PAIRS ?= all
JOURNAL_SEEDS ?= 10000
MAJORITY_SEEDS ?= 1000
MEMBER_SEEDS ?= 2000
CLUSTER_MEMBER_SEEDS ?= 500
MACHINE_SEEDS ?= 1000
BLOCK_SEEDS ?= 20000
PIPELINE_SEEDS ?= 300
CAMPAIGN_SEEDS ?= 2000
HISTORIES ?= 1000
SWAP_SEEDS ?= 30
FUZZ ?= 30
FUZZ_SEED ?= 0
CHAOS ?= 600
SEED ?= 1
MINUTES ?= 45
SOAK_SEED ?= $(shell shuf -n 1 -i 1000000-999999999)
SOAK_PYTEST = HDFSD_SOAK_SEED=$(or $(HDFSD_SOAK_SEED),$(SOAK_SEED)) $(PYTEST) --timeout 3000
PLANTED_FILES = $(sort $(call marked,planted) $(call marked,sim))
PYTHON_CLUSTER_TESTS := tests/system/failover/test_failover.py tests/system/clients/test_hdfs_native.py
PYTHON_TESTS := $(addprefix tests/unit/,protocol/wire protocol/rpc namenode journal datanode) \
  tests/golden tests/formats tests/system/failover/test_failover.py
MUTANTS ?= 200
APPS ?= tests/apps
APPLICATIONS := $(foreach name,pyspark hbase spark flink hive iceberg,$(HADOOP)/apps/$(name)/.complete)
OTHER_JARS := $(HADOOP)/router/.complete $(HADOOP)/newest/.complete
OLD_JARS := $(foreach version,2.7.7 2.10.2 3.1.4 3.3.6,$(HADOOP)/old/$(version)/.complete)
JAVA8 := $(HADOOP)/java8/bin/java
CONDA_PYTHONS ?= 3.11 3.14
DIST ?= dist
INTO ?= $(HOME)/hdfsd-env
SITE ?= build/site
COMPILED ?= .compiled
BENCH_VENV ?= .bench
BENCH_PYTHON = env -u PYTHONPATH HDFSD_HADOOP_LIB=$(BENCH_LIB) $(BENCH_VENV)/bin/python
EXPERIMENTS := $(subst _,-,$(patsubst bench/experiments/%.py,bench-%,$(wildcard bench/experiments/[a-z]*.py)))

# Without compiled modules each of the many processes that tests start would compile the package.
unexport PYTHONDONTWRITEBYTECODE
# Benchmarks compare with the newest Hadoop, unless the caller names other jars.
BENCH_LIB := $(or $(HDFSD_HADOOP_LIB),$(abspath $(HADOOP)/newest))
export HDFSD_HADOOP_LIB ?= $(abspath $(HADOOP)/lib)
export HDFSD_KUBERNETES_BIN ?= $(abspath $(KUBERNETES)/bin)
export HDFSD_RCLONE ?= $(abspath $(RCLONE))
export HDFSD_PORCUPINE ?= $(abspath $(PORCUPINE))
export HDFSD_BOOKKEEPER_LIB ?= $(abspath $(HADOOP)/bookkeeper)

.PHONY: help install setup lint lint-rust lint-workflow check test test-rest test-all test-packages \
  test-sim test-planted test-python test-python-cluster test-conda \
  test-soak test-soak-parts soak sim sim-part sim-blocks sim-pipelines sim-journal sim-quiet sim-members sim-machines sim-pairs sim-remember fuzz chaos histories swaps interop interop-setup apps \
  campaigns campaign-coverage mutants soak-setup interop-programs \
  compiled test-compiled dist wheels deb bench bench-check bench-slopes bench-journal $(EXPERIMENTS) demo docs site \
  bench-outages bench-repairs bench-failover bench-lock-outages bench-checkpoint bench-journal-kinds \
  bench-observers bench-shell bench-soak bench-datanode-start bench-datanode-memory dense-packages lock clean

help:
	@echo "Every day:"
	@echo "make install  install hdfsd with its native extension in the environment INTO=$(INTO)"
	@echo "make demo     start a local cluster, write a file, kill the active NameNode, read the file"
	@echo "make check    format, lint, types, imports, style and unit tests"
	@echo "make test     quick unit tests, and a real cluster through failovers (needs no root)"
	@echo "make test-all the same and all other unit and system tests (installs ZooKeeper, Kerberos and more)"
	@echo "make interop  tests with Apache Hadoop (downloads its jars, needs Java)"
	@echo "make docs     write the generated pages under docs/"
	@echo
	@echo "Before a release:"
	@echo "make release-check  everything that .ci/run leaves out; it continues from $(RELEASE_TABLE)"
	@echo "                    (some parts: PARTS='fuzz seeds/% tests/system/%')"
	@echo "make release-status lists each part as passed, failed, older or missing"
	@echo
	@echo "Further tests:"
	@echo "make test-rest    the part of test-all that make test leaves out"
	@echo "make test-sim tests of the simulator: chosen seeds, and those that find the planted bugs"
	@echo "make test-planted plants each bug, which the simulator or a model must find"
	@echo "make mutants  MUTANTS=$(MUTANTS) random changes of the product, which tests must notice (SOAK_SEED= repeats a run)"
	@echo "make soak     the long campaigns, with fresh seeds, for MINUTES=$(MINUTES) (SOAK_SEED= repeats a run)"
	@echo "make test-soak    the tests that are too long for the gate; PART=N runs one folder of them"
	@echo "make test-soak-parts  prints the numbers of these folders"
	@echo "make sim-remember records the seeds that find the planted bugs, for test-sim"
	@echo "make sim      SEEDS=$(SEEDS) seeds of a simulated cluster with all causes of failovers"
	@echo "make sim-part     CI_SEEDS=$(CI_SEEDS) of these seeds"
	@echo "make sim-blocks   BLOCK_SEEDS=$(BLOCK_SEEDS) seeds with DataNodes, writers and readers"
	@echo "make sim-pipelines PIPELINE_SEEDS=$(PIPELINE_SEEDS) seeds of open files under short faults"
	@echo "make sim-quiet    30 quiet days of a simulated cluster with the default retention"
	@echo "make sim-journal  JOURNAL_SEEDS=$(JOURNAL_SEEDS) seeds of JournalNodes with competing writers"
	@echo "                  (then MAJORITY_SEEDS=$(MAJORITY_SEEDS) seeds in which one JournalNode never returns)"
	@echo "make sim-members  MEMBER_SEEDS=$(MEMBER_SEEDS) seeds in which the set of JournalNodes changes,"
	@echo "                  and as many in which they share one name"
	@echo "                  (then CLUSTER_MEMBER_SEEDS=$(CLUSTER_MEMBER_SEEDS) such seeds of a whole cluster)"
	@echo "make sim-machines MACHINE_SEEDS=$(MACHINE_SEEDS) seeds in which machines are lost, and as many each with deposed"
	@echo "                  NameNodes and with an operator who goes back in time"
	@echo "make sim-pairs    a fault at every call of a takeover and of a change of JournalNodes, then at every pair"
	@echo "                  (PAIRS=kinds: without repeats on other journals)"
	@echo "make campaigns    CAMPAIGN_SEEDS=$(CAMPAIGN_SEEDS) seeds of each campaign in tests/campaigns, from FIRST_SEED=$(FIRST_SEED) on"
	@echo "make campaign-coverage  the branches and batch lines that random seeds alone reach; too few fail"
	@echo "                  (a part: MEASURE='--parts images cluster --packages image --minutes 2')"
	@echo "make histories HISTORIES=$(HISTORIES) random histories of each Hadoop release, from which hdfsd must start"
	@echo "make swaps    SWAP_SEEDS=$(SWAP_SEEDS) seeds that swap real daemons between Hadoop, the last release and today's code"
	@echo "              (needs root; FIRST_SEED=, SIM='--seconds 600'; COMMIT= tests that commit instead)"
	@echo "make fuzz     FUZZ=$(FUZZ) seconds each of coverage-guided fuzzing: edits, journals, credentials"
	@echo "make chaos    CHAOS=$(CHAOS) seconds of faults in real clusters, chosen by SEED=$(SEED)"
	@echo "              (JOURNAL=power CUTS=50: only power cuts of a whole cluster;"
	@echo "              JOURNAL=minimal: only short faults, with minimal site files)"
	@echo "make apps     HBase, Spark, Flink, YARN, Hive and Iceberg while daemons are killed (downloads them)"
	@echo "make test-python    tests without the native extension (all: HDFSD_NATIVE=0 make test-all)"
	@echo "make test-conda     the wheel on conda-forge's Python $(CONDA_PYTHONS), with the newest dependencies"
	@echo "make lint-rust      format and lint of the code in Rust"
	@echo "make lint-workflow  lint of the workflow for GitHub Actions"
	@echo
	@echo "Builds:"
	@echo "make site     build the manual as a static site in SITE=$(SITE); a broken link fails"
	@echo "make dist     the source archive, the wheels, the package and their checksums, in DIST=$(DIST)"
	@echo "make wheels   only the wheels with the extension, for x86-64 and ARM (docs/contributors/native.md)"
	@echo "make deb      only the Debian package with the extension, for this system"
	@echo
	@echo "Benchmarks:"
	@echo "make bench    compare hdfsd with Apache Hadoop on this machine (BENCH=--quick: one round)"
	@echo "make bench-check    the same, and fail if a ratio is worse than in the last full run"
	@echo "make bench-outages  how long applications stand still when a machine or disk fails (needs root)"
	@echo "make bench-warehouse  a large namespace through lost racks, checkpoints and deletions"
	@echo "make bench-dense    a DataNode with many replicas, many streams and a long link (needs root)"
	@echo "make bench-slopes   costs of 1,000 DataNodes, and of up to 2,000 connections"
	@echo "make bench-age      a cluster of ten years against a new one, and all periodic jobs"
	@echo "make bench-journal  compare only the JournalNodes, with the same writers"
	@echo "make bench-NAME     one program of bench/experiments, such as bench-heavy-calls"

install:
	@scripts/need-rust --for-users || \
	  { echo "Without a compiler, 'pip install .' gives a slower hdfsd." >&2; exit 1; }
	@echo "Building hdfsd and its native extension. This takes a few minutes."
	@scripts/make-venv '$(INTO)' --install
	@echo "hdfsd is installed. To use it in this shell, run: . $(INTO)/bin/activate"

setup: $(READY)

BUILT_FROM := requirements.lock pyproject.toml src/hdfsd/__init__.py hatch_build.py $(shell find proto -name '*.proto')
RUST_SOURCES := $(wildcard native/Cargo.*) $(shell find native/src -name '*.rs')

$(READY): $(BUILT_FROM) $(RUST_SOURCES)
	scripts/make-venv $(VENV)
	@touch $(VENV)/.runtime $(VENV)/.quick $@

$(VENV)/.quick: $(BUILT_FROM) $(RUST_SOURCES)
	scripts/make-venv $(VENV) --quick
	@touch $(VENV)/.runtime $@

$(VENV)/.runtime: $(BUILT_FROM)
	scripts/make-venv $(VENV) --runtime
	@rm -f $(READY) $(VENV)/.quick
	@touch $@

$(MOUNT): requirements.lock | $(READY)
	scripts/make-venv $(VENV) --mount
	@touch $@

lint: $(READY) $(MOUNT)
	$(BIN)/ruff format --check .
	$(BIN)/ruff check .
	$(BIN)/mypy
	$(BIN)/lint-imports

lint-rust:
	for crate in native bench/caller; do \
	  (cd $$crate && cargo fmt --check && cargo clippy -q --release --locked -- -D warnings) || exit; \
	done

$(ACTIONLINT):
	micromamba create -q -y -p $(abspath $(HADOOP)/actionlint) --override-channels -c conda-forge actionlint

lint-workflow: $(ACTIONLINT)
	$(ACTIONLINT) .github/workflows/*.yml

check: lint
	$(PYTEST) -q -n auto -m "not slow and not sim and not soak and not planted and not interop" tests/style tests/unit

# Debian has no API server. Without micromamba, the tests that need one are skipped.
$(KUBERNETES)/bin/kube-apiserver:
	@if command -v micromamba >/dev/null; then \
	  micromamba create -q -y -p $(abspath $(KUBERNETES)) --override-channels -c conda-forge \
	    'kubernetes-server=1.34' 'kubernetes-client=1.34'; \
	else \
	  echo "Tests of Kubernetes need micromamba, which installs kube-apiserver from conda-forge." >&2; \
	fi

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
	  /usr/lib/$$(uname -m)-linux-gnu/libisal.so.2 libisal2 "tests of erasure coding" \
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

test: $(VENV)/.quick
	@$(PYTEST) -n $(INTEROP_WORKERS) $(SPREAD) $(ORDINARY) $(QUICK_FILES)

test-rest: test-packages $(READY)
	@$(PYTEST) -n $(WORKERS) $(SPREAD) $(ORDINARY) $(addprefix --ignore=,tests/apps tests/sim $(QUICK_FILES)) $(TEST_FOLDERS)

test-all: test-packages test test-rest

# They need processor time only, and .ci/run gives them little of it, so their time-out is long.
test-sim: $(READY)
	@$(PYTEST) -n auto --timeout 3000 -m "sim and not (soak or planted)" $(call marked,sim)

test-planted: test-packages $(READY)
	@$(PYTEST) -n $(or $(PROCESSES),auto) --timeout 3000 -m planted $(PLANTED_FILES)

sim-remember: $(READY)
	HDFSD_REMEMBER_SEEDS=1 $(PYTEST) -n auto --timeout 3000 -m "sim and not soak" $(call marked,sim)

soak-setup: test-packages interop-setup $(OTHER_JARS) $(OLD_JARS)
	@scripts/need /usr/sbin/debootstrap debootstrap "tests of the container image" \
	  qemu-aarch64-static qemu-user-static "the test of the wheel for ARM" \
	  ganesha.nfsd nfs-ganesha "tests of NFS" mount.nfs nfs-common "tests of NFS" \
	  /usr/lib/$$(uname -m)-linux-gnu/ganesha/libfsalvfs.so nfs-ganesha-vfs "tests of NFS" \
	  $(if $(filter x86_64,$(shell uname -m)),linux.uml user-mode-linux "tests of NFS") \
	  modprobe kmod "tests of NFS"

SOAK_PART = $(or $(word $(PART),$(SOAK_FOLDERS)),$(error The parts are numbered from 1 to $(words $(SOAK_FOLDERS))))

test-soak: soak-setup
	$(SOAK_PYTEST) -n $(INTEROP_WORKERS) $(SPREAD) -m soak \
	  $(if $(PART),$(call in_folder,$(SOAK_PART)),$(call marked,soak))

test-soak-parts:
	@seq -s ' ' $(words $(SOAK_FOLDERS))

# The downloads come first, so that they do not use up the time of the campaigns.
soak: soak-setup $(APPLICATIONS)
	$(BIN)/python -m tests.soak.run --minutes $(MINUTES) --seed $(SOAK_SEED) --make $(MAKE)

sim: $(READY)
	$(BIN)/python -m simulator --seed $(FIRST_SEED) --seeds $(SEEDS) $(SIM)

sim-part: $(READY)
	$(BIN)/python -m simulator --seed $(FIRST_SEED) --seeds $(CI_SEEDS) $(SIM)

sim-blocks: $(READY)
	$(BIN)/python -m simulator --world blocks --seed $(FIRST_SEED) --seeds $(BLOCK_SEEDS) $(SIM)

sim-pipelines: $(READY)
	$(BIN)/python -m simulator --world pipelines --seed $(FIRST_SEED) --seeds $(PIPELINE_SEEDS) $(SIM)

sim-quiet: $(READY)
	$(BIN)/python -m tests.sim.quiet_days $(FIRST_SEED)

sim-journal: $(READY)
	$(BIN)/python -m simulator --world journal --seed $(FIRST_SEED) --seeds $(JOURNAL_SEEDS) $(SIM)
	$(BIN)/python -m simulator --world majority --seed $(FIRST_SEED) --seeds $(MAJORITY_SEEDS) $(SIM)

sim-members: $(READY)
	$(BIN)/python -m simulator --world members --seed $(FIRST_SEED) --seeds $(MEMBER_SEEDS) $(SIM)
	$(BIN)/python -m simulator --world names --seed $(FIRST_SEED) --seeds $(MEMBER_SEEDS) $(SIM)
	$(BIN)/python -m simulator --world cluster-members --seed $(FIRST_SEED) --seeds $(CLUSTER_MEMBER_SEEDS) $(SIM)

sim-machines: $(READY)
	$(BIN)/python -m simulator --world machines --seed $(FIRST_SEED) --seeds $(MACHINE_SEEDS) $(SIM)
	$(BIN)/python -m simulator --world roles --seed $(FIRST_SEED) --seeds $(MACHINE_SEEDS) $(SIM)
	$(BIN)/python -m simulator --world repeats --seed $(FIRST_SEED) --seeds $(MACHINE_SEEDS) $(SIM)
	$(BIN)/python -m simulator --world dns --seed $(FIRST_SEED) --seeds $(MACHINE_SEEDS) $(SIM)
	$(BIN)/python -m simulator --world strangers --seed $(FIRST_SEED) --seeds $(MACHINE_SEEDS) $(SIM)
	$(BIN)/python -m simulator --world old-copies --seed $(FIRST_SEED) --seeds $(MACHINE_SEEDS) $(SIM)
	$(BIN)/python -m simulator --world ways-back --seed $(FIRST_SEED) --seeds $(MACHINE_SEEDS) $(SIM)

sim-pairs: $(READY)
	$(BIN)/python -m simulator --pairs $(PAIRS) --seed $(FIRST_SEED) $(SIM)
	$(BIN)/python -m simulator --world members --pairs $(PAIRS) --seed $(FIRST_SEED) $(SIM)

campaigns: $(READY)
	$(BIN)/python -m tests.campaigns.run --seed $(FIRST_SEED) --seeds $(CAMPAIGN_SEEDS) $(SIM)

campaign-coverage: $(READY)
	$(BIN)/python -m tests.campaigns.measure --seed $(FIRST_SEED) $(MEASURE)

mutants: $(READY)
	$(BIN)/python -m tests.mutants.run --seed $(SOAK_SEED) --count $(MUTANTS) --jobs $$(nproc)

fuzz: $(READY)
	$(BIN)/python -m tests.fuzz.run --seconds $(FUZZ) --seed $(FUZZ_SEED)

chaos: $(READY) $(HADOOP)/lib/classes.jsa $(PORCUPINE)
	@scripts/need /usr/share/zookeeper/bin/zkServer.sh zookeeper chaos ip iproute2 chaos \
	  /usr/sbin/nft nftables chaos /sbin/mkfs.ext4 e2fsprogs chaos
	CHAOS=$(CHAOS) SEED=$(SEED) PLANT=$(PLANT) JOURNAL=$(JOURNAL) ROUNDS=$(ROUNDS) \
	  CUTS=$(CUTS) MOMENTS=$(MOMENTS) FILE_SYSTEM=$(FILE_SYSTEM) \
	  $(PYTEST) -n 0 -m chaos --log-cli-level=INFO tests/chaos

interop-programs: $(HADOOP)/lib/.complete $(HADOOP)/bookkeeper/.complete $(HADOOP)/clients/.ready \
  $(PORCUPINE) $(HADOOP)/.junit $(firstword $(OLD_JARS)) $(JAVA8)

interop-setup: $(READY) $(MOUNT) interop-programs $(HADOOP)/lib/classes.jsa $(LIBHADOOP)
	@scripts/need java default-jre-headless "Apache Hadoop" ss iproute2 "tests of calls in flight" \
	  /usr/sbin/nft nftables "tests of published ports" socat socat "tests of published ports" \
	  /usr/share/zookeeper/bin/zkServer.sh zookeeper "the test of a lost machine" \
	  etcd etcd-server "the test of the address" /usr/sbin/keepalived keepalived "the test of the address" \
	  /usr/lib/python3/dist-packages/requests_kerberos/__init__.py python3-requests-kerberos "a test of SPNEGO"

interop: interop-setup
	$(PYTEST) -n $(INTEROP_WORKERS) $(SPREAD) -m "interop and not soak" $(call marked,interop)

histories: $(HADOOP)/lib/classes.jsa $(HADOOP)/newest/.complete
	failed=0; for lib in $(HDFSD_HADOOP_LIB) $(HADOOP)/newest; do \
	  $(BIN)/python -m tests.interop.histories.run --lib $$lib \
	    --seed $(FIRST_SEED) --seeds $(HISTORIES) $(SIM) || failed=1; \
	done; exit $$failed

swaps: $(READY) $(HADOOP)/lib/classes.jsa
	$(BIN)/python -m tests.interop.swaps.run --seed $(FIRST_SEED) --seeds $(SWAP_SEEDS) \
	  $(if $(COMMIT),--commit $(COMMIT)) $(SIM)

# One application runs at a time. APPS=tests/apps/test_flink.py chooses one.
apps: $(READY) $(HADOOP)/lib/.complete $(APPLICATIONS)
	scripts/need javac default-jdk-headless "the programs for the applications"
	scripts/need ss iproute2 "the list of listening sockets"
	HDFSD_APPS=$(abspath $(HADOOP)/apps) $(PYTEST) -n 0 -m apps $(APPS)

# Scripts may still set PYTHONPATH=$(COMPILED), which must not find the code of an earlier version.
compiled test-compiled:
	@rm -rf $(COMPILED)
	@echo "make $@ is no longer needed: pip install . gives the fastest build, and make test tests it."

# These two targets test without the native extension: a real cluster, then the packages that use it.
test-python-cluster: $(READY)
	HDFSD_NATIVE=0 $(PYTEST) -q -n $(or $(PROCESSES),2) $(SPREAD) -m "not slow and not soak" \
	  -k "again_and_again or hdfs_native" $(PYTHON_CLUSTER_TESTS)

test-python: test-python-cluster
	HDFSD_NATIVE=0 $(PYTEST) -q -n $(WORKERS) $(SPREAD) -m "not sim and not slow" $(PYTHON_TESTS)

test-conda: $(READY)
	@scripts/need /usr/sbin/krb5kdc krb5-kdc "a secure cluster" kinit krb5-user "a secure cluster" \
	  /usr/sbin/kadmin.local krb5-admin-server "a secure cluster"
	tests/pythons/run $(BIN)/python $(CONDA_PYTHONS)

$(CROSS)/bin/cargo-zigbuild:
	@command -v micromamba >/dev/null || \
	  { echo "The wheels need micromamba, or the tools in docs/contributors/native.md." >&2; exit 1; }
	micromamba create -q -y --no-pyc -p $(CROSS) --override-channels -c conda-forge python pip \
	  $(addsuffix =1.94,rust rust-std-x86_64-unknown-linux-gnu rust-std-aarch64-unknown-linux-gnu)
	$(CROSS)/bin/pip install -q --disable-pip-version-check cargo-zigbuild ziglang

wheels: $(READY) $(WHEEL_TOOLS)
	$(if $(WHEEL_TOOLS),PATH="$(CROSS)/bin:$$PATH";) for machine in x86_64 aarch64; do \
	  HDFSD_PLATFORM=manylinux_2_17_$$machine $(BIN)/python -m hatchling build -t wheel -d $(DIST) || exit; \
	done

deb:
	packaging/debian/build $(DIST)

# The checksums leave out the files of other versions, which an earlier build may have left.
dist: wheels deb
	$(BIN)/python -m hatchling build -t sdist -d $(DIST)
	version=$$($(BIN)/python -m hatchling version) && cd $(DIST) && sha256sum hdfsd-$$version.tar.gz \
	  hdfsd-$$version-cp*-manylinux*.whl hdfsd_$$(echo $$version | sed 's/\.dev/~dev/')_*.deb >SHA256SUMS

$(HADOOP)/lib/.complete: tests/interop/pom.xml
	scripts/need java default-jre-headless "Apache Hadoop"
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
	scripts/need java default-jre-headless "Apache BookKeeper"
	scripts/need mvn maven "the download of Apache BookKeeper's jars"
	mvn -q -B -f tests/interop/bookkeeper-pom.xml dependency:copy-dependencies \
	  -DoutputDirectory=$(abspath $(HADOOP)/bookkeeper)
	@touch $@

# The tests find these directories beside that of Hadoop's jars.
$(OTHER_JARS) $(HADOOP)/distcp/.complete: $(HADOOP)/%/.complete: tests/interop/%-pom.xml
	scripts/need mvn maven "the download of Apache Hadoop's router and newest release"
	rm -rf $(@D)
	mvn -q -B -f $< dependency:copy-dependencies -DoutputDirectory=$(abspath $(@D))
	@touch $@

$(OLD_JARS): $(HADOOP)/old/%/.complete: tests/interop/old_versions/pom.xml
	scripts/need mvn maven "the download of old releases of Apache Hadoop"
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
	scripts/need go golang-go "HDFS clients in Go"
	scripts/need cargo cargo "the sources of libhdfs"
	scripts/need javac default-jdk-headless "libhdfs"
	scripts/need gcc gcc "libhdfs"
	scripts/make-clients $(HADOOP)/clients
	@touch $@

# This fills Maven's cache for the tests of the JUnit extension.
$(HADOOP)/.junit: junit/pom.xml | $(HADOOP)/lib/.complete
	mvn -q -B -f $< dependency:resolve
	@touch $@

$(PORCUPINE): $(wildcard tests/chaos/porcupine/*)
	scripts/need go golang-go "Porcupine, which checks histories"
	cd tests/chaos/porcupine && go build -mod=readonly -buildvcs=false -o $(abspath $@) .

$(HADOOP)/apps/%/.complete: tests/apps/%/pom.xml
	scripts/need mvn maven "the download of applications"
	rm -rf $(@D)
	mvn -q -B -f $< dependency:copy-dependencies -DoutputDirectory=$(abspath $(@D))
	@touch $@

$(HADOOP)/apps/pyspark/.complete: tests/apps/spark/requirements.txt
	python3 -m venv --clear $(@D)
	$(@D)/bin/pip install -q --disable-pip-version-check --require-hashes -r $<
	@touch $@

# Benchmarks and their daemons run in an environment of their own. It has only what users install,
# and the client hdfs-native.
$(BENCH_VENV)/.ready: pyproject.toml hatch_build.py $(wildcard native/Cargo.*) \
  $(shell find src proto native/src -name __pycache__ -prune -o -print) | $(MOUNT)
	$(BIN)/python -m venv --clear $(BENCH_VENV)
	$(BENCH_VENV)/bin/pip install -q --disable-pip-version-check '.[mount]' hdfs-native
	@touch $@

$(HADOOP)/newest/native: | $(HADOOP)/newest/.complete $(LIBHADOOP)
	ln -s ../lib/native $@

bench bench-outages bench-repairs bench-slopes bench-journal $(EXPERIMENTS): $(BENCH_VENV)/.ready \
  $(HADOOP)/newest/native

bench-python-clients: $(BENCH_VENV)/.pyarrow $(HADOOP)/clients/.ready

$(BENCH_VENV)/.pyarrow: $(BENCH_VENV)/.ready
	$(BENCH_VENV)/bin/pip install -q --disable-pip-version-check pyarrow
	@touch $@

$(RCLONE):
	micromamba create -q -y -p $(abspath $(HADOOP)/rclone) --override-channels -c conda-forge 'rclone>=1.69'

bench-copies: $(RCLONE) $(HADOOP)/distcp/.complete

bench-dense: dense-packages
dense-packages:
	@scripts/need ip iproute2 bench-dense cc gcc bench-dense /sbin/mkfs.ext4 e2fsprogs bench-dense \
	  jcmd default-jdk-headless bench-dense

FURTHER_TABLES := $(addprefix bench-,warehouse dense python-clients first-file)

bench:
	@scripts/need /usr/lib/$$(uname -m)-linux-gnu/libisal.so.2 libisal2 "Hadoop's native coder"
	$(BENCH_PYTHON) -m bench.run $(BENCH)
	$(if $(BENCH),,$(MAKE) -k $(FURTHER_TABLES) BENCH_LIB=$(BENCH_LIB))
	$(if $(BENCH),,$(MAKE) bench-outages BENCH=--page BENCH_LIB=$(BENCH_LIB))

bench-outages:
	@scripts/need /usr/share/zookeeper/bin/zkServer.sh zookeeper outages etcd etcd-server outages \
	  etcdctl etcd-client outages ip iproute2 outages /usr/sbin/nft nftables outages cc gcc outages \
	  /sbin/mkfs.ext4 e2fsprogs outages
	$(BENCH_PYTHON) -m bench.outages $(BENCH)

# The tables of these two targets are now part of that one.
bench-failover bench-lock-outages: bench-outages

# These targets run a part of another benchmark.
bench-checkpoint: bench-warehouse
bench-datanode-start:
	$(MAKE) bench-dense BENCH_LIB=$(BENCH_LIB) BENCH="--only replicas $(BENCH)"
bench-datanode-memory:
	$(MAKE) bench-dense BENCH_LIB=$(BENCH_LIB) BENCH="--only replicas streams $(BENCH)"
bench-journal-kinds:
	$(MAKE) bench-journal BENCH_LIB=$(BENCH_LIB) BENCH="--kinds $(BENCH)"
bench-observers:
	$(MAKE) bench-slopes BENCH_LIB=$(BENCH_LIB) BENCH="--parts observers $(BENCH)"
bench-shell:
	$(MAKE) bench BENCH_LIB=$(BENCH_LIB) BENCH="--rows put,command $(BENCH)"
bench-soak:
	$(MAKE) bench-age BENCH_LIB=$(BENCH_LIB) BENCH="--only growth $(BENCH)"

bench-repairs:
	$(BENCH_PYTHON) -m bench.run --repairs $(BENCH)

bench-check:
	$(MAKE) bench BENCH_LIB=$(BENCH_LIB) BENCH="--check $(BENCH)"

bench-slopes bench-journal: bench-%:
	$(BENCH_PYTHON) -m bench.$* $(BENCH)

$(EXPERIMENTS): bench-%:
	$(BENCH_PYTHON) -m bench.experiments.$(subst -,_,$*) $(BENCH)

demo: $(VENV)/.runtime
	$(BIN)/python scripts/demo.py $(if $(LOG),--log)

docs: $(READY)
	$(BIN)/python scripts/coverage.py > docs/reference/coverage.md
	$(BIN)/python scripts/configuration.py > docs/reference/configuration.md
	$(BIN)/python scripts/state_machines.py > docs/contributors/state-machines.md
	$(BIN)/python scripts/packages.py > docs/contributors/packages.md

site: $(READY)
	$(BIN)/python -m sphinx -q --fail-on-warning --fresh-env --conf-dir docs . $(SITE)

lock: $(READY)
	$(BIN)/python -m pip install -q --disable-pip-version-check uv
	$(BIN)/uv pip compile pyproject.toml --group dev --generate-hashes --no-emit-index-url \
	  --universal --python-version 3.11 --custom-compile-command "make lock" -q -o requirements.lock

include $(dir $(firstword $(MAKEFILE_LIST)))tests/gate.mk
include $(dir $(firstword $(MAKEFILE_LIST)))tests/release.mk

clean:
	rm -rf $(VENV) $(BENCH_VENV) $(HADOOP) .mypy_cache .pytest_cache .ruff_cache .hypothesis native/target

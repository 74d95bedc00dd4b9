# The parts of `make release-check`, which runs everything that the gate leaves out.
# tests/soak/parts.py runs a part only if the table lacks its result for today's product and tests.

RELEASE_TABLE ?= tests/release.tsv
PARTS ?= %
WORLDS := blocks cluster cluster-members directory dns journal machines majority members names \
  old-copies pipelines repeats roles strangers ways-back
SOAK_FOLDERS := $(patsubst %/,%,$(sort $(dir $(call marked,soak))))
SOAK_JOBS := $(addprefix soak/,$(SOAK_FOLDERS))
PLANTED_FILES = $(sort $(call marked,planted) $(call marked,sim))
PYTHON_TESTS := $(addprefix tests/unit/,protocol/wire protocol/rpc namenode journal datanode) \
  tests/golden tests/formats tests/system/failover/test_failover.py

# These parts use all processors or depend on timing, so they run one at a time. The guests of the
# NFS tests wait for the host's scheduler at each system call, so they need an idle machine too.
SERIAL_PARTS := test-planted $(addprefix seeds/,$(WORLDS)) sim-pairs campaigns campaign-coverage \
  mutants fuzz histories swaps test-python test-conda lint-workflow chaos apps tests/system/nfs
# Each of these parts is one process that often waits, so three of them run at a time.
SHARING_PARTS := $(filter-out $(SERIAL_PARTS),$(SOAK_FOLDERS)) sim-quiet
RELEASE_PARTS := $(SERIAL_PARTS) $(SHARING_PARTS)

# run.PART has the arguments of make for a part. The default is the part's name.
seeds_for = FIRST_SEED={seed} SIM='$(strip --seconds $(1) $(2))'
$(foreach folder,$(SOAK_FOLDERS),$(eval run.$(folder) = soak/$(folder) SOAK_SEED={seed}))
$(foreach world,$(WORLDS),$(eval run.seeds/$(world) = sim SEEDS=100000 \
  $(call seeds_for,$(if $(filter blocks cluster-members,$(world)),120,60),--world $(world))))
run.test-planted = test-planted HDFSD_REMEMBER_SEEDS=1
run.sim-quiet = sim-quiet FIRST_SEED={seed}
run.sim-pairs = sim-pairs $(call seeds_for,60)
run.campaigns = campaigns $(call seeds_for,180)
run.campaign-coverage = campaign-coverage FIRST_SEED={seed}
run.mutants = mutants SOAK_SEED={seed}
run.fuzz = fuzz FUZZ_SEED={seed}
run.histories = histories $(call seeds_for,120)
run.swaps = swaps FIRST_SEED={seed}
run.test-python = test-python SOAK_SEED={seed}
run.chaos = chaos CHAOS=450 SEED={seed}

# tests.PART has the files and folders of a part's tests. Their hash also covers the helpers that
# they import. The simulator and the builds are product code.
$(foreach folder,$(SOAK_FOLDERS),$(eval tests.$(folder) = $(folder)))
tests.tests/system/containers += README.md scripts
tests.tests/system/operations += README.md docs
tests.test-planted = $(PLANTED_FILES)
tests.sim-quiet = tests/sim/quiet_days.py
tests.campaigns = tests/campaigns
tests.campaign-coverage = tests/campaigns
tests.mutants = tests/mutants tests/unit tests/scenarios
tests.fuzz = tests/fuzz
tests.histories = tests/interop/histories
tests.swaps = tests/interop/swaps
tests.test-python = $(PYTHON_CLUSTER_TESTS) $(PYTHON_TESTS)
tests.test-conda = tests/pythons
tests.lint-workflow = .github
tests.chaos = tests/chaos
tests.apps = tests/apps

chosen = $(filter $(PARTS),$(1))
with_tests = $(foreach part,$(1),'$(strip $(part) $(tests.$(part)))')
RECORDER = $(BIN)/python -m tests.soak.parts $(RELEASE_TABLE)

.PHONY: release-check release-status release-choice release-serial release-sharing \
  $(addprefix release/,$(RELEASE_PARTS)) $(SOAK_JOBS)

# The downloads come first, so that a failed download is not recorded as a failed part.
release-check: release-choice $(READY) \
  $(if $(call chosen,$(SOAK_FOLDERS) test-planted test-python histories swaps chaos apps),soak-setup) \
  $(if $(call chosen,apps),$(APPLICATIONS)) $(if $(call chosen,lint-workflow),$(ACTIONLINT)) \
  $(if $(call chosen,tests/system/containers),$(WHEEL_TOOLS))
	@$(MAKE) -s -j 1 release-serial
	@$(MAKE) -s -j 3 release-sharing
	@$(MAKE) -s release-status

release-check: export CI := true
release-serial: $(addprefix release/,$(call chosen,$(SERIAL_PARTS)))
release-sharing: $(addprefix release/,$(call chosen,$(SHARING_PARTS)))

release-status: release-choice $(READY)
	@$(RECORDER) $(call with_tests,$(call chosen,$(RELEASE_PARTS)))

release-choice:
	$(foreach part,$(PARTS),$(if $(filter $(part),$(RELEASE_PARTS)),, \
	  $(error No part is named $(part); make release-status lists the parts)))

# This recipe avoids the variable MAKE, with which `make -n` would run the part and record it.
$(addprefix release/,$(RELEASE_PARTS)): release/%:
	@exec $(RECORDER) $(call with_tests,$*) --run make $(or $(run.$*),$*)

# The following targets do the work of the parts. Run by itself, such a target records nothing, and
# these variables choose its seeds and its length. SIM has further options for a run of seeds.
FIRST_SEED ?= 0
SEEDS ?= 10000
PAIRS ?= all
CAMPAIGN_SEEDS ?= 2000
HISTORIES ?= 1000
SWAP_SEEDS ?= 30
MUTANTS ?= 200
FUZZ ?= 30
FUZZ_SEED ?= 0
CHAOS ?= 600
SEED ?= 1
CONDA_PYTHONS ?= 3.14 3.15
SOAK_SEED ?= $(shell shuf -n 1 -i 1000000-999999999)
SOAK_PYTEST = HDFSD_SOAK_SEED=$(or $(HDFSD_SOAK_SEED),$(SOAK_SEED)) $(PYTEST) --timeout 3000

.PHONY: test-planted sim sim-pairs sim-quiet campaigns campaign-coverage mutants fuzz histories \
  swaps test-python test-conda lint-workflow chaos

# pytest exits with 5 if test-planted has all soak tests of a folder.
$(SOAK_JOBS): soak/%:
	$(SOAK_PYTEST) -m "soak and not planted" $(call in_folder,$*) || [ $$? = 5 ]

test-planted: test-packages $(READY)
	@$(PYTEST) -n $(or $(PROCESSES),auto) --timeout 3000 -m planted $(PLANTED_FILES)

sim: $(READY)
	$(BIN)/python -m simulator --seed $(FIRST_SEED) --seeds $(SEEDS) $(SIM)

sim-pairs: $(READY)
	$(BIN)/python -m simulator --pairs $(PAIRS) --seed $(FIRST_SEED) $(SIM)
	$(BIN)/python -m simulator --world members --pairs $(PAIRS) --seed $(FIRST_SEED) $(SIM)

sim-quiet: $(READY)
	$(BIN)/python -m tests.sim.quiet_days $(FIRST_SEED)

campaigns: $(READY)
	$(BIN)/python -m tests.campaigns.run --seed $(FIRST_SEED) --seeds $(CAMPAIGN_SEEDS) $(SIM)

campaign-coverage: $(READY)
	$(BIN)/python -m tests.campaigns.measure --seed $(FIRST_SEED) $(MEASURE)

mutants: $(READY)
	$(BIN)/python -m tests.mutants.run --seed $(SOAK_SEED) --count $(MUTANTS) --jobs $$(nproc)

fuzz: $(READY)
	$(BIN)/python -m tests.fuzz.run --seconds $(FUZZ) --seed $(FUZZ_SEED)

histories: $(HADOOP)/lib/classes.jsa $(HADOOP)/newest/.complete
	failed=0; for lib in $(HDFSD_HADOOP_LIB) $(HADOOP)/newest; do \
	  $(BIN)/python -m tests.interop.histories.run --lib $$lib \
	    --seed $(FIRST_SEED) --seeds $(HISTORIES) $(SIM) || failed=1; \
	done; exit $$failed

swaps: $(READY) $(HADOOP)/lib/classes.jsa
	$(BIN)/python -m tests.interop.swaps.run --seed $(FIRST_SEED) --seeds $(SWAP_SEEDS) \
	  $(if $(COMMIT),--commit $(COMMIT)) $(SIM)

# This part tests the packages that use the native extension without it.
test-python: test-python-cluster
	HDFSD_NATIVE=0 $(SOAK_PYTEST) -q -n $(WORKERS) $(SPREAD) -m "not sim and not slow" $(PYTHON_TESTS)

test-conda: $(READY)
	@scripts/need /usr/sbin/krb5kdc krb5-kdc "a secure cluster" kinit krb5-user "a secure cluster" \
	  /usr/sbin/kadmin.local krb5-admin-server "a secure cluster"
	tests/pythons/run $(BIN)/python $(CONDA_PYTHONS)

lint-workflow: $(ACTIONLINT)
	$(ACTIONLINT) .github/workflows/*.yml

chaos: $(READY) $(HADOOP)/lib/classes.jsa $(PORCUPINE)
	@scripts/need /usr/share/zookeeper/bin/zkServer.sh zookeeper chaos ip iproute2 chaos \
	  /usr/sbin/nft nftables chaos /sbin/mkfs.ext4 e2fsprogs chaos
	CHAOS=$(CHAOS) SEED=$(SEED) PLANT=$(PLANT) JOURNAL=$(JOURNAL) ROUNDS=$(ROUNDS) \
	  CUTS=$(CUTS) MOMENTS=$(MOMENTS) FILE_SYSTEM=$(FILE_SYSTEM) \
	  $(PYTEST) -n 0 -m chaos --log-cli-level=INFO tests/chaos

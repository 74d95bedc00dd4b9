# The parts of `make release-check`, which runs everything that the gate leaves out.
# tests/soak/parts.py runs a part only if the table lacks its result for today's product and tests.

RELEASE_TABLE ?= tests/release.tsv
PARTS ?= %
WORLDS := blocks cluster cluster-members directory dns journal machines majority members names \
  old-copies pipelines repeats roles strangers ways-back
SOAK_FOLDERS := $(patsubst %/,%,$(sort $(dir $(call marked,soak))))
SOAK_JOBS := $(addprefix soak/,$(SOAK_FOLDERS))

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

# pytest exits with 5 if test-planted has all soak tests of a folder.
$(SOAK_JOBS): soak/%:
	$(SOAK_PYTEST) -m "soak and not planted" $(call in_folder,$*) || [ $$? = 5 ]

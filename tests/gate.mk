# The jobs of the gate, which .ci/run starts with `make -j`. Each collects only its own files, and
# the next job begins as soon as any other has ended.

TEST_FILES := $(sort $(shell find $(TEST_FOLDERS) -name 'test_*.py' 2>/dev/null))
# These tests start clusters. `make gate/FOLDER` repeats one of their folders.
CLUSTER_FILES := $(filter tests/formats/% tests/interop/% tests/system/% bench/tests/%,$(TEST_FILES))
CLUSTER_JOBS := $(patsubst %/,gate/%,$(sort $(dir $(CLUSTER_FILES))))
PYTHON_CLUSTER_TESTS := tests/system/failover/test_failover.py tests/system/clients/test_hdfs_native.py
IN_GATE := not (apps or chaos or soak or planted)
in_folder = $(foreach file,$(TEST_FILES),$(if $(filter $(1)/,$(dir $(file))),$(file)))
gate_tests = @$(PYTEST) -q -m "$(IN_GATE) and not sim" $(filter-out $(QUICK_FILES),$(1))

.PHONY: gate-tests gate-computations gate/clusters gate/unit gate/other gate/seeds $(CLUSTER_JOBS) \
  test-python-cluster test-sim lint-rust

gate-tests: gate/clusters test gate/unit gate/other test-python-cluster

gate-computations: test-sim lint gate/seeds

# Tests of clusters often wait, so this job has more workers than there are processors.
gate/clusters:
	$(call gate_tests,-n $(shell expr 2 \* $$(nproc) - 1) $(SPREAD) $(CLUSTER_FILES))

gate/unit:
	$(call gate_tests,$(filter tests/unit/%,$(TEST_FILES)))

gate/other:
	$(call gate_tests,$(filter-out tests/unit/% tests/apps/% $(CLUSTER_FILES),$(TEST_FILES)))

# pytest exits with 5 if all tests of a folder belong to the release check.
$(CLUSTER_JOBS): gate/%:
	$(call gate_tests,$(call in_folder,$*)) || [ $$? = 5 ]

# This job runs a real cluster without the native extension.
test-python-cluster: $(READY)
	HDFSD_NATIVE=0 $(PYTEST) -q -n $(or $(PROCESSES),2) $(SPREAD) -m "not slow and not soak" \
	  -k "again_and_again or hdfs_native" $(PYTHON_CLUSTER_TESTS)

# These tests need processor time only, and .ci/run gives them little of it, so their
# time-out is long.
test-sim: $(READY)
	@$(PYTEST) -n auto --timeout 3000 -m "sim and not (soak or planted)" $(call marked,sim)

gate/seeds: $(READY)
	$(BIN)/python -m simulator --seed 0 --seeds 10
	$(BIN)/python -m simulator --world blocks --seed 0 --seeds 2
	$(BIN)/python -m simulator --world journal --seed 0 --seeds 50
	$(BIN)/python -m simulator --world majority --seed 0 --seeds 10

lint-rust:
	for crate in native bench/caller; do \
	  (cd $$crate && cargo fmt --check && cargo clippy -q --release --locked -- -D warnings) || exit; \
	done

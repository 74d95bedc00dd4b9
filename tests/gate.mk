# The jobs of the gate, which .ci/run starts with `make -j`. Each collects only its own files, and
# the next job begins as soon as any other has ended.

TEST_FILES := $(sort $(shell find $(TEST_FOLDERS) -name 'test_*.py' 2>/dev/null))
# These tests start clusters. `make gate/FOLDER` repeats one of their folders.
CLUSTER_FILES := $(filter tests/formats/% tests/interop/% tests/system/% bench/tests/%,$(TEST_FILES))
CLUSTER_JOBS := $(patsubst %/,gate/%,$(sort $(dir $(CLUSTER_FILES))))
IN_GATE := not (apps or chaos or soak or planted)
in_folder = $(foreach file,$(TEST_FILES),$(if $(filter $(1)/,$(dir $(file))),$(file)))
gate_tests = @$(PYTEST) -q -m "$(IN_GATE) and not sim" $(filter-out $(QUICK_FILES),$(1))

.PHONY: gate-tests gate-computations gate/clusters gate/unit gate/other $(CLUSTER_JOBS)

gate-tests: gate/clusters test gate/unit gate/other test-python-cluster

gate-computations: test-sim lint sim sim-blocks sim-journal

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

# The jobs of the gate, which .ci/run starts with `make -j`. Each is one process of pytest that
# collects only its own files, and the next job begins as soon as any other has ended.

TEST_FILES := $(sort $(shell find $(TEST_FOLDERS) -name 'test_*.py' 2>/dev/null))
# These tests start clusters. Each of their folders is a job.
CLUSTER_FILES := $(filter tests/interop/% tests/system/% bench/tests/%,$(TEST_FILES))
CLUSTER_JOBS := $(patsubst %/,gate/%,$(sort $(dir $(CLUSTER_FILES))))
IN_GATE := not (apps or chaos or soak or planted)
in_folder = $(foreach file,$(TEST_FILES),$(if $(filter $(1)/,$(dir $(file))),$(file)))
# pytest exits with 5 if all tests of a folder belong to the release check.
gate_tests = @$(PYTEST) -q -m "$(IN_GATE) and not sim" $(filter-out $(QUICK_FILES),$(1)) || [ $$? = 5 ]

.PHONY: gate-tests gate-computations gate/unit gate/other $(CLUSTER_JOBS)

# The long jobs begin first. The unit tests also keep the number of Hadoop's clusters at a time low.
gate-tests: test gate/unit $(CLUSTER_JOBS) gate/other test-python-cluster

gate-computations: test-sim lint lint-rust sim sim-blocks sim-journal

gate/unit:
	$(call gate_tests,$(filter tests/unit/%,$(TEST_FILES)))

gate/other:
	$(call gate_tests,$(filter-out tests/unit/% tests/apps/% $(CLUSTER_FILES),$(TEST_FILES)))

$(CLUSTER_JOBS): gate/%:
	$(call gate_tests,$(call in_folder,$*))

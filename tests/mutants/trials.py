"""Adapter. Runs tests on a copy of the checkout, in forks that share the imported libraries."""

from __future__ import annotations

import gc
import importlib.util
import json
import os
import resource
import signal
import sys
import time
import traceback
from collections.abc import Callable, Generator
from importlib.machinery import ModuleSpec
from pathlib import Path

import coverage
import pytest

LIBRARIES = ("hypothesis.strategies", "numpy", "aiohttp.web", "cryptography.x509", "fsspec")
OPTIONS = ["-xq", "-p", "pytest_timeout", "--timeout=0", "-p", "no:cacheprovider", "--assert=plain"]
OPTIONS += ["-m", "not sim and not soak and not planted"]
MEMORY_BYTES = 3 << 30
IMPORT_CPU_S = 30
WAIT_S = 90
DRIVER_FAILED = 99


def import_libraries() -> None:
    for name in LIBRARIES:
        importlib.import_module(name)
    gc.freeze()


def in_fork(copy: Path, output: Path, work: Callable[[], int]) -> int:
    """Returns the result of `work`, or the negative number of the signal that ended it."""
    sys.stdout.flush()
    if pid := os.fork():
        return os.waitstatus_to_exitcode(os.waitpid(pid, 0)[1])
    status = DRIVER_FAILED
    try:
        with output.open("w") as file:
            os.dup2(file.fileno(), 1)
            os.dup2(file.fileno(), 2)
        os.chdir(copy)
        os.environ["PYTEST_DISABLE_PLUGIN_AUTOLOAD"] = "1"
        resource.setrlimit(resource.RLIMIT_DATA, (MEMORY_BYTES, MEMORY_BYTES))
        sys.dont_write_bytecode = False
        sys.path[:1] = [str(copy), str(copy / "src")]
        for name in [name for name in sys.modules if name.partition(".")[0] == "tests"]:
            del sys.modules[name]
        status = work()
    except Exception:  # noqa: BLE001
        traceback.print_exc()
    finally:
        sys.stdout.flush()
        os._exit(status)


def run_clean(files: list[str], modules: list[str]) -> int:
    """Stores the lines that each test reaches in `.coverage`, and its CPU time in `costs.json`."""
    measurement = coverage.Coverage(".coverage", include=modules, config_file=False)
    measurement.set_option("run:core", "ctrace")  # The default core has no contexts.
    costs: dict[str, float] = {}

    class Recorder:
        @pytest.hookimpl(wrapper=True)
        def pytest_runtest_protocol(self, item: pytest.Item) -> Generator[None, object, object]:
            measurement.switch_context(item.nodeid)
            start = time.process_time()
            result = yield
            costs[item.nodeid] = time.process_time() - start
            return result

    with measurement.collect():
        status = pytest.main([*OPTIONS, "--timeout=300", *files], [Recorder()])
    measurement.save()
    Path("costs.json").write_text(json.dumps(costs))
    return status


def run_mutated(module: str, mutated: Path, costs: dict[str, float]) -> int:
    """Runs the tests in `costs` file by file, until one fails.

    SIGPROF ends a test that needs far more CPU time than before, and SIGALRM one that only waits.
    """

    class Finder:
        def find_spec(self, name: str, *_: object) -> ModuleSpec | None:
            return importlib.util.spec_from_file_location(name, mutated) if name == module else None

    class Selection:
        def pytest_collection_modifyitems(self, items: list[pytest.Item]) -> None:
            items[:] = [item for item in items if item.nodeid in costs]

        def pytest_runtest_logstart(self, nodeid: str) -> None:
            signal.setitimer(signal.ITIMER_PROF, 5 + 5 * costs[nodeid])
            signal.alarm(WAIT_S)

    sys.meta_path.insert(0, Finder())
    options = [*OPTIONS, "--tb=no", f"--basetemp={mutated.parent / 'tmp'}"]
    for file in dict.fromkeys(test.partition("::")[0] for test in costs):
        mutated.with_suffix(".running").write_text(file)
        signal.setitimer(signal.ITIMER_PROF, IMPORT_CPU_S)
        status = pytest.main([*options, file], [Selection()])
        if status not in (pytest.ExitCode.OK, pytest.ExitCode.NO_TESTS_COLLECTED):
            return status
    return 0

"""A restore that is killed at any step, and then runs again."""

from __future__ import annotations

import os
import shutil
from contextlib import suppress
from itertools import count
from types import SimpleNamespace

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from hdfsd.base.config.configuration import Configuration
from hdfsd.base.errors import HdfsdError
from hdfsd.tools.backup import restore
from hdfsd.tools.backup.restored_files import name_files
from tests.support.saved_namespace import SAVED, saved_files

BACKUP = SimpleNamespace(read=saved_files().__getitem__)
STOPS = st.sampled_from([10, 13])


def run(root, stop, syncs=None):
    """Restores two name directories, or ends without any cleanup after so many syncs."""
    keys = {"dfs.nameservices": "ns", "dfs.namenode.rpc-address.ns": "localhost:8020"}
    conf = Configuration.parse([], keys | {"dfs.namenode.name.dir": f"{root}/a,{root}/b"})
    numbers = count()

    def sync(_):
        if next(numbers) == syncs:
            patch.setattr(shutil, "rmtree", lambda *_, **__: None)
            raise SystemExit

    with pytest.MonkeyPatch.context() as patch, suppress(SystemExit):
        patch.setattr(os, "fsync", sync)
        restore.write_all(restore.into_namenode(BACKUP, {SAVED: stop}, conf))


def contents(root, pattern):
    return [{one.name: one.read_bytes() for one in path.iterdir()} for path in root.glob(pattern)]


@settings(max_examples=60, deadline=None)
@given(STOPS, st.integers(0, 20), STOPS)
def test_a_second_run_completes_the_same_restore_only(tmp_path_factory, first, syncs, second):
    root = tmp_path_factory.mktemp("restore")
    run(root, first, syncs)
    done = contents(root, "*/current")
    assert done == len(done) * [dict(name_files(SAVED, BACKUP.read, first))]
    if len(done) == 2 or (done and first != second):
        with pytest.raises(HdfsdError, match="overwrites nothing"):
            run(root, second)
        assert contents(root, "*/current") == done
    else:
        run(root, second)
        assert contents(root, "*/current*") == 2 * [dict(name_files(SAVED, BACKUP.read, second))]

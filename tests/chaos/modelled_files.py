"""Adapter. A client that changes files in directories with different features, and a model of them.

Only one fault is active at a time, so every call must succeed and the model is exact.
"""

from __future__ import annotations

import random
from collections import Counter
from collections.abc import Mapping
from itertools import pairwise

from hdfsd.testing import Cluster
from tests.support.real.commands import output_of, run_hdfsd

TOP = "/all"
STRIPED = ("striped", "zone/striped")
AREAS = ("plain", "cold", "zone", *STRIPED)
BLOCK_BYTES = 32 << 10
FILES_MAX, SNAPSHOTS_MAX = 30, 3
"""These limits keep the data within the small volumes."""


class ModelledFiles:
    """The files below TOP. `contents` has what each must contain, also those of snapshots."""

    def __init__(self, cluster: Cluster, seed: int) -> None:
        self._cluster = cluster
        self._dice = random.Random(f"files {seed}")
        self._files: dict[str, bytes] = {}
        self._snapshots: dict[str, dict[str, bytes]] = {}
        self.counts: Counter[str] = Counter()
        self.history: list[dict[str, bytes]] = []
        """The contents after each step that has been acknowledged."""

    @property
    def contents(self) -> dict[str, bytes]:
        roots = {f"{TOP}/.snapshot/{name}": files for name, files in self._snapshots.items()}
        return {
            f"{root}/{name}": data
            for root, files in (roots | {TOP: self._files}).items()
            for name, data in files.items()
        }

    def fill(self) -> None:
        """Creates two files in each area."""
        for area in AREAS * 2:
            self._create(f"{area}/f{len(self._files)}")
        self.history.append(self.contents)

    def step(self) -> None:
        """Makes one random change, or reads a file."""
        name = self._dice.choice(sorted(self._files))
        steps = [self._append, self._truncate, self._rename, self._snapshot, self._read, self._read]
        steps += [self._create, self._replicate]
        steps += [self._add] * 2 * (len(self._files) < FILES_MAX)
        steps += [self._delete] * (len(self._files) > len(AREAS))
        step = self._dice.choice(steps)
        step(name)
        self.counts[step.__name__.lstrip("_")] += 1
        self.history.append(self.contents)

    def has_had(self, lengths: Mapping[str, int], steps: range) -> bool:
        """Returns whether the files had these lengths after one of the `steps`. A file that the
        following step changes may be in any state."""
        return any(
            all(
                lengths.get(path) == (len(state[path]) if path in state else None)
                for path in {*lengths, *state}
                if state.get(path) == following.get(path)
            )
            for state, following in pairwise(self.history[steps.start : steps.stop + 1])
        )

    def differences(self) -> list[str]:
        """Reads everything, and returns the paths that are missing, surplus or different."""
        fs, wanted = self._cluster.fs, self.contents
        roots = [TOP, *fs.ls(f"{TOP}/.snapshot", detail=False)]
        found = {path: fs.cat_file(path) for root in roots for path in fs.find(root)}
        return sorted(path for path in found | wanted if found.get(path) != wanted.get(path))

    def _data(self) -> bytes:
        return self._dice.randbytes(self._dice.choice((0, 1, 5000, BLOCK_BYTES, 100_000)))

    def _new_name(self, area: str) -> str:
        return f"{area}/n{self.counts.total()}"

    def _shell(self, *words: str) -> None:
        output_of(run_hdfsd("dfs", *words, env=self._cluster.env))

    def _create(self, name: str) -> None:
        self._files[name] = self._data()
        self._cluster.fs.pipe_file(f"{TOP}/{name}", self._files[name])

    def _add(self, _: str) -> None:
        self._create(self._new_name(self._dice.choice(AREAS)))

    def _append(self, name: str) -> None:
        data = self._data()[:BLOCK_BYTES]
        with self._cluster.fs.open(f"{TOP}/{name}", "ab") as file:
            file.write(data)
        self._files[name] += data

    def _truncate(self, name: str) -> None:
        if not name.startswith(STRIPED):
            length = self._dice.randint(0, len(self._files[name]))
            self._shell("-truncate", "-w", str(length), f"{TOP}/{name}")
            self._files[name] = self._files[name][:length]

    def _replicate(self, name: str) -> None:
        if not name.startswith(STRIPED):
            self._cluster.fs.set_replication(f"{TOP}/{name}", self._dice.choice((3, 4)))

    def _rename(self, name: str) -> None:
        """Moves a file to another storage policy, which leaves work for the mover."""
        if name.startswith(("plain", "cold")):
            target = self._new_name("cold" if name.startswith("plain") else "plain")
            self._cluster.fs.mv(f"{TOP}/{name}", f"{TOP}/{target}")
            self._files[target] = self._files.pop(name)

    def _delete(self, name: str) -> None:
        self._cluster.fs.rm_file(f"{TOP}/{name}")
        del self._files[name]

    def _snapshot(self, _: str) -> None:
        if len(self._snapshots) < SNAPSHOTS_MAX:
            name = f"s{self.counts.total()}"
            self._shell("-createSnapshot", TOP, name)
            self._snapshots[name] = dict(self._files)
        else:
            name = self._dice.choice(sorted(self._snapshots))
            self._shell("-deleteSnapshot", TOP, name)
            del self._snapshots[name]

    def _read(self, _: str) -> None:
        path, data = self._dice.choice(sorted(self.contents.items()))
        assert self._cluster.fs.cat_file(path) == data, path

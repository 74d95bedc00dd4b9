"""Adapter. Plays histories on Hadoop's namesystem, and records its files and what it shows.

One JVM (java/histories) serves all histories. Each gets a name directory of its own, so a history
that breaks Hadoop affects no other one.
"""

from __future__ import annotations

import json
import shutil
import subprocess
import tempfile
from collections.abc import Iterable, Iterator, Sequence
from contextlib import contextmanager
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

from hdfsd.journal.editlog.ops import EditOp
from tests.interop.hadoop import Hadoop, compiled_programs, jars, write_conf
from tests.interop.histories.dumps import Dump, is_within
from tests.interop.histories.steps import Chooser, plain
from tests.interop.image_trees import made_name_dir

MAIN_CLASS = "org.apache.hadoop.hdfs.server.namenode.Histories"
STARTS = ("image", "edits", "middle")
"""A NameNode starts from the last image, from all edits, or from an image and the later edits."""
SAVE = "save"
"""The step that saves the image in the middle."""
SETTINGS = {
    "dfs.namenode.num.checkpoints.retained": "10",
    "dfs.namenode.edits.asynclogging": "false",
    "dfs.namenode.datanode.registration.ip-hostname-check": "false",
    "dfs.namenode.redundancy.considerLoad": "false",
    "dfs.namenode.quota.init-threads": "1",
    "dfs.namenode.top.enabled": "false",
}


class HadoopFailed(Exception):
    def __init__(self, error: str, crashed: bool) -> None:
        super().__init__(error)
        self.crashed = crashed
        """Whether the exception is a fault in Hadoop, and not a refusal."""


@dataclass(slots=True)
class History:
    directory: Path
    """The name directory, with all images and edits."""
    seed: int
    steps: list[str] = field(default_factory=list)
    results: list[str] = field(default_factory=list)
    """Hadoop's reason for each step that failed, and an empty string for the others."""
    images: dict[str, int] = field(default_factory=lambda: {"edits": 0})
    """The transaction id of the image, for each start."""
    taken: Dump = field(default_factory=dict)
    """The remaining snapshots, as Hadoop showed each directly after its creation."""
    middle: Dump = field(default_factory=dict)
    """The files that Hadoop shows from the image in the middle, with the last snapshot names."""
    running: Dump = field(default_factory=dict)
    """The files that Hadoop showed after the last step."""
    restarted: dict[str, Dump] = field(default_factory=dict)
    """The files that Hadoop showed after each start that succeeded."""
    kept: dict[str, list[int]] = field(default_factory=dict)
    """The ids in Hadoop's block map after those starts."""
    unloadable: dict[str, str] = field(default_factory=dict)
    """Hadoop's error for each start that failed."""

    @property
    def has_crashed_call(self) -> bool:
        """Whether a call failed halfway, so that its changes are in memory but not in the log."""
        return any(result.startswith("crashed") for result in self.results)

    @property
    def settings(self) -> dict[str, str]:
        """The keys with which our NameNode takes over from this Hadoop."""
        return {
            "dfs.namenode.snapshot.capture.openfiles": self.captures_open_files,
            "hdfsd.namenode.snapshot.replay-like-hadoop": "true",
        }

    @property
    def captures_open_files(self) -> str:
        """The value of dfs.namenode.snapshot.capture.openfiles on both sides."""
        return "true" if self.seed % 2 else "false"

    def image(self, start: str) -> Path:
        return self.directory / f"current/fsimage_{self.images[start]:019d}"

    def segments(self, start: str) -> list[Path]:
        found = [] if start == "image" else sorted(self.directory.glob("current/edits_0*"))
        return [path for path in found if int(path.name.split("-")[1]) > self.images[start]]

    def copy_to(self, target: Path, start: str) -> None:
        """Creates a name directory with only the files of one start."""
        made_name_dir(target, self.directory, self.image(start).read_bytes(), self.images[start])
        for segment in self.segments(start):
            shutil.copy(segment, target / "current")

    def write(self) -> None:
        values = {name: getattr(self, name) for name in self.__slots__ if name != "directory"}
        (self.directory / "history.json").write_text(json.dumps(values))

    @classmethod
    def read(cls, directory: Path) -> History:
        return cls(directory, **json.loads((directory / "history.json").read_text()))


class Oracle:
    """The JVM, with its temporary files below `root`."""

    def __init__(self, process: subprocess.Popen[bytes], root: Path) -> None:
        self._process, self.root = process, root
        self.formatted = root / "formatted"
        self.ask(f"format {self.formatted}")

    def ask(self, command: str) -> Any:
        assert self._process.stdin is not None
        assert self._process.stdout is not None
        self._process.stdin.write(f"{command}\n".encode())
        self._process.stdin.flush()
        line = self._process.stdout.readline()
        if not line:
            raise SystemExit(f"Java ended at {command}:\n{(self.root / 'log').read_text()[-3000:]}")
        reply = json.loads(line)
        if "error" in reply:
            raise HadoopFailed(**reply)
        return reply["result"]

    @contextmanager
    def _loaded(self, history: History, command: str = "load") -> Iterator[None]:
        """Runs the namesystem on the directory `name`."""
        try:
            self.ask(f"{command} {self.root / 'name'} {history.captures_open_files}")
            yield
        finally:
            try:
                self.ask("unload")
            except HadoopFailed as error:
                raise SystemExit(f"Java can't go on with another history: {error}") from error
            shutil.rmtree(self.root / "name")

    def shown_in(
        self, history: History, image: bytes, txid: int, edits: Sequence[EditOp] = ()
    ) -> Dump:
        """Starts Hadoop from our files for the namespace of a history. Raises HadoopFailed."""
        made_name_dir(self.root / "name", history.directory, image, txid, edits)
        with self._loaded(history):
            return dict(self.ask("dump"))

    def record(
        self,
        directory: Path,
        seed: int,
        steps: Iterable[str] | None = None,
        starts: Iterable[str] = STARTS,
    ) -> History:
        """Plays the seed's steps, or the given ones, and then tries each start."""
        history = History(directory, seed)
        shutil.copytree(self.formatted, self.root / "name")
        with self._loaded(history, "serve"):
            for step in self._chosen(seed) if steps is None else steps:
                history.steps.append(step)
                history.results.append(self._play(history, step))
            history.running = self.ask("dump")
            self._save(history, "image")
            shutil.rmtree(directory, ignore_errors=True)
            unneeded = shutil.ignore_patterns("edits_inprogress_*", "in_use.lock")
            shutil.copytree(self.root / "name", directory, ignore=unneeded)
        for start in filter(history.images.__contains__, starts):
            history.copy_to(self.root / "name", start)
            try:
                with self._loaded(history):
                    history.restarted[start] = self.ask("dump")
                    history.kept[start] = self.ask("blocks")
            except HadoopFailed as error:
                history.unloadable[start] = str(error)
        if "middle" in history.restarted:
            history.middle = self._shown_in_middle(history)
        return history

    def _chosen(self, seed: int) -> Iterator[str]:
        chooser = Chooser(seed)
        yield from chooser.first()
        for number in range(chooser.length):
            if number == chooser.length * 2 // 3:
                yield SAVE
            outline = self.ask(f"outline {chooser.top}")
            yield chooser.next(outline["lengths"], outline["snapshots"])

    def _save(self, history: History, start: str) -> str:
        """Hadoop keeps an image in which it has noticed errors, and a restart would load it."""
        complaint = ""
        before = set(self.root.glob("name/current/fsimage_*[0-9].md5"))
        try:
            self.ask(SAVE)
        except HadoopFailed as error:
            complaint = f"crashed: {error}"
        if new := set(self.root.glob("name/current/fsimage_*[0-9].md5")) - before:
            history.images[start] = int(new.pop().stem.removeprefix("fsimage_"))
        else:
            history.unloadable[start] = complaint
        return complaint

    def _play(self, history: History, step: str) -> str:
        if step == SAVE:
            return self._save(history, "middle")
        try:
            if not self.ask(step):
                return "refused"
        except HadoopFailed as error:
            return f"{'crashed' if error.crashed else 'refused'}: {error}"
        verb, root, *names = step.split()
        if verb == "createSnapshot":
            history.taken |= self.ask(f"dumpSnapshot {plain(root)}/.snapshot/{names[0]}")
        _follow(history.taken, step)
        return ""

    def _shown_in_middle(self, history: History) -> Dump:
        try:
            dump = self.shown_in(
                history, history.image("middle").read_bytes(), history.images["middle"]
            )
        except HadoopFailed:
            return {}  # Only the later edits make this image usable.
        later = history.steps.index(SAVE) + 1
        for step, failure in zip(history.steps[later:], history.results[later:], strict=True):
            if not failure:
                _follow(dump, step)
        return dump


def _follow(dump: Dump, step: str) -> None:
    """Deletes or renames a snapshot in the dump if the step does so."""
    verb, root, *names = step.split()
    if verb in ("deleteSnapshot", "renameSnapshot"):
        old, *new = (f"{plain(root)}/.snapshot/{name}" for name in names)
        for path in [path for path in dump if is_within(path, old)]:
            entry = dump.pop(path)
            if new:
                dump[path.replace(old, new[0])] = entry


@contextmanager
def running_oracle(lib: Path) -> Iterator[Oracle]:
    """Starts the JVM. Its files are in memory if possible, because Hadoop syncs each of them."""
    memory = "/dev/shm" if Path("/dev/shm").is_dir() else None
    with tempfile.TemporaryDirectory(prefix="histories-", dir=memory) as temporary:
        root = Path(temporary)
        keys = {"hadoop.security.key.provider.path": f"jceks://file{root}/keys"}
        conf = write_conf(root / "conf", keys, SETTINGS)
        (conf / "log4j.properties").write_text("log4j.rootLogger=OFF\n")
        hadoop = Hadoop(lib, root)
        hadoop.class_path.append(compiled_programs(jars() or lib))
        command = hadoop.command(conf, MAIN_CLASS, heap="128m")
        # Hadoop catches this error, and the history would be left out as one that it can't load.
        command.insert(1, "-XX:+ExitOnOutOfMemoryError")
        with (
            open(root / "log", "wb") as log,
            subprocess.Popen(
                command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=log, cwd=root
            ) as process,
        ):
            try:
                yield Oracle(process, root)
            finally:
                process.kill()

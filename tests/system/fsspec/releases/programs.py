"""Draws a program for the fsspec file system from a seed.

Each step is a Python expression over the names of `worker`, so a failure shows code that can be
tried alone. Programs read /data and the local directory `in`, which never change. They write to
/work and to the local directory `out`. No outcome of a step may depend on time.
"""

from __future__ import annotations

import random
from dataclasses import dataclass
from typing import Any

KIB, MIB = 1 << 10, 1 << 20
BUFFERS = (512, 4 * KIB, 8 * KIB, 63 * KIB, 64 * KIB, 256 * KIB, MIB, 4 * MIB)
"""The sizes of a checksum's chunk, a piece of a line, a text file's buffer, a packet's data, the
least request, the longest skip, a reader's buffer and a piece of fsspec's copies."""
EDGES = (0, 1, *(size + step for size in BUFFERS for step in (-1, 0, 1)))
LARGE_BYTES = 5 * MIB + 77
PARTS = ("0", "1", "2", "3", "sub/4", "sub/5", "z_SUCCESS")
SOURCES = {
    "large": LARGE_BYTES,
    **{f"sized/{size}": size for size in EDGES},
    **{f"parts/{name}": 1000 + index for index, name in enumerate(PARTS)},
    **{f"tree/{name}": 9 for name in ("a/no/f", "a/f", "b[1]", "b1", "c/no", "no/f", "ü #%/f")},
}
"""The names and sizes of the files in /data and in `in`. In /data, the name `no` is forbidden."""
METHODS = (
    *("cat_file", "info", "ls", "size", "isdir", "exists", "open", "_open"),
    *("get_file", "put_file", "pipe_file", "cp_file"),
)
"""The methods that a program may override."""
STEPS = 10


@dataclass(frozen=True)
class Program:
    steps: list[str]
    existing: dict[str, int]
    """The files that /work has at the start, with their permission bits."""
    name_quota: int | None = None
    space_quota: int | None = None


def content(size: int) -> bytes:
    """Returns lines that differ at every offset. One of them fills a quarter of the size."""
    data = random.Random(size).randbytes(size)
    start, end = size // 4, size // 2
    return data[:start] + data[start:end].replace(b"\n", b" ") + data[end:]


def draw(seed: int) -> Program:
    return _Author(seed).program()


class _Author(random.Random):
    def program(self) -> Program:
        block_bytes = self.pick(MIB, 128 * MIB)
        overridden = self.sample(METHODS, self.pick(0, 0, 0, 1, 2, len(METHODS)))
        steps = [f"connect({overridden}, {self.pick('subclass', 'instance')!r}, {block_bytes})"]
        kinds = [self.look, self.cat, self.get, self.reader, self.shared_reader]
        kinds += [self.put, self.pipe, self.writer, self.change]
        # A seed leaves out some kinds of steps, which makes rare combinations frequent.
        steps += [kind() for kind in self.choices(self.sample(kinds, 6), k=STEPS)]
        if self.random() < 0.3:
            # This step is the last, because a reader would race with the abandoned pipeline.
            put = "fs.put('in/parts/', '/work', recursive=True)"
            steps.append(f"interrupt_transfer({self.randint(1, 5)}, lambda: {put})")
        existing = self.sample(PARTS, self.randint(0, 3))
        return Program(
            steps,
            {f"/work/{name}": self.pick(0o666, 0o666, 0o644, 0o600) for name in existing},
            name_quota=self.pick(None, None, None, self.randint(5, 12)),
            # A block counts in full while it is being written.
            space_quota=self.pick(None, block_bytes + self.pick(4 * KIB, MIB // 2, 2 * MIB)),
        )

    # Arguments.

    def pick(self, *choices: Any) -> Any:
        return self.choice(choices)

    def options(self, **choices: tuple[object, ...]) -> str:
        """Returns about half of these keyword arguments, each after a comma."""
        chosen = [name for name in choices if self.random() < 0.5]
        return "".join(f", {name}={self.choice(choices[name])!r}" for name in chosen)

    def size(self) -> int:
        """Returns a size beside a buffer's. Large sizes are rarer, because they cost more."""
        return self.choice(EDGES[: self.pick(-6, -3, None)])

    def bound(self) -> int | None:
        return self.pick(None, self.size(), self.size(), -self.size())

    def target(self) -> str:
        if self.random() < 0.1:
            return self.pick("/data/new", "/work/sub", "/work/0/below", "/work/a:b", "relative")
        return self.pick("/work/", "/work/", "hdfsd:///work/", "/work//") + self.choice(PARTS)

    def file(self) -> str:
        if self.random() < 0.2:
            return self.pick(self.target(), self.directory(), f"/data/{self.choice([*SOURCES])}")
        return self.pick(f"/data/sized/{self.size()}", f"/data/parts/{self.choice(PARTS)}")

    def files(self) -> list[str]:
        return [self.file() for _ in range(self.pick(0, 1, 3, 5, 10))]

    def directory(self) -> str:
        names = "/work", "/work/sub", "/data/parts", "/data/tree", "/data/tree/c", "/data/tree/no"
        return self.pick(*names, "/data/tree", "/missing") + self.pick("", "", "/")

    def pattern(self) -> str:
        return self.directory().rstrip("/") + self.pick("/*", "/**", "/*/*", "/[0-2]", "/b[1]")

    def sources(self) -> str | list[str]:
        return self.pick(self.file, self.files, self.files, self.directory, self.pattern)()

    def callback(self) -> str:
        return self.pick("", "", ", callback=Progress()", ", callback=Progress(skips=True)")

    def interrupted(self, step: str) -> str:
        if self.random() < 0.75:
            return step
        error = self.pick("KeyboardInterrupt", "KeyboardInterrupt", "RuntimeError")
        return f"interrupt({self.randint(1, self.pick(4, 30))}, {error}, lambda: {step})"

    def writing(self, step: str) -> str:
        return self.interrupted(f"transaction(lambda: {step})" if self.random() < 0.15 else step)

    # Steps that read.

    def look(self) -> str:
        top, depth = self.directory(), self.options(maxdepth=(1, 2))
        on_error = self.pick("", ", on_error='omit'", ", on_error='raise'", ", on_error=note")
        details = self.options(withdirs=(True,), detail=(True,))
        step = self.pick(
            f"fs.{self.pick('info', 'exists', 'isfile', 'size', 'ls')}({self.file()!r})",
            f"fs.ls({top!r}{self.options(detail=(False,))})",
            f"fs.sizes({self.files()})",
            f"fs.find({top!r}{depth}{details}{on_error})",
            f"fs.find('/data/tree'{details}{on_error})",
            f"list(fs.walk({top!r}{depth}{on_error}))",
            f"fs.glob({self.pattern()!r})",
            f"fs.du({top!r}{depth}{self.options(total=(False,))})",
        )
        return self.interrupted(step)

    def cat(self) -> str:
        on_error, files = self.options(on_error=("raise", "omit", "return")), self.files()
        starts = [self.bound() for _ in files]
        ends = self.pick(self.bound(), *[[self.bound() for _ in files]] * 4, [1, 2])
        step = self.pick(
            f"fs.cat_file({self.file()!r}, {self.bound()}, {self.bound()})",
            f"fs.cat({self.sources()!r}{on_error}{self.options(recursive=(True,))})",
            f"fs.cat({files}{on_error}{self.options(start=(1, -513))})",
            f"fs.cat_ranges({files}, {starts}, {ends}{on_error})",
        )
        return self.interrupted(step)

    def get(self) -> str:
        sources, target = self.sources(), self.pick("out/", "out/copy")
        if isinstance(sources, list) and self.random() < 0.5:
            target = [f"out/{self.choice(PARTS)}" for _ in sources]
        options = self.pick("", ", recursive=True", ", recursive=True") + self.callback()
        return self.interrupted(f"fs.get({sources!r}, {target!r}{options})")

    def reader(self) -> str:
        path = self.pick("/data/large", f"/data/sized/{self.choice(EDGES)}", self.file())
        options = self.pick(
            "",
            self.options(block_size=BUFFERS[3:]),
            self.options(cache_type=("none", "bytes", "readahead", "blockcache")),
        )
        calls = [self.reader_call() for _ in range(12)]
        if self.random() < 0.15:
            options += ", mode='r', encoding='latin-1'"
            calls = [self.pick("f.readline()", f"f.read({self.size()})") for _ in calls]
        calls.insert(len(calls) - self.pick(0, 0, 2), "f.close()")
        return f"use(fs.open({path!r}{options}), {calls})"

    def reader_call(self) -> str:
        size = self.size()
        return self.pick(
            *[f"f.read({size})"] * 3,
            f"read_into(f, {size})",
            f"f.readline({self.pick('', size)})",
            f"f.seek({self.pick(size, self.randrange(LARGE_BYTES))})",
            f"f.seek({self.pick(size, -size)}, {self.pick(1, 2)})",
            f"read_despite_interrupt(f, {size}, {self.randint(1, 3)})",
            self.pick("f.read()", "next(f)", "f.write(b'x')", f"pickled(f).read({size})"),
        )

    def shared_reader(self) -> str:
        def ranges() -> list[tuple[int, int]]:
            start, size = self.randrange(LARGE_BYTES), self.size()
            return [(start, size), (start + size + self.pick(0, self.size()), self.size())]

        options = self.pick("", self.options(block_size=BUFFERS[3:6], cache_type=("none",)))
        threads = [ranges() for _ in range(self.pick(2, 4, 8))]
        return f"share(fs.open('/data/large'{options}), {threads})"

    # Steps that write.

    def put(self) -> str:
        names = [f"in/sized/{self.size()}", *(f"in/parts/{name}" for name in PARTS), "in/missing"]
        listed = self.sample(names, self.randint(2, 4))
        arguments = self.pick(
            f"{self.pick('in/parts/', 'in/parts/*', 'in/parts/sub')!r}, '/work', recursive=True",
            f"{listed}, {self.pick('/work/', [self.target() for _ in listed])!r}",
            f"{names[0]!r}, {self.target()!r}",
        )
        options = self.pick("", self.options(mode=("create",))) + self.callback()
        return self.writing(f"fs.put({arguments}{options})")

    def pipe(self) -> str:
        sizes = [self.pick(0, 10, 513, self.size()) for _ in range(self.randint(1, 4))]
        files = ", ".join(f"{self.target()!r}: content({size})" for size in sizes)
        options = self.pick("", self.options(mode=("create",), permission=(0o400,)))
        return self.writing(f"fs.pipe({{{files}}}{options})")

    def writer(self) -> str:
        path, mode = self.target(), self.pick("wb", "wb", "ab", "xb")
        calls = [
            self.pick(
                f"f.write(content({self.size()}))",
                f"f.write(memoryview(content({self.size()}))[{self.pick(':', '1:', '::-1')}])",
                f"write_and_clear(f, {self.size()})",
                self.pick(f"f.flush(), fs.cat_file({path!r})", f"f.fsync(), fs.size({path!r})"),
            )
            for _ in range(4)
        ]
        calls.insert(len(calls) - self.pick(0, 0, 1), "f.close()")
        return self.writing(f"use(fs.open({path!r}, {mode!r}), {calls})")

    def change(self) -> str:
        target = self.target()
        step = self.pick(
            f"fs.copy({self.file()!r}, {target!r})",
            f"fs.copy({self.pick('/data/parts/sub', '/data/tree/c')!r}, '/work', recursive=True)",
            f"fs.mv({self.pick(self.target(), '/work/[0-2]')!r}, {target!r})",
            f"fs.rm({self.pick(target, '/work/*')!r}{self.options(recursive=(True,))})",
            f"fs.{self.pick('mkdir', 'touch', 'rmdir')}({target!r})",
            f"fs.chmod({self.pick(target, '/work/sub')!r}, {self.pick('0', '0o500')})",
            "fs.close()",
        )
        return self.interrupted(step)

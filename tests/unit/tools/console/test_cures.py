"""The choice of cures and suggestions. tests/system/operations/test_mistakes.py has real errors."""

from hdfsd.tools.console.cures import closest, cure_for


def test_a_cure_depends_on_the_command() -> None:
    assert cure_for("put: `/a': File exists") == "-f replaces the existing file"
    assert cure_for("mkdir: `/a': File exists") is None


def test_an_absolute_path_has_nothing_to_do_with_the_home_directory() -> None:
    for path in ("/a", "hdfs://ns/a"):
        assert cure_for(f"ls: `{path}': No such file or directory") is None


def test_only_a_similar_name_is_suggested() -> None:
    names = ["-report", "-safemode"]
    found = [closest(word, names) for word in ("REPORT", "--savemode", "frobnicate", "")]
    assert found == [*names, None, None]

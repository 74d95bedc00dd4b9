"""The table of Hadoop's keys is complete and has a note where one is needed."""

from __future__ import annotations

from hdfsd.base.config.keys import DEPRECATED, HADOOP_KEYS, KEYS, Effect


def test_every_row_is_a_key_with_its_default() -> None:
    assert len(HADOOP_KEYS) == 1090
    assert all(name and name == name.strip() for name in HADOOP_KEYS)
    assert HADOOP_KEYS["dfs.blocksize"].default == "134217728"
    assert HADOOP_KEYS["dfs.namenode.shared.edits.dir"].default == ""
    assert HADOOP_KEYS["fs.s3a.select.output.csv.record.delimiter"].default == r"\n"


def test_former_names_are_not_in_it() -> None:
    # Hadoop's own defaults file still lists this one.
    assert set(HADOOP_KEYS) & set(DEPRECATED) == {"io.bytes.per.checksum"}


def test_keys_that_are_obeyed_missing_or_guards_have_a_note() -> None:
    noted = {name for name, key in HADOOP_KEYS.items() if key.note}
    effects = {Effect.OBEYED, Effect.MISSING, Effect.GUARD}
    assert noted == {name for name, key in HADOOP_KEYS.items() if key.effect in effects}


def test_every_key_that_is_not_implemented_has_a_reason() -> None:
    reasons = {
        name: key.note if key.effect is Effect.MISSING else key.note.partition(", because ")[2]
        for name, key in KEYS.items()
        if key.effect in (Effect.MISSING, Effect.GUARD)
    }
    assert [name for name, reason in reasons.items() if not reason] == []

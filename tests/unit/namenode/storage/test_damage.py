import errno

from hdfsd.base.errors import CorruptData
from hdfsd.namenode.storage.damage import Damage, is_damage


def test_only_faults_of_the_file_are_damage() -> None:
    assert is_damage(OSError(errno.EIO, "")) is is_damage(CorruptData("f", 0, "")) is True
    assert not any(is_damage(OSError(code, "")) for code in (errno.EACCES, errno.EMFILE))


def test_a_file_is_counted_once() -> None:
    damage = Damage()
    for path in "aab":
        damage.add(path, "bad")
    for path in "aac":
        damage.resolve(path)
    assert damage == Damage({"b": "bad"}, found=2, repaired=1)

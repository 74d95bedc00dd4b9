"""The versions that explain the refusals of old daemons."""

from hdfsd.base.errors import IllegalArgument, NoSuchMethod, Unsupported
from hdfsd.protocol.wire.hadoop_versions import SINCE, explained, explained_operation
from hdfsd.protocol.wire.services import CLIENT_PROTOCOL, PROTOCOLS


def test_the_listed_methods_exist() -> None:
    listed = {name for name in SINCE if name.isalpha() and name[0].islower()}
    assert listed <= {name for table in PROTOCOLS.values() for name in table.methods}


def test_only_a_missing_newer_call_names_a_version() -> None:
    methods = PROTOCOLS[CLIENT_PROTOCOL].methods
    missing, other = NoSuchMethod("Unknown method"), IllegalArgument("wrong")
    found = explained(methods["msync"], missing)
    assert isinstance(found, NoSuchMethod)
    assert "msync needs Hadoop 2.10, 3.1 or later" in found.message
    assert explained(methods["mkdirs"], missing) is missing
    assert explained(methods["msync"], other) is other


def test_an_unknown_operation_of_webhdfs_is_unsupported() -> None:
    fault = IllegalArgument('Invalid value for webhdfs parameter "op": No enum constant')
    assert isinstance(explained_operation("GETTRASHROOT", fault), Unsupported)
    assert explained_operation("OPEN", fault) is fault
